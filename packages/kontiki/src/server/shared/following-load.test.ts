import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limitsOf } from '../../client/client-options.js';
import { RaftProperties } from '../../config/raft-properties.js';
import { readServerConfig } from './server-config.js';

test('connections follow the load only if no name of their setting has a value', () => {
  const connectionsOf = (options: Record<string, string>) =>
    readServerConfig(RaftProperties.from(options)).appendConnections;
  assert.equal(connectionsOf({}), 'followsLoad');
  assert.equal(connectionsOf({ 'raft.grpc.server.log.appender.connections': '1' }), 1);
  assert.equal(connectionsOf({ 'raft.grpc.server.log-appender.connections': '1' }), 1);
  assert.equal(connectionsOf({ 'raft.grpc.server.heartbeat.channel': 'false' }), 1);
});

test('a window that is set stays fixed, also at the size of the default', () => {
  const grows = (properties: RaftProperties) => [
    readServerConfig(properties).transport.growsWindow,
    limitsOf(properties).growsWindow,
  ];
  assert.deepEqual(grows(RaftProperties.from({})), [true, true]);
  const fixed = RaftProperties.from({ 'raft.grpc.flow.control.window': '1MB' });
  assert.deepEqual(grows(fixed), [false, false]);
});
