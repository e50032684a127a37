import assert from 'node:assert/strict';
import { test } from 'node:test';
import { counter, defineMetrics, gauge, timer } from './definition.js';
import { exportNameOf } from './export-name.js';
import { MetricRegistries } from './metric-registries.js';
import { prometheusText } from './prometheus.js';
import { METRIC_SETS } from './sets/index.js';

const SET = defineMetrics({
  application: 'ratis',
  component: 'log_worker',
  description: 'A log',
  metrics: {
    flushCount: counter('Flushes'),
    syncTime: timer('Sync'),
    '<peer>_latency': timer('Latency'),
    sizeInBytes: gauge('Size', { unit: 'bytes' }),
    silence: gauge('Silence', { unit: 'nanoseconds' }),
  },
});

test('writes counters, gauges and labels in the Prometheus format', () => {
  const registries = new MetricRegistries();
  for (const group of ['a', 'b"\\']) {
    const registry = registries.acquireSet(SET, group, { group });
    registry.instruments(SET).flushCount.increment(2);
    registry.observe({ sizeInBytes: () => 7, silence: () => 5e8 }, undefined);
  }
  const text = prometheusText(registries.list());
  const lines = text.split('\n').filter((line) => !line.includes('sync_time'));
  assert.deepEqual(lines, [
    '# HELP ratis_log_worker_flush_total Flushes',
    '# TYPE ratis_log_worker_flush_total counter',
    'ratis_log_worker_flush_total{group="a"} 2',
    'ratis_log_worker_flush_total{group="b\\"\\\\"} 2',
    '# HELP ratis_log_worker_size_bytes Size',
    '# TYPE ratis_log_worker_size_bytes gauge',
    'ratis_log_worker_size_bytes{group="a"} 7',
    'ratis_log_worker_size_bytes{group="b\\"\\\\"} 7',
    '# HELP ratis_log_worker_silence_seconds Silence',
    '# TYPE ratis_log_worker_silence_seconds gauge',
    'ratis_log_worker_silence_seconds{group="a"} 0.5',
    'ratis_log_worker_silence_seconds{group="b\\"\\\\"} 0.5',
    '',
  ]);
});

test('writes a timer as a histogram in seconds', () => {
  const registries = new MetricRegistries();
  const latency = registries.acquireSet(SET, 'm').timer('<peer>_latency', { peer: 'n1' });
  for (const ms of [0.1, 0.2, 1, 60_000]) latency.record(ms);
  const text = prometheusText(registries.list());
  const values = new Map(
    [...text.matchAll(/^ratis_log_worker_latency_seconds_(\S+) (\S+)$/gm)].map((m) => [m[1], m[2]]),
  );
  assert.equal(values.get('bucket{peer="n1",le="0.000128"}'), '1');
  assert.equal(values.get('bucket{peer="n1",le="0.000256"}'), '2');
  assert.equal(values.get('bucket{peer="n1",le="0.001024"}'), '3');
  assert.equal(values.get('bucket{peer="n1",le="16.777216"}'), '3');
  assert.equal(values.get('bucket{peer="n1",le="+Inf"}'), '4');
  assert.equal(values.get('count{peer="n1"}'), '4');
  assert.equal(values.get('sum{peer="n1"}'), '60.0013');
});

test('a histogram has the same series before and after its first value', () => {
  const registries = new MetricRegistries();
  const latency = registries.acquireSet(SET, 'm').timer('<peer>_latency', { peer: 'n1' });
  const series = () => prometheusText(registries.list()).match(/^\S+_latency_seconds\S+ /gm);
  const before = series();
  latency.record(5);
  assert.equal(before?.length, 21);
  assert.deepEqual(series(), before);
});

test('all metrics have unique exported names', () => {
  const names = METRIC_SETS.flatMap((set) =>
    Object.entries(set.metrics).map(([name, one]) => exportNameOf(set, name, one)),
  );
  assert.deepEqual(names.length, new Set(names).size);
  for (const name of names) assert.match(name, /^(ratis|kontiki)(_[a-z0-9]+)+$/);
});

test('counters and timers of a set are found by name and by field', () => {
  const registry = new MetricRegistries().acquireSet(SET, 'm');
  const { flushCount } = registry.instruments(SET);
  assert.equal(registry.counter('flushCount'), flushCount);
  assert.equal(registry.instruments(SET).flushCount, flushCount);
  assert.throws(() => registry.timer('flushCount'), { code: 'KONTIKI_INVALID_ARGUMENT' });
});
