import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Logger } from '../common/logger.js';
import { MetricRegistries } from '../metrics/metric-registries.js';
import { createPeer } from '../protocol/peer.js';
import { TEST_LIMITS } from '../rpc/conformance/harness.test-support.js';
import { GrpcTransport } from '../rpc/grpc/index.js';
import { PeerConnections } from './peer-connections.js';
import { ConnectionMetrics } from './telemetry/connection-metrics.js';

test('a member with an invalid address is logged once and tolerated', () => {
  const lines: string[] = [];
  const logger: Logger = {
    isEnabled: () => true,
    log: (level, message) => lines.push(`${level} ${message}`),
  };
  const connections = new PeerConnections(
    new GrpcTransport(),
    { tls: undefined, limits: TEST_LIMITS },
    {
      heartbeatChannel: true,
      requestTimeoutMs: 1_000,
      appendConnections: 1,
      connectionPolicy: 'hash',
      nowMs: () => 0,
    },
    new ConnectionMetrics(new MetricRegistries(), 'n1'),
    logger,
  );
  // A Ratis leader commits any text as an address.
  for (const address of ['newhost', 'newhost', 'n2:98720', '']) {
    assert.equal(connections.stubsOf(createPeer({ id: 'n2', address })), undefined);
  }
  assert.match(lines.join('\n'), /^error .*"newhost"\nerror .*"n2:98720"$/);
  assert.ok(connections.stubsOf(createPeer({ id: 'n2', address: 'n2:9872' })) !== undefined);
  connections.close(0);
});
