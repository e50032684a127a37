import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as tick } from 'node:timers/promises';
import { Semaphore } from './semaphore.js';

test('jobs queue for permits, and a failed job releases its permit', async () => {
  const permits = new Semaphore(2);
  let running = 0;
  let most = 0;
  const jobs = Array.from({ length: 7 }, (_, i) =>
    permits.run(async () => {
      most = Math.max(most, ++running);
      await tick();
      running--;
      if (i % 2 === 0) throw new Error(`job ${i}`);
      return i;
    }),
  );
  const results = await Promise.allSettled(jobs);
  assert.deepEqual(
    results.map(({ status }) => status === 'fulfilled'),
    [false, true, false, true, false, true, false],
  );
  assert.equal(most, 2);
  assert.equal(await permits.run(async () => 'more'), 'more');
});

test('a waiter leaves the queue at the wait limit, and a patient one keeps its place', async () => {
  const timeouts = new Set<() => void>();
  const schedule = (_delayMs: number, callback: () => void) => {
    timeouts.add(callback);
    return { cancel: () => void timeouts.delete(callback) };
  };
  const error = () => new Error('busy');
  const permits = new Semaphore(1, { timers: { schedule }, timeoutMs: 10, error });
  const order: string[] = [];
  assert.equal(permits.acquire(), undefined);
  const patient = permits.run(async () => order.push('patient'), true);
  const refused = permits.run(async () => order.push('refused'));
  assert.equal(timeouts.size, 1);
  for (const timeout of timeouts) timeout();
  timeouts.clear();
  await assert.rejects(refused, { message: 'busy' });
  const later = permits.run(async () => order.push('later'));
  permits.release();
  await Promise.all([patient, later]);
  assert.deepEqual(order, ['patient', 'later']);
  assert.equal(timeouts.size, 0);
  assert.equal(permits.used, 0);
});
