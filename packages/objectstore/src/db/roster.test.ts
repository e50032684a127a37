import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasRunningMajority, withPromotions } from './roster.js';

const refs = (ids: string) => [...ids].map((id) => ({ id, address: id }));

/** Capitals are the listeners that have not caught up. */
function votersAfter(voters: string, listeners: string): string {
  const roster = { voters: refs(voters), listeners: refs(listeners) };
  const next = withPromotions(roster, ({ id }) => id === id.toLowerCase());
  assert.equal(next.voters.length + next.listeners.length, voters.length + listeners.length);
  return next.voters.map(({ id }) => id).join('');
}

test('listeners vote only when they have caught up, and the voters become an odd number', () => {
  assert.equal(votersAfter('a', 'b'), 'a');
  assert.equal(votersAfter('a', 'bC'), 'a');
  assert.equal(votersAfter('a', 'bc'), 'abc');
  assert.equal(votersAfter('a', 'bcd'), 'abc');
  assert.equal(votersAfter('ab', 'Cd'), 'abd');
  assert.equal(votersAfter('ab', 'C'), 'ab');
  assert.equal(votersAfter('abc', 'd'), 'abc');
  assert.equal(votersAfter('', 'b'), 'b');
});

test('half of the voters are no majority, and listeners do not count', () => {
  const runs = (voters: string) =>
    hasRunningMajority({ voters: refs(voters), listeners: refs('xy') }, ({ id }) => id > 'Z');
  assert.deepEqual(['a', 'aB', 'abC', 'abCD'].map(runs), [true, false, true, false]);
});
