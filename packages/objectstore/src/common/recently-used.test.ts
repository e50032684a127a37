import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualRuntime } from '../db/manual-runtime.test-support.js';
import { RecentlyUsed } from './recently-used.js';

/** With a name of four characters, a value takes 1,000 bytes more than it says. */
const cacheOf = (runtime = new ManualRuntime()) =>
  new RecentlyUsed<number>(1_000_000, (more) => 740 + more, runtime.timers);

test('the entries that were used last stay, within the limit', () => {
  const cache = cacheOf();
  const names = Array.from({ length: 3000 }, (_, n) => `${n + 1000}`);
  cache.set('used', 0);
  for (const name of names) {
    cache.set(name, 0);
    cache.set(name, 0);
    assert.equal(cache.get('used'), 0);
  }
  assert.equal(cache.get(names.at(-499)!), 0);
  assert.equal(cache.get(names.at(-1001)!), undefined);
});

test('a value that is too large is not kept, and neither is the one that it replaces', () => {
  const cache = cacheOf();
  cache.set('name', 1);
  cache.set('name', 4000);
  assert.equal(cache.get('name'), undefined);
});

test('an idle cache becomes empty, and then has no timer', async () => {
  const runtime = new ManualRuntime();
  const cache = cacheOf(runtime);
  cache.set('name', 1);
  await runtime.advance(120_000);
  assert.deepEqual([cache.get('name'), runtime.scheduled.size], [undefined, 0]);
});

test('a scan leaves most of a cache alone, and a name that comes often still gets in', async () => {
  const runtime = new ManualRuntime();
  const cache = cacheOf(runtime);
  const misses = (name: string): number => {
    if (cache.get(name) !== undefined) return 0;
    if (cache.admits()) cache.set(name, 0);
    return 1;
  };
  const scan = (from: number, count: number) =>
    Array.from({ length: count }, (_, n) => `${from + n}`).filter(
      (name) => misses(name) && cache.get(name) !== undefined,
    ).length;
  assert.equal(scan(1000, 1000), 1000, 'all are admitted while there is room');
  const admitted = scan(2000, 4000);
  assert.ok(admitted > 400 && admitted < 600, `${admitted}`);
  for (let period = 1; period <= 16; period++) {
    let missed = 0;
    for (let round = 0; round < 100; round++) {
      missed += misses(`p${period}`);
      for (let other = 1; other < period; other++) cache.admits();
    }
    assert.ok(missed < 60, `${missed} misses with the period ${period}`);
  }
  await runtime.advance(60_000);
  assert.equal(scan(7000, 100), 100, 'all are admitted again after the scan');
});
