import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Semaphore } from 'kontiki/internal';
import { transferQueueOf } from './transfer-queue.js';

const KIB = 1024;

test("a download has one of the gateway's places only while its browser keeps up", async () => {
  let nowMs = 0;
  const [transfers, ranges, slowRanges] = [2, 1, 1].map((permits) => new Semaphore(permits));
  const runtime = { clock: { nowMs: () => nowMs } };
  const services = { transfers, ranges, slowRanges, runtime, settings: { maxTransfers: 2 } };
  const download = transferQueueOf(services).download(0, 2 ** 30, async function* (start, end) {
    yield new Uint8Array(end - start);
  });
  const chunks = download[Symbol.asyncIterator]();
  const next = async () => [(await chunks.next()).value.length / KIB, transfers.used, ranges.used];
  for (let n = 0; n < 32; n++) assert.deepEqual(await next(), [64, 0, 0]);
  assert.deepEqual(await next(), [4096, 1, 0]);
  nowMs += 5000;
  // A slow browser waits behind the gateway's slow clients, and not behind the others.
  ranges.tryAcquire();
  assert.deepEqual(await next(), [64, 0, 1]);
  ranges.release();
  for (let n = 0; n < 31; n++) await next();
  assert.deepEqual(await next(), [4096, 1, 0]);
  await chunks.return!();
  assert.equal(transfers.used, 0);
});
