import type { Socket } from 'node:net';
import { AssertionFailedError } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { Timers } from '../../common/runtime.js';
import type { ConnectionError } from '../grpc/errors.js';
import type { ServerTraffic } from '../grpc/server-connections.js';
import type { MethodTable } from '../method-table.js';
import { clearUsage } from '../port-usage.js';
import type { ServerOptions, ServiceDefinition, TlsOptions } from '../transport.js';
import { unaryListener } from '../unary.js';
import { ConnectionTally } from './connection-tally.js';
import { unpackError } from './packed-errors.js';
import {
  type AcceptedStream,
  FromThread,
  type FromThreadRecord,
  type Listening,
  type ListenOptions,
  ToThread,
} from './protocol.js';
import { ThreadServerStream } from './server-stream.js';
import type { ThreadEnd, ThreadLink } from './thread-link.js';

/** The server that a listener is a part of. */
export interface ListenerOwner {
  readonly methods: MethodTable;
  readonly timers: Timers;
  readonly logger: Logger;
  /** All sockets are closed, as requested. */
  onClosed(): void;
  onLost(error: ConnectionError): void;
}

export interface Bound {
  readonly host: string;
  readonly port: number;
}

/** A server's part in one event-loop thread. */
export class ThreadListener implements ThreadEnd {
  /** The connections that this listener has adopted. */
  readonly connections = new ConnectionTally();
  readonly #link: ThreadLink;
  readonly #id: number;
  readonly #owner: ListenerOwner;
  readonly #options: ServerOptions;
  #traffic: ServerTraffic = { bulk: [] };
  #bound: { resolve(bound: Bound): void; reject(error: Error): void } | undefined;
  #listening: Listening | undefined;
  readonly #closed: Promise<void>;
  #notifyClosed: () => void = () => undefined;

  constructor(link: ThreadLink, options: ServerOptions, owner: ListenerOwner) {
    this.#link = link;
    this.#owner = owner;
    this.#options = options;
    this.#id = link.addOwner(this);
    this.#closed = new Promise((resolve) => {
      this.#notifyClosed = resolve;
    });
    link.outbox.add([ToThread.SERVER, this.#id, options]);
  }

  get logger(): Logger {
    return this.#owner.logger;
  }

  /** What the thread last reported (`ThreadLink.requestLoad`). */
  get traffic(): ServerTraffic {
    return this.#traffic;
  }

  get isAlive(): boolean {
    return !this.#link.isGone;
  }

  /** The descriptor of the listening socket, while there is one. */
  get descriptor(): number | undefined {
    return this.isAlive ? this.#listening?.descriptor : undefined;
  }

  addService({ streams = {}, unary = {} }: ServiceDefinition): void {
    this.#link.outbox.add([ToThread.METHODS, this.#id, Object.keys(streams), false]);
    this.#link.outbox.add([ToThread.METHODS, this.#id, Object.keys(unary), true]);
  }

  /** Rejects with the system's error. */
  listen(options: ListenOptions): Promise<Bound> {
    this.#link.outbox.add([ToThread.LISTEN, this.#id, options]);
    return new Promise((resolve, reject) => {
      this.#bound = { resolve, reject };
    });
  }

  /** Throws when the socket cannot be moved to the thread. */
  adopt(socket: Socket, address: string): void {
    this.#link.handOver(this.#id, socket, address);
    this.connections.add(address);
    // The connection no longer belongs to this socket object.
    socket.destroy();
  }

  /** Asks the peer at `address` to connect again. */
  requestMove(address: string): void {
    this.#link.outbox.add([ToThread.REQUEST_MOVE, this.#id, address]);
  }

  /** Stops accepting, and closes once all peers have moved. No connection is ended by force. */
  retire(): void {
    this.#link.outbox.add([ToThread.RETIRE_SERVER, this.#id]);
  }

  updateTls(tls: TlsOptions): void {
    this.#link.outbox.add([ToThread.SERVER_TLS, this.#id, tls]);
  }

  close(graceMs: number): Promise<void> {
    this.#link.outbox.add([ToThread.CLOSE_SERVER, this.#id, graceMs]);
    return this.#closed;
  }

  receive(record: FromThreadRecord): void {
    switch (record[0]) {
      case FromThread.ACCEPTED:
        this.#serve(record[1], record[3]);
        break;
      case FromThread.SERVER_TRAFFIC:
        this.#traffic = record[2];
        break;
      case FromThread.CONNECTION_CLOSED:
        this.connections.remove(record[2]);
        break;
      case FromThread.LISTENING:
        this.#listening = record[2];
        this.#bound?.resolve({ host: record[2].host, port: record[2].port });
        break;
      case FromThread.LISTEN_FAILED:
        this.#bound?.reject(unpackError(record[2]));
        break;
      case FromThread.SERVER_CLOSED:
        this.#link.removeOwner(this.#id);
        this.#owner.onClosed();
        this.#notifyClosed();
        break;
      default:
    }
  }

  onThreadLost(error: ConnectionError): void {
    if (this.#options.usage !== undefined) clearUsage(this.#options.usage);
    this.#notifyClosed();
    if (this.#listening !== undefined) this.#owner.onLost(error);
    else this.#bound?.reject(error);
  }

  #serve(id: number, accepted: AcceptedStream): void {
    const { methods, timers, logger } = this.#owner;
    const origin = { link: this.#link, limits: this.#options.limits, timers, logger };
    const stream = new ThreadServerStream(origin, id, accepted);
    const { path, timeoutMs } = accepted;
    const unary = methods.unary(path);
    const handler = methods.stream(path);
    this.connections.use(accepted.peer.remoteAddress, handler === undefined);
    if (handler !== undefined) stream.start(handler);
    else if (unary !== undefined) stream.start((own) => unaryListener(own, timeoutMs, unary));
    else throw new AssertionFailedError(`a thread accepted ${path}, which is not served`);
  }
}
