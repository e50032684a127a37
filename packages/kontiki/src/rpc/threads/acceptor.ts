import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import type { Logger } from '../../common/logger.js';
import type { Clock } from '../../common/runtime.js';
import { addressOf, RefusalLog } from '../grpc/refusal-log.js';
import { ListenError } from '../listen-error.js';
import type { ServerOptions } from '../transport.js';
import type { Bound } from './thread-listener.js';

/** Gives a connection to the thread that serves it, or returns the reason for refusing it. */
type Place = (socket: Socket, address: string) => string | undefined;

/**
 * Accepts a server's connections in the calling thread and hands each to an event-loop thread
 * before any byte is read, like Netty's boss group in Ratis.
 */
export class Acceptor {
  readonly #server = createServer({ pauseOnConnect: true }, (socket) => this.#onSocket(socket));
  readonly #options: ServerOptions;
  readonly #place: Place;
  readonly #logger: Logger;
  readonly #refusals: RefusalLog;

  constructor(options: ServerOptions, place: Place, clock: Clock, logger: Logger) {
    this.#options = options;
    this.#place = place;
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
    const refusal = this.#place(socket, address);
    if (refusal === undefined) return;
    this.#refusals.warn(address, refusal);
    socket.destroy();
  }
}
