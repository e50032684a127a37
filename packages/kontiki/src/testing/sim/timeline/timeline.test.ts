import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lastEntries, type TimelineEntry } from './timeline.js';

const ENTRIES = [1, 2, 2, 3, 9].map(
  (atMs): TimelineEntry => ({ atMs, host: 's1', kind: 'fault', text: 'kill' }),
);

test('lastEntries stops at the given time', () => {
  const times = (count: number, untilMs?: number) =>
    lastEntries(ENTRIES, count, untilMs).map(({ atMs }) => atMs);
  assert.deepEqual(times(2), [3, 9]);
  assert.deepEqual(times(2, 2), [2, 2]);
  assert.deepEqual(times(9, 3), [1, 2, 2, 3]);
  assert.deepEqual(times(2, 0), []);
});
