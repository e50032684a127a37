import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NULL_LOGGER } from '../common/logger.js';
import { ManualRuntime } from '../common/manual-runtime.test-support.js';
import { Timer } from '../metrics/timer.js';
import { PauseMonitor } from './pause-monitor.js';

const stalls = new Timer();

/** Returns the monitor's actions after pauses of these lengths. */
function actionsAfter(pausesMs: readonly number[]): string[] {
  const actions: string[] = [];
  const manual = new ManualRuntime();
  const monitor = new PauseMonitor({
    runtime: manual.runtime,
    logger: NULL_LOGGER,
    thresholdMs: 300,
    stepDownMs: 10_000,
    closeMs: 60_000,
    stalls,
    stepDown: () => actions.push('step down'),
    close: () => actions.push('close'),
  });
  monitor.start();
  for (const pauseMs of pausesMs) manual.advanceTo(manual.now + 100 + pauseMs);
  monitor.stop();
  assert.equal(manual.timers.length, 0);
  return actions;
}

test('stall durations are recorded, including those too short to be logged', () => {
  const before = stalls.count;
  actionsAfter([0, 5, 40, 250]);
  assert.equal(stalls.count - before, 2);
  assert.ok(stalls.snapshot().max >= 250);
});

test('short pauses are only logged', () => {
  assert.deepEqual(actionsAfter([0, 200, 9_999]), []);
});

test('a leader steps down after a long pause, and a server closes after a very long one', () => {
  assert.deepEqual(actionsAfter([10_001, 60_001]), ['step down', 'close']);
});
