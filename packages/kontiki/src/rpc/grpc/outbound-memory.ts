import type { Logger } from '../../common/logger.js';
import type { Clock } from '../../common/runtime.js';
import { SparseWarnings } from '../../common/sparse-warnings.js';
import { MemoryShare, type PortLimit, Usage } from '../port-usage.js';

/** A stream whose bytes are counted. */
export interface OutboundStream {
  readonly bufferedBytes: number;
  /** Ends the stream and synchronously drops everything that the peer has not read. */
  refuse(): void;
}

/**
 * Limits the memory that a server uses for replies that its peers have not read yet. Each stream
 * bounds its own buffer, but a peer may use thousands of streams. Above the limit, the connection
 * that holds the most loses its largest replies.
 */
export class OutboundMemory {
  readonly #held: MemoryShare;
  readonly #warnings: SparseWarnings;
  readonly #connections = new Set<ConnectionOutput>();

  constructor(shareBytes: number, clock: Clock, logger: Logger, port?: PortLimit) {
    this.#held = new MemoryShare(shareBytes, Usage.OUTBOUND_KIB, port);
    this.#warnings = new SparseWarnings(logger, clock);
  }

  get heldBytes(): number {
    return this.#held.heldBytes;
  }

  /** Creates the account of a new connection, which lasts until `disconnect`. */
  connect(remoteAddress: string): ConnectionOutput {
    const connection = new ConnectionOutput(this, remoteAddress);
    this.#connections.add(connection);
    return connection;
  }

  disconnect(connection: ConnectionOutput): void {
    this.#connections.delete(connection);
  }

  change(addedBytes: number): void {
    this.#held.add(addedBytes);
    if (addedBytes > 0) this.#enforce();
  }

  /** A stream that is the only one holding memory is exempt from the limit. */
  #enforce(): void {
    while (!this.#held.fits()) {
      const connection = largest(this.#connections, ({ heldBytes }) => heldBytes);
      const stream = largest(connection?.streams ?? [], ({ bufferedBytes }) => bufferedBytes);
      if (connection === undefined || stream === undefined) return;
      if (stream.bufferedBytes === this.heldBytes) return;
      this.#warn(connection.remoteAddress);
      stream.refuse();
    }
  }

  #warn(remoteAddress: string): void {
    const text = 'unread replies exceed the memory limit of the server';
    const host = remoteAddress.replace(/:\d+$/, '');
    this.#warnings.warn(`reply to ${remoteAddress} dropped: ${text}`, host);
  }
}

/** The outbound memory account of one connection. */
export class ConnectionOutput {
  readonly remoteAddress: string;
  /** The open streams. */
  readonly streams = new Set<OutboundStream>();
  readonly #server: OutboundMemory;
  #heldBytes = 0;

  constructor(server: OutboundMemory, remoteAddress: string) {
    this.#server = server;
    this.remoteAddress = remoteAddress;
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  change(addedBytes: number): void {
    this.#heldBytes += addedBytes;
    this.#server.change(addedBytes);
  }
}

/** The largest element with a size above 0. */
function largest<T>(all: Iterable<T>, sizeOf: (one: T) => number): T | undefined {
  let found: T | undefined;
  let foundSize = 0;
  for (const one of all) {
    const size = sizeOf(one);
    if (size <= foundSize) continue;
    found = one;
    foundSize = size;
  }
  return found;
}
