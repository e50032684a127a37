import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualRuntime } from '../../../common/manual-runtime.test-support.js';
import { LazyTimer } from './lazy-timer.js';

/** Deadlines on one timer, with a clock and an event loop that the test controls. */
function setUp(deadlines: number[]) {
  const manual = new ManualRuntime();
  const expired: number[] = [];
  const timer = new LazyTimer(
    manual.runtime,
    () => deadlines[0],
    (atMs) => {
      while ((deadlines[0] ?? Number.POSITIVE_INFINITY) <= atMs) {
        expired.push(deadlines.shift() as number);
      }
    },
  );
  timer.arm(deadlines[0] as number);
  return {
    expired,
    fireAt: (atMs: number) => manual.advanceTo(atMs),
    endTick: () => manual.endTurn(),
  };
}

test('a deadline that passed during a process pause expires only after the input was read', () => {
  const deadlines = [10, 20, 90];
  const { expired, fireAt, endTick } = setUp(deadlines);
  fireAt(50);
  assert.deepEqual(expired, []);
  deadlines.shift(); // replied
  endTick();
  assert.deepEqual(expired, [20]);
  fireAt(90);
  endTick();
  assert.deepEqual(expired, [20, 90]);
});

test('nothing expires when all due requests have their replies', () => {
  const deadlines = [10, 90];
  const { expired, fireAt, endTick } = setUp(deadlines);
  fireAt(50);
  deadlines.shift();
  endTick();
  assert.deepEqual(expired, []);
  fireAt(100);
  endTick();
  assert.deepEqual(expired, [90]);
});
