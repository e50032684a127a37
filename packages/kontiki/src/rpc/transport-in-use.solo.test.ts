import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NULL_LOGGER } from '../common/logger.js';
import { RaftProperties } from '../config/raft-properties.js';
import { nodeRuntime } from '../runtime/node-runtime.js';
import { TEST_LIMITS as limits } from './conformance/harness.test-support.js';
import { canShareSockets } from './threads/accepting.js';
import { canHandOver } from './threads/hand-over.js';
import { transportInUse } from './transport-in-use.js';

/** The tests see a machine with eight cores. */
function kindsOf(options: Record<string, string>): string[] {
  const context = { runtime: nodeRuntime(), logger: NULL_LOGGER };
  const { transport } = transportInUse(undefined, RaftProperties.from(options), context);
  const channel = transport.createChannel('127.0.0.1:1', { tls: undefined, limits });
  const server = transport.createServer({ host: undefined, port: 0, tls: undefined, limits });
  return [channel, server].map((end) => end.constructor.name.replace(/^_|Channel$|Server$/g, ''));
}

test('a worker group follows the load unless its size is set, even to 0', () => {
  const unset = canHandOver() || canShareSockets() ? 'Movable' : 'Grpc';
  assert.deepEqual(kindsOf({}), ['Movable', unset]);
  assert.deepEqual(kindsOf({ 'raft.grpc.client.worker-group.size': '0' }), ['Grpc', unset]);
  assert.deepEqual(kindsOf({ 'raft.grpc.server.worker-group.size': '0' }), ['Movable', 'Grpc']);
  assert.deepEqual(kindsOf({ 'raft.grpc.server.worker-group.size': '2' }), ['Movable', 'Thread']);
});
