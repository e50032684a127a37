import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Suspects } from './suspects.js';

test('a suspect that keeps failing is avoided for longer, until it has worked for long', () => {
  let nowMs = 0;
  const suspects = new Suspects({ nowMs: () => nowMs }, 5, 100);
  const pauseAfter = (workedMs: number): number => {
    nowMs += workedMs;
    const startMs = nowMs;
    // Concurrent failures count once.
    for (const _ of [1, 2]) suspects.add('a');
    while (suspects.has('a')) nowMs++;
    return nowMs - startMs;
  };
  assert.deepEqual([0, 8, 8, 99, 100].map(pauseAfter), [5, 20, 80, 100, 5]);
});
