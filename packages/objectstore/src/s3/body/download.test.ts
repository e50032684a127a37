import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Semaphore } from 'kontiki/internal';
import type { Call } from '../call.js';
import { sendContent } from './download.js';

const SIZE = 300_000;

test('a download does not wait behind those whose clients are slow', async () => {
  let nowMs = 0;
  const limiter = (most: number) => new Semaphore(most);
  const turns: (() => void)[] = [];
  const services = {
    transfers: limiter(0),
    ranges: limiter(1),
    slowRanges: limiter(1),
    slowDownloads: new Set(),
    slices: { lend: () => undefined },
    settings: { maxTransfers: 0 },
    runtime: { clock: { nowMs: () => nowMs } },
    slowWrites: { pass: () => new Promise<void>((resolve) => turns.push(resolve)) },
  };
  function download(waitMs: number) {
    const state = { sent: 0, isDone: false };
    const exchange = {
      status: 200,
      offer(bytes: Uint8Array) {
        state.sent += bytes.length;
        return waitMs === 0;
      },
      drainsWithin: async () => false,
      async drained() {
        nowMs += waitMs;
      },
      async end() {
        state.isDone = true;
      },
    };
    void sendContent({ services, exchange } as unknown as Call, {
      start: 0,
      end: SIZE,
      begin: () => undefined,
      async *read({ start, end }) {
        yield new Uint8Array(end - start);
      },
    });
    return state;
  }
  const slow = [download(1000), download(1000)];
  await setImmediate();
  const fast = download(0);
  await setImmediate();
  assert.deepEqual(fast, { sent: SIZE, isDone: true });
  assert.deepEqual([turns.length, slow.some(({ isDone }) => isDone)], [2, false]);
  while (turns.length > 0) {
    turns.shift()!();
    await setImmediate();
  }
  assert.deepEqual([slow, services.slowDownloads.size], [[fast, fast], 0]);
});

for (const isFlushed of [true, false]) {
  const what = isFlushed ? 'ends once the kernel has its bytes' : 'lasts while bytes wait';
  test(`the transfer of a stream ${what}`, async () => {
    const transfers = new Semaphore(2);
    const services = { transfers, slowDownloads: new Set(), settings: { maxTransfers: 2 } };
    const exchange = {
      status: 200,
      offer: () => false,
      flush: () => isFlushed,
      drained: () => new Promise(() => undefined),
      end: async () => undefined,
    };
    void sendContent({ services, exchange } as unknown as Call, {
      start: 0,
      end: SIZE,
      begin: () => undefined,
      async *read() {
        yield new Uint8Array(SIZE);
      },
    });
    await setImmediate();
    assert.equal(transfers.used, isFlushed ? 0 : 1);
  });
}
