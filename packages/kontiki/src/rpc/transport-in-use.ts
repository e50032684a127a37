import type { Logger } from '../common/logger.js';
import type { Runtime } from '../common/runtime.js';
import { isSet } from '../config/is-set.js';
import type { RaftProperties } from '../config/raft-properties.js';
import { LazyNettyTransport } from './netty/lazy-transport.js';
import { RenewableTls } from './renewable-tls.js';
import { checkDefaultTransport, usesNetty } from './rpc-type.js';
import { NO_THREADS, type ThreadCount } from './thread-count.js';
import { sharedPool } from './threads/elastic/elastic-pool.js';
import { ThreadedTransport } from './threads/index.js';
import { checkThreadFiles } from './threads/thread-files.js';
import type { NamedSlots } from './tls/slots.js';
import type { RpcTransport } from './transport.js';

/** The transport of a server or client, and how to shut it down when its owner closes. */
export interface TransportInUse {
  readonly transport: RpcTransport;
  /** Calls `callback` once the currently pending input has been delivered. */
  afterInput(callback: () => void): void;
  /**
   * Reports that the calling thread is running and expects to run again at `atMs` (`Clock.nowMs`),
   * or immediately if that is in the past. While it is late, event-loop threads stand in for it
   * (`ClientStream.standIn`).
   */
  backAt(atMs: number): void;
  /** The I/O threads that run now; none for a transport that a program supplied. */
  threadCount(): ThreadCount;
  /** See `RenewableTls.update`. */
  updateTls(initial: NamedSlots, next: NamedSlots): void;
  /** Ends the event-loop threads, after all channels and servers were closed. */
  close(): Promise<void>;
}

/**
 * The transport that a program supplied and still owns, or else the one that the configuration asks
 * for. Throws ConfigurationError if there is no such transport.
 */
export function transportInUse(
  given: RpcTransport | undefined,
  properties: RaftProperties,
  context: { readonly runtime: Runtime; readonly logger: Logger },
): TransportInUse {
  const threadless: RpcTransport | undefined = usesNetty(given, properties)
    ? new LazyNettyTransport(context)
    : given;
  if (threadless !== undefined) {
    const { timers } = context.runtime;
    const renewable = new RenewableTls(threadless);
    return {
      transport: renewable,
      updateTls: (initial, next) => renewable.update(initial, next),
      afterInput: (callback) =>
        threadless.afterInput === undefined
          ? timers.defer(callback)
          : threadless.afterInput(callback),
      // The transport may be shared with other users, which have their own schedules.
      backAt: () => undefined,
      threadCount: () => NO_THREADS,
      close: () => Promise.resolve(),
    };
  }
  checkDefaultTransport(properties);
  checkThreadFiles(properties, 'raft.grpc.client.worker-group.size');
  checkThreadFiles(properties, 'raft.grpc.server.worker-group.size');
  const clients = !isSet(properties, 'raft.grpc.client.worker-group.size');
  const servers = !isSet(properties, 'raft.grpc.server.worker-group.size');
  const pool = clients || servers ? sharedPool() : undefined;
  const heartbeatMs = properties.get('raft.server.rpc.timeout.min') / 2;
  const transport = new ThreadedTransport({
    ...context,
    elastic: pool && { pool, clients, servers, pauseMsMax: heartbeatMs },
    clientThreads: properties.get('raft.grpc.client.worker-group.size'),
    serverThreads: properties.get('raft.grpc.server.worker-group.size'),
    standInMs: heartbeatMs,
  });
  const renewable = new RenewableTls(transport);
  return {
    transport: renewable,
    updateTls: (initial, next) => renewable.update(initial, next),
    afterInput: (callback) => transport.afterInput(callback),
    backAt: (atMs) => transport.backAt(atMs),
    threadCount: () => ({ fixed: transport.fixedThreadCount, pooled: pool?.threadCount ?? 0 }),
    close: () => transport.close(),
  };
}
