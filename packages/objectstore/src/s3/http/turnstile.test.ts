import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Turnstile } from './turnstile.js';

test('each tick lets so many through, in order, and none is scheduled for nobody', async () => {
  const due: (() => void)[] = [];
  const schedule = (_delayMs: number, callback: () => void) => {
    due.push(callback);
    return { cancel: () => undefined };
  };
  const turnstile = new Turnstile(2, { schedule });
  const passed: number[] = [];
  for (const n of [1, 2, 3, 4, 5]) void turnstile.pass().then(() => passed.push(n));
  const ticks: number[][] = [];
  while (due.length > 0) {
    for (const callback of due.splice(0)) callback();
    await setImmediate();
    ticks.push(passed.splice(0));
  }
  assert.deepEqual(ticks, [[1, 2], [3, 4], [5]]);
});
