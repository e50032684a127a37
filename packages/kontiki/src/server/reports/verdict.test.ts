import assert from 'node:assert/strict';
import { test } from 'node:test';
import { differencesOf } from './verdict.js';

const CASES = [
  ['equal digests name nobody', { a: '1', b: '1', c: '1' }, '', '|'],
  ['a majority outvotes voters and listeners', { a: '1', b: '1', c: '2', l: '2' }, '', 'c,l|'],
  ['a listener makes no majority', { a: '1', b: '2', l: '2' }, '', '|a,b,l'],
  ['digests of different methods are not compared', { a: 'x:1', b: 'x:1', c: 'y:2' }, '', '|'],
  ['a member that is absent stays outvoted', { a: '1', b: '1' }, 'c', 'c|'],
  ['an outvoted member casts no doubt on another', { a: '1', c: '2' }, 'c', 'c|'],
  ['a majority clears a member', { a: '1', c: '1' }, 'c', '|'],
] as const;

for (const [title, digests, before, expected] of CASES) {
  test(title, () => {
    const known = { outvoted: [...before], disputed: [] };
    const { outvoted, disputed } = differencesOf(
      new Map(Object.entries(digests)),
      [...'abc'],
      known,
      { leaderId: 'a', newerIds: [] },
    );
    assert.equal(`${outvoted}|${disputed}`, expected);
  });
}

test('members of a newer version do not outvote the leader by their digests', () => {
  const digests = new Map(Object.entries({ a: '1', b: '2', c: '2' }));
  const judge = (...newerIds: string[]) =>
    differencesOf(digests, [...'abc'], undefined, { leaderId: 'a', newerIds });
  assert.deepEqual(judge('b', 'c'), { outvoted: [], disputed: [...'abc'] });
  assert.deepEqual(judge('b'), { outvoted: ['a'], disputed: [] });
});
