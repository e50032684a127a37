import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RaftProperties } from '../../config/raft-properties.js';
import type { RaftOptions } from '../../config/registry.js';
import { readServerConfig } from './server-config.js';

function pieceBytes(options: RaftOptions): number {
  return readServerConfig(RaftProperties.from(options)).snapshot.install.chunkSizeMaxBytes;
}

test('snapshot chunks fit into messages', () => {
  assert.equal(pieceBytes({}), 16 << 20);
  assert.equal(pieceBytes({ 'raft.grpc.message.size.max': '8MB' }), (8 << 20) - (64 << 10));
  const key = 'raft.server.log.appender.snapshot.chunk.size.max';
  assert.equal(pieceBytes({ 'raft.grpc.message.size.max': '8MB', [key]: '32' }), 32);
});
