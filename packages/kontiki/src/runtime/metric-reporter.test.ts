import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Runtime } from '../common/runtime.js';
import { MetricRegistries } from '../metrics/metric-registries.js';
import { LOG_METRICS } from '../metrics/sets/log-metrics.js';
import { reportMetrics } from './metric-reporter.js';
import { nodeRuntime } from './node-runtime.js';

test('reports active metrics, with rates since the last report, until it is stopped', () => {
  const metrics = new MetricRegistries();
  const registry = metrics.acquireSet(LOG_METRICS, 'n0@group');
  const { flushCount, syncTime } = registry.instruments(LOG_METRICS);
  const written: string[] = [];
  let nowMs = 0;
  let due: (() => void) | undefined;
  const schedule = (_delayMs: number, callback: () => void) => {
    due = callback;
    return { cancel: () => (due = undefined) };
  };
  const real = nodeRuntime();
  const runtime: Runtime = {
    ...real,
    clock: { ...real.clock, nowMs: () => nowMs },
    timers: { ...real.timers, schedule },
  };
  const stop = reportMetrics(metrics, { runtime, stream: { write: (text) => written.push(text) } });
  flushCount.increment(10);
  syncTime.record(4);
  nowMs = 5000;
  due?.();
  assert.equal(
    written.join(''),
    'ratis.log_worker.n0@group.flushCount 10, 2.0/s\n' +
      'ratis.log_worker.n0@group.syncTime 1, 0.2/s, ' +
      'mean 4.000, p50 4.000, p99 4.000, max 4.000 ms\n',
  );
  flushCount.increment(5);
  nowMs = 10_000;
  due?.();
  assert.match(written[1] ?? '', /flushCount 15, 1\.0\/s/);
  const failing = () => {
    throw new Error('no such sensor');
  };
  metrics.acquireSet(LOG_METRICS, 'n1@group').gauge('sensor', failing);
  due?.();
  assert.match(written[2] ?? '', /cannot be read: no such sensor/);
  assert.match(written[3] ?? '', /flushCount 15/);
  stop();
  assert.equal(due, undefined);
});
