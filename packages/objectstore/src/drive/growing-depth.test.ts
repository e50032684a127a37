import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Drive } from './drive.js';
import { GrowingDepth, LAPSE_MS, QUICK_MS } from './growing-depth.js';

/** A drive whose operations end, and whose clock advances, only when the test says so. */
function driveOf(least: number, most: number) {
  let nowMs = 0;
  const drive = new Drive({
    path: '/mnt/a',
    runtime: { timers: { schedule: () => ({ cancel() {} }) } as never },
    timeoutMs: 15_000,
    ...new GrowingDepth({ nowMs: () => nowMs }, () => ({ least, most })),
  });
  const running: (() => void)[] = [];
  return {
    pass: (ms: number) => (nowMs += ms),
    /** Returns the number of operations that run afterwards. */
    add(count: number) {
      for (let n = 0; n < count; n++) {
        void drive.run(() => new Promise<void>((resolve) => running.push(resolve)));
      }
      return running.length;
    },
    /** Ends all running operations after `ms`, and returns the number that start then. */
    async round(ms: number) {
      nowMs += ms;
      for (const end of running.splice(0)) end();
      await setImmediate();
      return running.length;
    },
  };
}

test('quick operations that others wait for deepen the queue up to its limit (O-80g)', async () => {
  const { add, round } = driveOf(3, 14);
  assert.equal(add(100), 3);
  assert.deepEqual([await round(1), await round(1), await round(1)], [6, 12, 14]);
  assert.equal(await round(QUICK_MS - 1), 14);
});

test('a slow operation takes the queue back to its least depth', async () => {
  const { add, round } = driveOf(3, 16);
  add(100);
  for (let n = 0; n < 3; n++) await round(1);
  assert.deepEqual([await round(QUICK_MS), await round(QUICK_MS)], [3, 3]);
});

test('quick operations between slow ones, as from the page cache, earn no depth', async () => {
  const { add, round } = driveOf(3, 16);
  add(100);
  await round(QUICK_MS);
  const depths = [];
  for (let n = 0; n < LAPSE_MS / 50; n++) depths.push(await round(50));
  assert.deepEqual(new Set(depths.slice(0, -1)), new Set([3]));
  assert.equal(depths.at(-1), 6);
});

test('a light load earns no depth for a later burst', async () => {
  const { add, round } = driveOf(3, 16);
  for (let n = 0; n < 10; n++) {
    add(3);
    await round(1);
  }
  assert.equal(add(100), 3);
});

test('the depth outlasts a short pause between bursts, and lapses in a long one', async () => {
  const { add, round, pass } = driveOf(3, 8);
  const drain = async () => {
    while ((await round(1)) > 0);
  };
  add(30);
  await drain();
  pass(LAPSE_MS / 2);
  assert.equal(add(30), 8);
  await drain();
  pass(LAPSE_MS);
  assert.equal(add(30), 3);
});

test('a queue without room to grow keeps its least depth', async () => {
  const { add, round } = driveOf(3, 0);
  assert.deepEqual([add(100), await round(1), await round(1)], [3, 3, 3]);
});
