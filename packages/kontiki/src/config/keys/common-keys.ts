import { defineKeys } from '../key-definition.js';
import { bool, enumerationIgnoringCase, rpcTypeName } from '../text-keys.js';

/** Settings that both servers and clients read. */
export const COMMON_KEYS = defineKeys('common', {
  'raft.rpc.type': rpcTypeName(
    ['GRPC', 'NETTY', 'HADOOP'],
    'GRPC',
    'Transport for server-to-server and client requests.',
  ),
  'raft.datastream.type': enumerationIgnoringCase(
    ['DISABLED', 'NETTY'],
    'DISABLED',
    'NETTY has a server accept data streams. A client sends them unless this is set to DISABLED.',
  ),
  'raft.datastream.skip.send-forward': bool(
    'false',
    "Closing a data stream resolves with the primary's reply, without a request to the leader.",
  ),
  'raft.otel.tracing.enabled': bool('false', 'Records OpenTelemetry spans in this process.'),
});
