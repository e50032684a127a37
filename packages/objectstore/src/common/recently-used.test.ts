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
