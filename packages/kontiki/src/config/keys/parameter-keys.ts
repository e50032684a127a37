/** Names of the object-valued settings, which are stored in Parameters (spec: config 10). */
export const PARAMETER_KEYS = {
  'raft.grpc.tls.conf': 'Default TLS configuration for all gRPC roles.',
  'raft.grpc.admin.tls.conf': 'TLS of the admin listener and of connections to it.',
  'raft.grpc.client.tls.conf': 'TLS of the client listener and of connections to it.',
  'raft.grpc.server.tls.conf': 'TLS between servers.',
  'raft.grpc.server.services.customizer': 'Customizes each gRPC server before it listens.',
  'raft.netty.dataStream.client.tls.conf':
    'TLS of data stream clients, and of servers that forward.',
  'raft.netty.dataStream.server.tls.conf': 'TLS of the data stream server.',
  'raft.server.data-stream.server.api.resolver': 'Selects the handler that serves a read stream.',
  'raft.simulated.serverRequestReply': 'Simulated connection between servers.',
  'raft.simulated.client2serverRequestReply': 'Simulated connection from clients.',
} as const;
export type ParameterKey = keyof typeof PARAMETER_KEYS;
