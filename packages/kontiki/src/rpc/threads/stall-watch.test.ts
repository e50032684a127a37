import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { test } from 'node:test';
import { StallWatch, type StallWatchOptions } from './stall-watch.js';

function watched() {
  const worker = new EventEmitter();
  const events: string[] = [];
  const due = new Set<() => void>();
  const watch = new StallWatch({
    worker: worker as StallWatchOptions['worker'],
    timers: {
      schedule(_delayMs, callback) {
        due.add(callback);
        return { cancel: () => void due.delete(callback) };
      },
    },
    ask: () => void events.push('asked'),
    onStall: ({ message }) => void events.push(message),
  });
  const check = (times: number): string[] => {
    for (let n = 0; n < times; n++) {
      const callbacks = [...due];
      due.clear();
      for (const callback of callbacks) callback();
    }
    return events.splice(0);
  };
  return { watch, check, speak: () => worker.emit('message') };
}

test('a thread has stalled when it says nothing for 30 s after it was asked', () => {
  const { check, speak } = watched();
  speak();
  assert.deepEqual(check(6), ['asked']);
  speak();
  assert.deepEqual(check(6), ['asked']);
  assert.deepEqual(check(1), ['it has not answered for 30 s']);
  assert.deepEqual(check(100), []);
});

test('a thread may take two minutes to start', () => {
  const { check } = watched();
  assert.deepEqual(check(24), ['asked']);
  assert.deepEqual(check(1), ['it has not answered for 120 s']);
});

test('a watch that was stopped reports nothing', () => {
  const { watch, check } = watched();
  watch.stop();
  assert.deepEqual(check(100), []);
});
