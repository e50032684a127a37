import { defineKeys } from '../key-definition.js';
import { duration, fallbackTo, INT_MAX, int, size } from '../number-keys.js';
import { bool, optionalText } from '../text-keys.js';

const SERVER_HOST = fallbackTo('raft.grpc.server.host');
const PORT = { min: 0, max: 65_535, note: '0 is any free port' };
const OTHER_PORT = {
  min: -1,
  max: 65_535,
  unsetValue: -1,
  fallback: fallbackTo('raft.grpc.server.port'),
  note: '-1 is not set',
};
const THREADS = { min: 0, max: 65_536 };
const GROUP = { min: 0, max: 256, note: '0 is the main thread' };
const ZERO_OR_MORE = { min: 0 };
const CONNECTIONS = { min: 1, max: 1024 };

/** Settings of the gRPC transport. */
export const GRPC_KEYS = defineKeys('grpc', {
  'raft.grpc.use-epoll': bool('true', 'Whether Ratis uses the epoll event loop.'),
  'raft.grpc.message.size.max': size('64MB', 'Maximum size of a message, sent or received.', {
    max: INT_MAX,
    note: 'at least 1MB above raft.server.log.appender.buffer.byte-limit',
  }),
  'raft.grpc.flow.control.window': size(
    '1MB',
    'HTTP/2 flow-control window of each stream. When not set, it ' +
      'grows up to 16MB on a link with a long delay.',
    { max: INT_MAX, note: 'a value below 65535 counts as 65535' },
  ),
  'raft.grpc.admin.host': optionalText('Host of the admin listener, if it has its own port.', {
    fallback: SERVER_HOST,
  }),
  'raft.grpc.admin.port': int('-1', 'Port of the admin listener.', OTHER_PORT),
  'raft.grpc.client.host': optionalText('Host of the client listener, if it has its own port.', {
    fallback: SERVER_HOST,
  }),
  'raft.grpc.client.port': int('-1', 'Port of the client listener.', OTHER_PORT),
  'raft.grpc.client.worker-group.size': int(
    '0',
    'Event-loop threads for the outgoing connections of a client or server. They send a ' +
      "leader's heartbeats while its main thread is blocked. When not set, threads follow the " +
      'bulk traffic, and heartbeats stay on the main thread.',
    GROUP,
  ),
  'raft.grpc.server.host': optionalText(
    'Host to listen on. When not set: all addresses, or loopback if the member has a ' +
      'loopback address.',
  ),
  'raft.grpc.server.port': int('0', 'Port to listen on.', PORT),
  'raft.grpc.server.boss-group.size': int(
    '0',
    'Event-loop threads that accept connections.',
    THREADS,
  ),
  'raft.grpc.server.worker-group.size': int(
    '0',
    'Event-loop threads that serve accepted connections; outside Linux this may be limited ' +
      'to one per port. When not set, threads follow the bulk traffic.',
    GROUP,
  ),
  'raft.grpc.server.async.request.thread.pool.cached': bool(
    'true',
    'Delivers any number of client replies concurrently.',
  ),
  'raft.grpc.server.async.request.thread.pool.size': int(
    '32',
    'Maximum client replies delivered concurrently.',
    THREADS,
  ),
  'raft.grpc.server.leader.outstanding.appends.max': int(
    '8',
    'Maximum in-flight append requests per follower, not counting heartbeats.',
    ZERO_OR_MORE,
  ),
  'raft.grpc.server.install_snapshot.request.element-limit': int(
    '8',
    'Maximum in-flight snapshot chunks per follower.',
    ZERO_OR_MORE,
  ),
  'raft.grpc.server.install_snapshot.request.timeout': duration(
    '3000ms',
    'Timeout for the reply to a snapshot chunk; multiplied by the element limit.',
    { min: 1 },
  ),
  'raft.grpc.server.heartbeat.channel': bool(
    'true',
    'Sends heartbeats over a separate connection.',
  ),
  'raft.grpc.server.log-message.batch.duration': duration(
    '5s',
    'Identical log messages within this interval are written once, with a count.',
  ),
  'raft.grpc.client.channel.shutdown.graceful.timeout': duration(
    '3s',
    'How long a closing client waits for the calls on a connection.',
  ),
  'raft.grpc.client.channel.shutdown.forceful.timeout': duration(
    '2s',
    'How long a closing client waits for a connection after cancelling its calls.',
  ),
  'raft.grpc.server.stub.pool.size': int('1', 'Extra connections to each peer.', {
    note: '1 is none',
  }),
  'raft.grpc.server.log.appender.connections': int(
    '1',
    'Connections for appends from one server to another; each group stays on one of them. When ' +
      'not set, up to 4 connections follow the load.',
    { ...CONNECTIONS, alias: 'raft.grpc.server.log-appender.connections' },
  ),
  'raft.grpc.server.log-appender.connections': int(
    '1',
    'Alias of raft.grpc.server.log.appender.connections, which wins when both are set.',
    { ...CONNECTIONS, aliasOf: 'raft.grpc.server.log.appender.connections' },
  ),
});
