import assert from 'node:assert/strict';
import { test } from 'node:test';
import { caseCount } from '../../../common/case-count.test-support.js';
import { StorageLives } from './storage-lives.test-support.js';

const SEEDS = caseCount(15, 60);
const LIVES = 12;

test('every start finds all acknowledged data, whichever disk operation fails', async () => {
  let good = 0;
  let failed = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const lives = new StorageLives(seed);
    await lives.run(LIVES).catch((error: unknown) => {
      throw new Error(`seed ${seed}`, { cause: error });
    });
    good += lives.starts.good;
    failed += lives.starts.failed;
  }
  // Both results must be common, or the test proves nothing.
  assert.ok(good > SEEDS * 3 && failed > SEEDS, `${good} starts, ${failed} failed`);
});
