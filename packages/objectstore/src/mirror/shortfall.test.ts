import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { HostEnded } from '../db/host/host-link.js';
import { nextRoster } from './next-roster.js';
import { InterruptedChange, shortfallOf } from './shortfall.js';

function shortfallAfter(problem: Error) {
  const kept = { id: 'a', device: 'a', isMember: true };
  const dropped = { id: 'b', device: 'b', isMember: false, problem };
  const before = { roster: { members: ['a', 'b'], wanted: 2 }, history: [1] };
  const inUse = { members: [kept], voters: [kept], wanted: 2 };
  return shortfallOf([kept, dropped], 2, nextRoster(nodeRuntime(), before, inUse, [dropped]));
}

test('writes wait for a copy that was lost without a failure of its drive (O-87e)', () => {
  const withCode = (code: string) => Object.assign(new Error(code), { code });
  const ended = (isKilled: boolean) => Object.assign(new HostEnded(''), { isKilled });
  assert.equal(shortfallAfter(withCode('EMFILE')), 'growing');
  assert.equal(shortfallAfter(ended(true)), 'growing');
  assert.equal(shortfallAfter(new InterruptedChange()), 'growing');
  assert.equal(shortfallAfter(withCode('EIO')), undefined);
  assert.equal(shortfallAfter(ended(false)), undefined);
});
