import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NEVER, Watchdog } from './watchdog.js';

/** A watchdog with a deadline at 100 ms, whose timer fires when the test says so. */
function watch(pauseGraceMs?: number) {
  const state = { nowMs: 0, deadlineMs: 100, expiries: 0, delaysMs: [] as number[] };
  let onTimer = (): void => undefined;
  const timers = {
    schedule(delayMs: number, callback: () => void) {
      state.delaysMs.push(delayMs);
      onTimer = callback;
      return { cancel: () => undefined };
    },
    defer: (callback: () => void) => callback(),
    enqueue: (callback: () => void) => callback(),
  };
  const clock = { nowMs: () => state.nowMs, wallTimeMs: () => state.nowMs };
  const expire = (): void => void state.expiries++;
  new Watchdog({ clock, timers }, () => state.deadlineMs, expire, pauseGraceMs).arm();
  const fireAt = (nowMs: number): void => {
    state.nowMs = nowMs;
    onTimer();
  };
  return { state, fireAt };
}

test('a deadline that has moved sets the timer again, and one that is gone does not', () => {
  const { state, fireAt } = watch();
  state.deadlineMs = 130;
  fireAt(100);
  state.deadlineMs = NEVER;
  fireAt(130);
  assert.deepEqual(state.delaysMs, [100, 30]);
  assert.equal(state.expiries, 0);
});

test('after a pause of the process, the deadline expires only when the grace is over', () => {
  const { state, fireAt } = watch(500);
  fireAt(601);
  assert.equal(state.expiries, 0);
  assert.deepEqual(state.delaysMs, [100, 500]);
  fireAt(1101);
  assert.equal(state.expiries, 1);
});

test('without a grace, a late timer expires the deadline at once', () => {
  const { state, fireAt } = watch();
  fireAt(10_000);
  assert.equal(state.expiries, 1);
});
