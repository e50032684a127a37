import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MetricRegistry } from '../../metrics/metric-registry.js';
import { AppendResult } from '../../proto/wire/types.js';
import { PeerMeter } from './peer-meter.js';

const INFO = { prefix: 'm', application: 'a', component: 'c', description: '' };

function valuesOf(registry: MetricRegistry): Record<string, number> {
  const read = registry.snapshot().map((sample) => {
    return [sample.name, 'value' in sample ? sample.value : sample.histogram.sum] as const;
  });
  return Object.fromEntries(read.filter(([, value]) => value !== 0));
}

test('counts entries, heartbeats and late replies separately, and misses none', () => {
  const registry = new MetricRegistry(INFO);
  const meter = new PeerMeter(registry, 'n1', 100);
  meter.sent(1, false, 0);
  meter.sent(2, true, 0);
  meter.sent(3, false, 0);
  meter.sent(4, false, 0);
  assert.equal(meter.pending, 3);
  meter.replied(1, AppendResult.SUCCESS, 10);
  meter.replied(2, AppendResult.SUCCESS, 5);
  meter.replied(3, AppendResult.INCONSISTENCY, 150);
  meter.replied(77, AppendResult.SUCCESS, 150); // of a heartbeat that another thread sent
  assert.equal(meter.pending, 1);
  meter.ended(true, 200);
  assert.equal(meter.pending, 0);
  assert.deepEqual(valuesOf(registry), {
    num_requests: 3,
    num_requests_heartbeat: 1,
    n1_latency: 160,
    n1_latency_heartbeat: 5,
    n1_success_reply_count: 1,
    n1_success_reply_count_heartbeat: 2,
    n1_append_entry_timeout_count: 2,
    n1_inconsistency_reply_count: 1,
    num_retries: 1,
  });
});

test('heartbeats that never get a reply use bounded memory', () => {
  const registry = new MetricRegistry(INFO);
  const meter = new PeerMeter(registry, 'n1', 100);
  for (let call = 0; call < 10_000; call++) meter.sent(call, true, call);
  const before = valuesOf(registry)['n1_append_entry_timeout_count_heartbeat'] ?? 0;
  assert.ok(before > 8_000, 'those that were forgotten were late');
  meter.ended(false, 10_000);
  assert.equal(valuesOf(registry)['n1_append_entry_timeout_count_heartbeat'], 9_900);
});
