import type { Logger } from '../common/logger.js';
import type { Runtime } from '../common/runtime.js';
import type { RaftProperties } from '../config/raft-properties.js';
import { RenewableTls } from './renewable-tls.js';
import { checkDefaultTransport } from './rpc-type.js';
import { ThreadedTransport } from './threads/index.js';
import type { NamedSlots } from './tls/slots.js';
import type { RpcTransport } from './transport.js';

/** The transport of a server or client, and what to do about it when that closes. */
export interface TransportInUse {
  readonly transport: RpcTransport;
  /** Calls `callback` once the input that waits now was handed out. */
  afterInput(callback: () => void): void;
  /**
   * The calling thread is there, and means to be so again at `atMs` (`Clock.nowMs`), or at once
   * when that is past. While it is late event-loop threads stand in for it
   * (`ClientStream.standIn`).
   */
  backAt(atMs: number): void;
  /** See `RenewableTls.update`. */
  updateTls(made: NamedSlots, next: NamedSlots): void;
  /** Ends the event-loop threads, after all channels and servers were closed. */
  close(): Promise<void>;
}

/**
 * The transport that a program gave, which stays its own, or else the one that the configuration
 * asks for. Throws ConfigurationError when there is no such.
 */
export function transportInUse(
  given: RpcTransport | undefined,
  properties: RaftProperties,
  context: { readonly runtime: Runtime; readonly logger: Logger },
): TransportInUse {
  if (given !== undefined) {
    const { timers } = context.runtime;
    const renewable = new RenewableTls(given);
    return {
      transport: renewable,
      updateTls: (made, next) => renewable.update(made, next),
      afterInput: (callback) =>
        given.afterInput === undefined ? timers.defer(callback) : given.afterInput(callback),
      // Others use it, too, and have plans of their own.
      backAt: () => undefined,
      close: () => Promise.resolve(),
    };
  }
  checkDefaultTransport(properties);
  const transport = new ThreadedTransport({
    ...context,
    clientThreads: properties.get('raft.grpc.client.worker-group.size'),
    serverThreads: properties.get('raft.grpc.server.worker-group.size'),
    standInMs: properties.get('raft.server.rpc.timeout.min') / 2,
  });
  const renewable = new RenewableTls(transport);
  return {
    transport: renewable,
    updateTls: (made, next) => renewable.update(made, next),
    afterInput: (callback) => transport.afterInput(callback),
    backAt: (atMs) => transport.backAt(atMs),
    close: () => transport.close(),
  };
}
