import type { Logger } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import type { RaftProperties } from '../../config/raft-properties.js';
import type { TlsOptions } from '../transport.js';
import { SocketTransport } from './socket-transport.js';
import { ThreadTransport } from './threads/thread-transport.js';
import type { DataStreamTransport, OwnedStreamTransport } from './types.js';

const THREADS_MAX = 256;

export interface OpenTransportOptions {
  /** That of a test cluster, which stays open; undefined for sockets. */
  readonly transport: DataStreamTransport | undefined;
  readonly properties: RaftProperties;
  readonly tls: TlsOptions | undefined;
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** It is for a server. */
  readonly listens: boolean;
}

/** The transport of a client or server, as its worker group settings ask for. */
export function openTransport(options: OpenTransportOptions): OwnedStreamTransport {
  const { transport: given, properties, tls, runtime, logger } = options;
  if (given !== undefined) {
    return {
      connect: (target, listener) => given.connect(target, listener),
      listen: (where, accept) => given.listen(where, accept),
      updateTls: () => undefined,
      close: () => Promise.resolve(),
    };
  }
  const clientThreads = properties.get('raft.netty.dataStream.client.worker-group.size') ?? 0;
  const serverThreads = options.listens
    ? properties.get('raft.netty.dataStream.server.worker-group.size')
    : 0;
  if (clientThreads + serverThreads === 0) return new SocketTransport({ tls, runtime, logger });
  const isShared = properties.get('raft.netty.dataStream.client.worker-group.share');
  return new ThreadTransport({
    tls,
    runtime,
    logger,
    isShared,
    clientThreads: Math.min(clientThreads, THREADS_MAX),
    serverThreads: Math.min(serverThreads, THREADS_MAX),
  });
}
