import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Logger, NULL_LOGGER } from '../common/logger.js';
import { MetricRegistries } from '../metrics/metric-registries.js';
import { RaftGroupId } from '../protocol/ids.js';
import { createPeer } from '../protocol/peer.js';
import { TEST_LIMITS } from '../rpc/conformance/harness.test-support.js';
import { GrpcTransport } from '../rpc/grpc/index.js';
import { MemoryTransport } from '../rpc/memory/index.js';
import { nodeRuntime } from '../runtime/node-runtime.js';
import { PeerConnections } from './peer-connections.js';
import { ConnectionMetrics } from './telemetry/connection-metrics.js';

const SETTINGS = {
  heartbeatChannel: true,
  requestTimeoutMs: 1_000,
  appendConnections: 1,
  connectionPolicy: 'hash',
  nowMs: () => 0,
  membersOfAllGroups: () => [],
} as const;

test('a member with an invalid address is logged once and tolerated', () => {
  const lines: string[] = [];
  const logger: Logger = {
    isEnabled: () => true,
    log: (level, message) => lines.push(`${level} ${message}`),
  };
  const connections = new PeerConnections(
    new GrpcTransport(),
    { tls: undefined, limits: TEST_LIMITS },
    SETTINGS,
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

test('the gauges of an address count the connections of every id that has used it', (t) => {
  const registries = new MetricRegistries();
  const members = ['n2', 'n3'].map((id) => createPeer({ id, address: 'host:9872' }));
  const connections = new PeerConnections(
    new MemoryTransport({ runtime: nodeRuntime() }),
    { tls: undefined, limits: TEST_LIMITS },
    { ...SETTINGS, membersOfAllGroups: () => members },
    new ConnectionMetrics(registries, 'n1'),
    NULL_LOGGER,
  );
  t.after(() => connections.close(0));
  const groupId = RaftGroupId.parse('demoRaftGroup123');
  const ignore = (): void => undefined;
  const listener = { onReply: ignore, onDrain: ignore, onEnd: ignore };
  const [former, successor] = members.map((peer) => connections.stubsOf(peer));
  const groups = (): unknown => {
    const samples = registries.list().flatMap((registry) => registry.snapshot());
    return Object(samples.find(({ name }) => name.endsWith('_groups'))).value;
  };
  former?.openAppendStream(groupId, listener);
  successor?.openAppendStream(groupId, listener);
  assert.equal(groups(), 2);
  former?.releaseAppends(groupId);
  assert.equal(groups(), 1);
});

test('a former member loses its connections, unless an appender still holds them', (t) => {
  const closed = new Set<string>();
  const transport = new MemoryTransport({ runtime: nodeRuntime() });
  const createChannel = transport.createChannel.bind(transport);
  transport.createChannel = (target, options) => {
    const channel = createChannel(target, options);
    const close = channel.close.bind(channel);
    channel.close = (...args) => {
      closed.add(target);
      close(...args);
    };
    return channel;
  };
  const peer = (id: string) => createPeer({ id, address: `${id}:9872` });
  const connections = new PeerConnections(
    transport,
    { tls: undefined, limits: TEST_LIMITS },
    { ...SETTINGS, membersOfAllGroups: () => [peer('member')] },
    new ConnectionMetrics(new MetricRegistries(), 'n1'),
    NULL_LOGGER,
  );
  t.after(() => connections.close(0));
  connections.stubsOf(peer('member'));
  const joining = connections.stubsOf(peer('joining'));
  assert.ok(joining !== undefined);
  joining.appenders++;
  const former = connections.stubsOf(peer('former'));
  connections.stubsOf(peer('next'));
  assert.deepEqual([...closed], ['former:9872']);
  assert.notEqual(connections.stubsOf(peer('former')), former);
  assert.equal(connections.stubsOf(peer('joining')), joining);
});
