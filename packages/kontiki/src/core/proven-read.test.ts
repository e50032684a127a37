import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freshState, SingleEngine } from './scenario/single.test-support.js';

function leaderOf(voters: string) {
  const single = new SingleEngine(freshState(voters), { logMetadataEnabled: false });
  single.lead(voters.split(',').slice(1));
  return single.engine;
}

test("of three voters, a follower's request in the leader's term needs no heartbeats", () => {
  const engine = leaderOf('n1,n2,n3');
  assert.equal(engine.commitIndex, -1);
  assert.equal(engine.provenReadIndex('n2', engine.currentTerm), engine.lastIndex);
});

test('a request proves nothing in another term, from a stranger, or among more voters', () => {
  const engine = leaderOf('n1,n2,n3');
  const term = engine.currentTerm;
  assert.equal(engine.provenReadIndex('n2', term + 1), undefined);
  assert.equal(engine.provenReadIndex('n2', term - 1), undefined);
  assert.equal(engine.provenReadIndex('n9', term), undefined);
  assert.equal(leaderOf('n1,n2,n3,n4').provenReadIndex('n2', term), undefined);
});
