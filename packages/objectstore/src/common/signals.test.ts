import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { addAbortListener, removeAbortListener } from './signals.js';

test('any number of waits are one listener of their signal, and none when they have ended', () => {
  const controller = new AbortController();
  const { signal } = controller;
  const called: number[] = [];
  const listeners = Array.from({ length: 20 }, (_, n) => () => void called.push(n));
  for (const one of listeners) addAbortListener(signal, one);
  assert.equal(getEventListeners(signal, 'abort').length, 1);
  for (const one of listeners) removeAbortListener(signal, one);
  assert.equal(getEventListeners(signal, 'abort').length, 0);
  for (const one of listeners.slice(0, 3)) addAbortListener(signal, one);
  removeAbortListener(signal, listeners[1]!);
  controller.abort();
  assert.deepEqual(called, [0, 2]);
});
