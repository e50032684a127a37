import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inParallel } from './in-parallel.js';

const turn = () => new Promise((resolve) => setImmediate(resolve));

test('all items are seen, no more than the limit at a time', async () => {
  let running = 0;
  let most = 0;
  const seen: number[] = [];
  await inParallel([1, 2, 3, 4, 5, 6, 7], 3, async (item) => {
    most = Math.max(most, ++running);
    await turn();
    seen.push(item);
    running--;
  });
  assert.deepEqual(seen.sort(), [1, 2, 3, 4, 5, 6, 7]);
  assert.equal(most, 3);
});

test('after a failure no action is started, and those in flight continue', async () => {
  const begun: number[] = [];
  const run = inParallel([1, 2, 3, 4, 5], 2, async (item) => {
    begun.push(item);
    if (item === 1) throw new Error('the first');
    await turn();
    if (item === 2) throw new Error('another, which nobody hears of');
  });
  await assert.rejects(run, { message: 'the first' });
  await turn();
  await turn();
  assert.deepEqual(begun, [1, 2]);
});
