import type { Logger } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import { isSet } from '../../config/is-set.js';
import type { RaftProperties } from '../../config/raft-properties.js';
import { canShareSockets } from '../threads/accepting.js';
import { sharedPool } from '../threads/elastic/elastic-pool.js';
import { checkThreadFiles } from '../threads/thread-files.js';
import type { TlsOptions } from '../transport.js';
import { ElasticStreamTransport } from './elastic/elastic-transport.js';
import { SocketTransport } from './socket-transport.js';
import { ThreadTransport } from './threads/thread-transport.js';
import type { DataStreamTransport, OwnedStreamTransport } from './types.js';

const THREADS_MAX = 256;
const CLIENT_GROUP = 'raft.netty.dataStream.client.worker-group.size';
const SERVER_GROUP = 'raft.netty.dataStream.server.worker-group.size';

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
  const fixed = fixedTransport(options);
  // Ratis allows no client group of 0, so a server group of 0 turns both directions off.
  const isOff = isSet(properties, SERVER_GROUP) && properties.get(SERVER_GROUP) === 0;
  const followsOut = !isOff && !isSet(properties, CLIENT_GROUP);
  const followsIn = options.listens && !isSet(properties, SERVER_GROUP) && canShareSockets();
  const threads = followsOut || followsIn ? sharedPool() : undefined;
  if (threads === undefined) return fixed;
  const pauseMsMax = properties.get('raft.server.rpc.timeout.min') / 2;
  const elastic = new ElasticStreamTransport({ tls, runtime, logger, threads, pauseMsMax });
  return {
    connect: (target, listener) => (followsOut ? elastic : fixed).connect(target, listener),
    listen: (where, accept) => (followsIn ? elastic : fixed).listen(where, accept),
    updateTls: (renewed) => {
      for (const transport of [fixed, elastic]) transport.updateTls(renewed);
    },
    threadCount: () => ({ fixed: fixed.threadCount?.().fixed ?? 0, pooled: threads.threadCount }),
    close: async () => void (await Promise.all([fixed.close(), elastic.close()])),
  };
}

/** The transport for the directions whose number of threads does not follow the load. */
function fixedTransport(options: OpenTransportOptions): OwnedStreamTransport {
  const { properties, tls, runtime, logger } = options;
  checkThreadFiles(properties, CLIENT_GROUP);
  if (options.listens) checkThreadFiles(properties, SERVER_GROUP);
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
