import assert from 'node:assert/strict';
import { test } from 'node:test';
import { choosePlaces, domainsOf } from './placement.js';
import { standingOf } from './quorum.js';
import {
  decodeStamp,
  encodeStamp,
  hasDiverged,
  isCovered,
  isCurrent,
  type Roster,
} from './roster.js';

/** A place's id is its device and a digit. */
const rosterOf = (members: string, places: string, wanted = 2, generation = 5): Roster => ({
  generation,
  wanted,
  members: members.split(' '),
  places: places.split(' ').map((id) => ({ id, device: id[0]! })),
});
const stampOf = (placeId: string, roster: Roster, history = [roster.generation]) => ({
  nodeId: 'node',
  placeId,
  roster,
  history,
});

test('a stamp with any flipped bit is either the same or unreadable', () => {
  const stamp = stampOf('a1', rosterOf('a1 b1', 'a1 b1 c1'));
  const bytes = encodeStamp(stamp);
  assert.deepEqual(decodeStamp('file', bytes), stamp);
  for (let bit = 0; bit < 8 * bytes.length; bit++) {
    const flipped = Buffer.from(bytes);
    flipped[bit >> 3]! ^= 1 << (bit & 7);
    assert.deepEqual(decodeStamp('file', flipped) ?? stamp, stamp);
  }
});

test('a copy is current if the latest roster names it, and was announced to it', () => {
  const [before, latest] = [rosterOf('a1 b1', 'a1 b1', 2, 4), rosterOf('a1 c1', 'a1 b1 c1')];
  assert.equal(isCurrent(stampOf('a1', before, [4, 5]), latest), true);
  assert.equal(isCurrent(stampOf('a1', before), latest), false);
  assert.equal(isCurrent(stampOf('b1', before, [4, 5]), latest), false);
  assert.equal(isCovered(stampOf('b1', before), { history: [4, 5] }), true);
  assert.equal(isCovered(stampOf('b1', rosterOf('b1', 'a1 b1', 2, 6)), { history: [4, 5] }), false);
});

test('a copy has diverged if it has used a roster that the current ones should know', () => {
  const other = stampOf('b1', rosterOf('b1', 'b1', 2, 6));
  const own = (history: number[]) => stampOf('a1', rosterOf('a1', 'a1'), history);
  assert.equal(hasDiverged(other, own([5, 7])), true);
  assert.equal(hasDiverged(other, own([6, 7])), false);
  assert.equal(hasDiverged({ ...other, nodeId: 'another' }, own([5, 7])), false);
  assert.equal(hasDiverged(other, own(Array.from({ length: 256 }, (_, n) => 7 + n))), false);
});

test('a stamp of a later version is refused, whatever it holds', () => {
  const file = JSON.parse(`${encodeStamp(stampOf('a1', rosterOf('a1', 'a1')))}`);
  for (const later of [{ ...file, formatVersion: 2 }, { formatVersion: 99 }]) {
    const bytes = Buffer.from(JSON.stringify(later));
    assert.throws(() => decodeStamp('file', bytes), { reason: 'UnsupportedFormat' });
  }
});

test('a start needs a quorum, while the missing drives are none', () => {
  const cases = [
    ['a1 b1', 'a1 b1 c1 d1 e1', 2, 'a1 b1', true],
    ['a1 b1', 'a1 b1 c1 d1 e1', 2, 'a1 c1 d1', true],
    ['a1 b1', 'a1 b1 c1 d1', 2, 'a1 c1', false],
    ['a1 b1 c1', 'a1 b1 c1 d1', 3, 'c1 d1', false],
    ['a1 b1', 'a1 a2 a3 b1 c1', 2, 'b1 c1', true],
    ['a1 b1', 'a1 a2 a3 b1 c1', 2, 'a1 a2 a3', false],
    ['a1 a2', 'a1 a2 a3 a4', 2, 'a1', false],
  ] as const;
  for (const [members, places, wanted, found, expected] of cases) {
    const roster = rosterOf(members, places, wanted);
    const stamps = found.split(' ').map((id) => stampOf(id, roster));
    assert.equal(standingOf(stamps).isProven, expected, `${places}: ${found}`);
  }
});

test('copies prefer --dir, stay where they are, and avoid sharing a device', () => {
  const choose = (text: string, wanted: number) => {
    const candidates = text.split(' ').map((name) => ({
      name,
      device: name[0]!,
      freeBytes: Number(name[1]),
      isDirectory: name.includes('D'),
      isMember: name.includes('M'),
      isLeaving: name.includes('L'),
    }));
    return choosePlaces(candidates, wanted).map(({ name }) => name);
  };
  assert.deepEqual(choose('a9 b1 c5 a0D', 2), ['a0D', 'c5']);
  assert.deepEqual(choose('a9 b1M c5', 2), ['b1M', 'a9']);
  assert.deepEqual(choose('a9ML b1M c5', 2), ['b1M', 'c5']);
  assert.deepEqual(choose('a9ML b1M', 2), ['b1M', 'a9ML']);
  assert.deepEqual(choose('a1 a2 b1', 3), ['a2', 'b1']);
  assert.deepEqual(choose('a1 a2 a3', 2), ['a3', 'a2']);
});

test('volumes that share a drive are one failure domain, also through a third', () => {
  const places = ['a', 'c+d', 'e', 'a+b', 'b+c'].map((device) => ({ device }));
  assert.deepEqual(domainsOf(places), ['a+b+c+d', 'a+b+c+d', 'e', 'a+b+c+d', 'a+b+c+d']);
});
