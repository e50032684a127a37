import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RaftProperties } from '../config/raft-properties.js';
import { inboundMemoryOf } from './listeners.js';
import { readServerConfig } from './shared/server-config.js';

const MB = 1024 * 1024;

test('listeners and their threads share the memory limit for inbound messages', () => {
  const properties = new RaftProperties();
  const bytes = (processMb: number) =>
    inboundMemoryOf(readServerConfig(properties), processMb * MB);
  assert.equal(bytes(16_000), 1024 * MB);
  assert.equal(bytes(2_000), 500 * MB, 'a quarter of what the process may use');
  assert.equal(bytes(100), 256 * MB, 'room for four of the longest messages');
  properties.set('raft.grpc.server.worker-group.size', 2);
  properties.set('raft.grpc.admin.port', 7_000);
  properties.set('kontiki.grpc.server.inbound.byte-limit', 2_048 * MB);
  assert.equal(bytes(16_000), 512 * MB);
});
