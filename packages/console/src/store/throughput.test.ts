import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DatanodeStatus } from '../api/store.js';
import { Throughput } from './throughput.js';

const node = (bytesWritten: number, heartbeatAgoMs = 0): DatanodeStatus => ({
  ...{ id: 'a', address: 'a:1', health: 'healthy', service: 'inService', containers: 0, disks: [] },
  ...{ heartbeatAgoMs, bytesWritten, bytesRead: 0 },
});

test('rates follow the heartbeats, and are unknown after a restart or a pause', () => {
  const throughput = new Throughput();
  const written = (nodes: DatanodeStatus[] | undefined, atMs: number) =>
    throughput.add(nodes, atMs).at(-1)?.written;
  assert.equal(written([node(1000)], 0), null);
  assert.equal(written([node(3000, 500)], 2500), 1000);
  assert.equal(written([node(3000, 1000)], 3000), 1000);
  assert.equal(written([node(10)], 4000), null);
  assert.equal(written([node(510)], 5000), 500);
  assert.equal(written(undefined, 6000), null);
  assert.equal(throughput.add([node(9000)], 60_000).length, 1);
});
