import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { type Priority, Scheduler } from '../../common/scheduler.js';
import { sleep } from '../../common/time.js';
import { ManualRuntime } from '../../db/manual-runtime.test-support.js';
import { taskFindings } from './task-health.js';

const { signal } = new AbortController();

/** The share of 3 s, in per cent, for which each task works in steps of `stepMs`. */
async function sharesOf(priorities: readonly Priority[], hasClients: boolean, stepMs = 10) {
  const runtime = new ManualRuntime();
  const scheduler = new Scheduler(runtime);
  scheduler.watchClients('om', () => (hasClients ? 1 + runtime.clock.nowMs() : 0));
  const shares = priorities.map(async (priority) => {
    for (let busyMs = 0; ; busyMs += stepMs) {
      await scheduler.task('scrub').step(priority, signal);
      if (runtime.clock.nowMs() >= 3000) return Math.round(busyMs / 30);
      await sleep(runtime, stepMs);
    }
  });
  await runtime.advance(4000);
  return await Promise.all(shares);
}

test('clients come first, then repair, then the rest, and none starves (O-140)', async () => {
  deepEqual(await sharesOf(['routine'], false), [100]);
  deepEqual(await sharesOf(['routine', 'routine'], true), [33, 33]);
  deepEqual(await sharesOf(['repair', 'routine'], false), [100, 10]);
  deepEqual(await sharesOf(['repair', 'routine'], true), [33, 10]);
  deepEqual(await sharesOf(['repair', 'routine'], true, 150), [50, 50]);
});

test('the parts of a task count together, and a failure is no completion', async () => {
  const runtime = new ManualRuntime();
  const scheduler = new Scheduler(runtime);
  const task = scheduler.task('scrub');
  await task.each([], async () => ok(false));
  deepEqual(scheduler.tasks, []);
  await rejects(task.run(2, () => Promise.reject(new Error('broken'))));
  deepEqual(task.status, { name: 'scrub', total: 0, done: 0 });
  const parts = [[10], [10, 10, 10]].map((one) => task.each(one, (ms) => sleep(runtime, ms)));
  await runtime.advance(15);
  deepEqual(task.status, { name: 'scrub', total: 4, done: 2 });
  await runtime.advance(15);
  await Promise.all(parts);
  equal(scheduler.tasks.length, 1);
  const completedMs = runtime.clock.wallTimeMs();
  deepEqual(task.status, { name: 'scrub', total: 0, done: 0, completedMs });
});

test('the deadline of a task is on its progress', async () => {
  const runtime = new ManualRuntime();
  const scheduler = new Scheduler(runtime);
  const task = scheduler.task('rebuild');
  const done = task.run(1, async () => {
    for (const minutes of [50, 50, 80]) {
      await sleep(runtime, minutes * 60_000);
      await task.step('repair', signal);
    }
  });
  await runtime.advance(150 * 60_000);
  deepEqual(taskFindings(scheduler, 'a:1'), []);
  await runtime.advance(20 * 60_000);
  match(taskFindings(scheduler, 'a:1')[0]!.what, /^The rebuild of a:1 has made no progress/);
  await runtime.advance(200 * 60_000);
  await done;
  deepEqual(taskFindings(scheduler, 'a:1'), []);
});
