import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addChecksums } from './source-rows.js';

test('a rebuild reads one trailer of a block, and more only if that one is of no use', async () => {
  const set = { k: 4, m: 4, firstId: 10 };
  const brief = { localId: 7, chunks: [], whole: { length: 5, digest: 1 } };
  const intact = { ...brief, whole: { ...brief.whole, chunks: [{}] } };
  const rows = Array.from({ length: 8 }, (_, n) => [{ node: { id: 'a' }, id: 10 + n, set }, brief]);
  const outcomeOf = async (...replies) => {
    let reads = 0;
    const call = async () => ({ page: { blocks: [replies[reads++]] } });
    const access = { nodeId: 'a', throttle: { take() {} }, connect: () => ({ call }) };
    const found = await addChecksums(access, rows, undefined);
    return [reads, found.length, found.filter(([, { whole }]) => whole.chunks).length];
  };
  assert.deepEqual(await outcomeOf(intact), [1, 8, 1]);
  assert.deepEqual(await outcomeOf(brief, { ...intact, localId: 8 }, intact), [3, 7, 1]);
  assert.deepEqual(await outcomeOf(...Array(8).fill(brief)), [5, 8, 0]);
});
