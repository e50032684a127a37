import { defineKeys } from '../key-definition.js';
import { duration, int, size } from '../number-keys.js';
import { bool, optionalInt, optionalText, retryPolicyText } from '../text-keys.js';

const POOL = { min: 0, max: 65_536 };
const PORT = { ...POOL, note: '0 is any free port' };
const GROUP = { ...POOL, note: '0 is the default' };
const EPOLL = 'Whether Ratis uses the epoll event loop.';

const SERVER_POOL_KEYS = defineKeys('server data stream', {
  'raft.server.data-stream.async.request.thread.pool.cached': bool(
    'false',
    'Allows the size of that pool to be 0, which is no limit.',
  ),
  'raft.server.data-stream.async.request.thread.pool.size': int(
    '32',
    'Calls to state machines that open a stream or produce a chunk of a read-only one, at a time.',
    POOL,
  ),
  'raft.server.data-stream.async.write.thread.pool.size': int(
    '16',
    'Data streams that write to their state machines at a time; 0 is no limit.',
    POOL,
  ),
  'raft.server.data-stream.client.pool.size': int(
    '10',
    'Connections to each successor that forwarded streams are spread over; 0 counts as 1.',
    POOL,
  ),
});

const RPC_KEYS = defineKeys('netty rpc', {
  'raft.netty.server.host': optionalText(
    'Host that Netty RPC listens on. When not set: as raft.grpc.server.host.',
  ),
  'raft.netty.server.port': int(
    '0',
    'Port that Netty RPC listens on. When not set: as raft.grpc.server.port.',
    { ...PORT, max: 65_535 },
  ),
  'raft.netty.server.use-epoll': bool('true', EPOLL),
  'raft.netty.client.use-epoll': bool('true', EPOLL),
});

const STREAM_KEYS = defineKeys('netty data stream', {
  'raft.netty.dataStream.host': optionalText(
    'Host of the data stream server; that of the gRPC server when not set.',
  ),
  'raft.netty.dataStream.port': int(
    '0',
    "Port of the data stream server; when not set, that of the server's own data stream address.",
    { ...PORT, max: 65_535 },
  ),
  'raft.netty.dataStream.client.use-epoll': bool('true', EPOLL),
  'raft.netty.dataStream.client.worker-group.size': optionalInt(
    'Worker threads for the connections of data stream clients, and of servers that forward. ' +
      'When not set, threads follow the bulk traffic.',
    { min: 1, max: 65_536, note: 'at most 256 are started' },
  ),
  'raft.netty.dataStream.client.worker-group.share': bool(
    'true',
    'Data stream clients in one thread of your program share a fixed worker group of equal size.',
  ),
  'raft.netty.dataStream.client.reply.queue.grace-period': duration(
    '1s',
    'Grace period of the reply queue of a data stream client.',
  ),
  'raft.netty.dataStream.client.reconnect.policy': retryPolicyText(
    'ExponentialBackoffRetry,100ms,5s,100',
    'Pauses between attempts to restore a lost connection. A new stream always connects at once.',
  ),
  'raft.netty.dataStream.server.use-epoll': bool('true', EPOLL),
  'raft.netty.dataStream.server.boss-group.size': int(
    '0',
    'Event-loop threads that accept data stream connections.',
    GROUP,
  ),
  'raft.netty.dataStream.server.worker-group.size': int(
    '0',
    'Worker threads that serve data stream connections. When not set, threads follow the bulk ' +
      'traffic.',
    { ...POOL, note: '0 is the main thread; at most 256 are started' },
  ),
  'raft.netty.dataStream.server.channel.inactive.grace-period': duration(
    '10min',
    'How long unfinished streams of a lost connection are kept.',
  ),
});

const LIMIT_KEYS = defineKeys('kontiki', {
  'kontiki.datastream.packet.size.max': size(
    '64MB',
    'Largest data stream packet. A larger one closes its connection.',
    { min: 1024, max: 2 ** 30 },
  ),
  'kontiki.datastream.server.byte-limit': size(
    '512MB',
    'Memory for received packets, at least twice the largest. Senders are slowed down ' +
      'from an eighth of it on; a packet that would exceed it closes its connection.',
    { min: 1 },
  ),
  'kontiki.datastream.server.streams.max': int(
    '1024',
    'Open data streams of a server, read-only ones included; further ones are refused.',
    { min: 1 },
  ),
  'kontiki.datastream.server.link.timeout': duration(
    '10min',
    'How long a closed data stream waits for its log entry before it is cleaned up.',
    { positive: true },
  ),
});

/** Settings of data streams and of the NETTY RPC. */
export const DATA_STREAM_KEYS = { ...SERVER_POOL_KEYS, ...RPC_KEYS, ...STREAM_KEYS, ...LIMIT_KEYS };
