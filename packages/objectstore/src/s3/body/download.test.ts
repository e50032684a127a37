import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Semaphore } from 'kontiki/internal';
import type { Call } from '../call.js';
import { Tally } from '../tally.js';
import { sendContent } from './download.js';

const SIZE = 300_000;

test('a download does not wait behind those whose clients are slow', async () => {
  let nowMs = 0;
  const limiter = (most: number) => new Semaphore(most);
  const turns: (() => void)[] = [];
  const services = {
    transfers: new Tally().count('transfers'),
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
    const transfers = new Tally().count('transfers');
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
    assert.equal(transfers.used > 0, !isFlushed);
  });
}

const KIB = 1024;

for (const [size, streams] of [
  [17 * KIB, 32],
  [256 * KIB, 16],
  [257 * KIB, 10],
  [2048 * KIB, 2],
  [100_000 * KIB, 2],
]) {
  test(`two transfers are enough to stream ${streams} downloads of ${size} bytes`, async () => {
    const transfers = new Tally().count('transfers');
    let inRanges = 0;
    const ranges = { run: () => new Promise(() => inRanges++) };
    const services = { transfers, ranges, slowDownloads: new Set(), settings: { maxTransfers: 4 } };
    const diskError = new Error('the disk has failed');
    let failReads: (error: Error) => void;
    const reading = new Promise((_, reject) => {
      failReads = reject;
    });
    const downloads = Array.from({ length: 200 }, () =>
      sendContent({ services, exchange: { status: 0 } } as unknown as Call, {
        start: 0,
        end: size,
        begin: () => undefined,
        async *read() {
          yield await reading;
        },
      }),
    );
    await setImmediate();
    assert.equal(inRanges, 200 - streams);
    failReads(diskError);
    await Promise.all(downloads.slice(0, streams).map((one) => assert.rejects(one, diskError)));
    assert.equal(transfers.used, 0);
  });
}
