import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { messageOf } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { Clock } from '../../common/runtime.js';
import { addressOf, RefusalLog } from '../grpc/refusal-log.js';
import { ListenError } from '../listen-error.js';
import type { ServerOptions } from '../transport.js';
import { leastConnected } from './connection-tally.js';
import type { Bound, ThreadListener } from './thread-listener.js';

/**
 * Accepts a server's connections in the calling thread and hands each to an event-loop thread
 * before any byte is read, like Netty's boss group in Ratis.
 */
export class Acceptor {
  readonly #server = createServer({ pauseOnConnect: true }, (socket) => this.#onSocket(socket));
  readonly #options: ServerOptions;
  readonly #listeners: ReadonlySet<ThreadListener>;
  readonly #logger: Logger;
  readonly #refusals: RefusalLog;

  /** `listeners` is read again for each connection. */
  constructor(
    options: ServerOptions,
    listeners: ReadonlySet<ThreadListener>,
    clock: Clock,
    logger: Logger,
  ) {
    this.#options = options;
    this.#listeners = listeners;
    this.#logger = logger;
    this.#refusals = new RefusalLog(logger, clock);
  }

  /** Rejects with ListenError. */
  async listen(): Promise<Bound> {
    const { host, port } = this.#options;
    try {
      await once(
        this.#server.listen({ port, ...(host === undefined ? {} : { host }) }),
        'listening',
      );
    } catch (error) {
      throw new ListenError(host, port, error);
    }
    this.#server.on('error', (error) => this.#logger.log('error', 'listener failed', { error }));
    const bound = this.#server.address() as AddressInfo;
    return { host: bound.address, port: bound.port };
  }

  /** Releases the port. The threads close their own connections. */
  close(): void {
    if (this.#server.listening) this.#server.close();
  }

  #onSocket(socket: Socket): void {
    const address = addressOf(socket);
    const refusal = this.#handOver(socket, address);
    if (refusal !== undefined) this.#refusals.warn(address, refusal);
    // Harmless after a hand-over: the connection no longer belongs to this socket object.
    socket.destroy();
  }

  /** Returns the reason if the socket was not handed over. */
  #handOver(socket: Socket, address: string): string | undefined {
    const listeners = [...this.#listeners].filter(({ isAlive }) => isAlive);
    if (listeners.length === 0) return 'no event-loop thread runs';
    const { connectionsMax = Number.POSITIVE_INFINITY } = this.#options;
    const withCapacity = listeners.filter(({ connections }) => connections.count < connectionsMax);
    const listener = leastConnected(withCapacity);
    if (listener === undefined) return `each thread has ${connectionsMax} connections already`;
    try {
      listener.adopt(socket, address);
      return undefined;
    } catch (error) {
      return `no event-loop thread could accept it: ${messageOf(error)}`;
    }
  }
}
