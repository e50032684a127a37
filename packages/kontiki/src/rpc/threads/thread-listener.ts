import type { Socket } from 'node:net';
import type { ConnectionError } from '../grpc/errors.js';
import type { ServerOptions, TlsOptions } from '../transport.js';
import { ConnectionTally } from './connection-tally.js';
import { unpackError } from './packed-errors.js';
import {
  FromThread,
  type FromThreadRecord,
  type Listening,
  type ListenOptions,
  ToThread,
} from './protocol.js';
import type { ThreadEnd, ThreadLink } from './thread-link.js';

export interface ListenerEvents {
  onAccepted(
    record: Extract<FromThreadRecord, readonly [typeof FromThread.ACCEPTED, ...unknown[]]>,
  ): void;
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
  readonly #events: ListenerEvents;
  #bound: { resolve(bound: Bound): void; reject(error: Error): void } | undefined;
  #listening: Listening | undefined;
  readonly #closed: Promise<void>;
  #notifyClosed: () => void = () => undefined;

  constructor(link: ThreadLink, options: ServerOptions, events: ListenerEvents) {
    this.#link = link;
    this.#events = events;
    this.#id = link.addOwner(this);
    this.#closed = new Promise((resolve) => {
      this.#notifyClosed = resolve;
    });
    link.outbox.add([ToThread.SERVER, this.#id, options]);
  }

  get isAlive(): boolean {
    return !this.#link.isGone;
  }

  /** The descriptor of the listening socket, while there is one. */
  get descriptor(): number | undefined {
    return this.isAlive ? this.#listening?.descriptor : undefined;
  }

  /**
   * `areCalls`: the methods are unary, so their one message is used after the client half-closes.
   */
  addMethods(paths: readonly string[], areCalls: boolean): void {
    this.#link.outbox.add([ToThread.METHODS, this.#id, paths, areCalls]);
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
        this.#events.onAccepted(record);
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
        this.#events.onClosed();
        this.#notifyClosed();
        break;
      default:
    }
  }

  onThreadLost(error: ConnectionError): void {
    this.#notifyClosed();
    if (this.#listening !== undefined) this.#events.onLost(error);
    else this.#bound?.reject(error);
  }
}
