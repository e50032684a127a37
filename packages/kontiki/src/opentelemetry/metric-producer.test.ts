import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  AggregationTemporality,
  InMemoryMetricExporter,
  MeterProvider,
  PeriodicExportingMetricReader,
} from '@opentelemetry/sdk-metrics';
import { MetricRegistries } from '../metrics/metric-registries.js';
import { LOG_METRICS } from '../metrics/sets/log-metrics.js';
import { openTelemetryProducer } from './metric-producer.js';

const RESOURCE = { attributes: {}, merge: () => RESOURCE, getRawAttributes: () => [] };

test('a reader of the SDK exports the metrics with their units, labels and buckets', async () => {
  const metrics = new MetricRegistries();
  const registry = metrics.acquireSet(LOG_METRICS, 'n0@group', { server: 'n0' });
  const { flushCount, syncTime } = registry.instruments(LOG_METRICS);
  flushCount.increment(3);
  for (const ms of [0.2, 0.2, 5]) syncTime.record(ms);
  registry.observe({ openSegmentSizeInBytes: () => 42 }, undefined);
  const exporter = new InMemoryMetricExporter(AggregationTemporality.CUMULATIVE);
  const reader = new PeriodicExportingMetricReader({
    exporter,
    metricProducers: [openTelemetryProducer(metrics, { resource: RESOURCE })],
  });
  const provider = new MeterProvider({ readers: [reader] });
  await provider.forceFlush();
  const exported = exporter.getMetrics().flatMap(({ scopeMetrics }) => scopeMetrics);
  const all = exported.flatMap((scope) => scope.metrics);
  const find = (name: string) => all.find(({ descriptor }) => descriptor.name === name);
  const sum = find('ratis_log_worker_flush_total')?.dataPoints[0];
  assert.deepEqual([sum?.value, sum?.attributes], [3, { server: 'n0' }]);
  const size = find('ratis_log_worker_open_segment_size_bytes');
  assert.deepEqual([size?.descriptor.unit, size?.dataPoints[0]?.value], ['By', 42]);
  const sync = find('ratis_log_worker_sync_time_seconds')?.dataPoints[0]?.value;
  assert.ok(typeof sync === 'object' && 'buckets' in sync && 'counts' in sync.buckets);
  assert.equal(sync.count, 3);
  assert.deepEqual(sync.buckets.counts.slice(0, 8), [0, 2, 0, 0, 0, 0, 1, 0]);
  await provider.shutdown();
});

test('a failing gauge drops no metrics of other registries or of the program', async () => {
  const metrics = new MetricRegistries();
  const acquire = (component: string) =>
    metrics.acquire({ prefix: 'n0', application: 'app', component, description: '' });
  acquire('broken').gauge('depth', () => {
    throw new Error('the queue is closed');
  });
  acquire('whole').gauge('depth', () => 1);
  const exporter = new InMemoryMetricExporter(AggregationTemporality.CUMULATIVE);
  const producer = openTelemetryProducer(metrics, { resource: RESOURCE });
  const reader = new PeriodicExportingMetricReader({ exporter, metricProducers: [producer] });
  const provider = new MeterProvider({ readers: [reader] });
  provider.getMeter('shop').createCounter('orders').add(5);
  await provider.forceFlush();
  const scopes = exporter.getMetrics().flatMap(({ scopeMetrics }) => scopeMetrics);
  const names = scopes.flatMap((scope) => scope.metrics.map(({ descriptor }) => descriptor.name));
  assert.deepEqual(names, ['orders', 'app_whole_depth']);
  assert.match(String((await producer.collect()).errors), /the queue is closed/);
  await provider.shutdown();
});
