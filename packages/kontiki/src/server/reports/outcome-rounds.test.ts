import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OutcomeLog } from './outcome-log.js';
import { OutcomeRounds } from './outcome-rounds.js';

/** What the leader n0 records after this report of n1. */
function recorded(outvoted: string[], report: object, isCurrent = true) {
  const rounds = new OutcomeRounds('n0', new OutcomeLog(0), 0);
  const usual = { nextIndex: 7, differs: true, hasLed: false, answers: [] };
  rounds.fromFollower('n1', { ...usual, ...report }, 9, isCurrent);
  return [...rounds.ofOutvotedLeaders(outvoted)];
}

test('an outvoted leader records that a follower had another outcome', () => {
  assert.deepEqual(recorded(['n0'], {}, false), [{ memberId: 'n0', index: 7, hasLed: true }]);
  assert.deepEqual(recorded(['n0'], { differs: false }), []);
  assert.deepEqual(recorded(['n0', 'n1'], {}), []);
  assert.deepEqual(recorded([], { hasLed: true }), []);
});

test('the next leader records the differing outcome of an outvoted former leader', () => {
  assert.deepEqual(recorded(['n1'], { hasLed: true }), [
    { memberId: 'n1', index: 7, hasLed: true },
  ]);
  assert.deepEqual(recorded(['n1'], { hasLed: true }, false), []);
  assert.deepEqual(recorded(['n1'], {}), []);
});
