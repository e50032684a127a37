import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MetricRegistry } from '../../metrics/metric-registry.js';
import { LogMeter } from './log-meter.js';
import type { LogWriter } from './log-writer.js';
import type { SegmentCache } from './segment-cache.js';
import type { SegmentList } from './segment-list.js';

test('the metrics follow a reopened log, not the closed one', () => {
  const info = { prefix: 'p', application: 'a', component: 'c', description: '' };
  const registry = new MetricRegistry(info);
  for (const pendingEntries of [1, 2]) {
    const writer = { queuedTasks: 0, pendingEntries } as LogWriter;
    const cache = { closedSegments: () => 0 } as unknown as SegmentCache;
    new LogMeter({ nowMs: () => 0, wallTimeMs: () => 0 }, registry).observe(writer, cache, {
      closedBytes: 0,
      open: undefined,
    } as unknown as SegmentList);
  }
  const samples = registry.snapshot().filter(({ name }) => name.includes('workerQueueSize'));
  assert.deepEqual(
    samples.map((sample) => 'value' in sample && sample.value),
    [2],
  );
});
