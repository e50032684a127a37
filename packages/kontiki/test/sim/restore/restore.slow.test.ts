import assert from 'node:assert/strict';
import { test } from 'node:test';
import { caseCount } from '#src/common/case-count.test-support.js';
import { simulateRestore } from './restore.js';

test('after a restore, each member shares the history of its leader or stops', async () => {
  let stopped = 0;
  for (let seed = 1; seed <= caseCount(6, 300); seed++) {
    const result = await simulateRestore(seed);
    assert.equal(result.failure?.message, undefined, `seed ${seed}`);
    stopped += result.stopped;
  }
  assert.ok(stopped > 0);
});
