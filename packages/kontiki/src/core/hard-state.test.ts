import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HardState } from './hard-state.js';

test('a second vote in a term is refused, and the same vote is idempotent', () => {
  const state = new HardState(3, undefined);
  assert.equal(state.voteFor('a'), true);
  assert.equal(state.voteFor('a'), false);
  assert.throws(() => state.voteFor('b'), /second vote in term 3/);
  assert.equal(state.votedFor, 'a');
});

test('only a higher term clears the vote, and the term never decreases', () => {
  const state = new HardState(3, 'a');
  assert.equal(state.raiseTerm(3), false);
  assert.equal(state.votedFor, 'a');
  assert.equal(state.raiseTerm(4), true);
  assert.equal(state.votedFor, undefined);
  assert.throws(() => state.raiseTerm(3), /term 3 is below 4/);
});
