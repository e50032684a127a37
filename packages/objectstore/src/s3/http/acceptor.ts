import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import type { Logger } from 'kontiki';
import { copySocketHandle, type SocketHandle } from 'kontiki/internal';
import { formatAddress } from '../../model/address.js';
import { messageOf, notYetUsable } from '../../model/errors.js';

const BACKLOG = 4096;

/**
 * Where a gateway gets its connections: from a port that it binds, from a socket that another
 * thread has bound, or only from `adopt`.
 */
export type ConnectionSource = 'port' | { readonly descriptor: number } | 'adopted';

export interface AcceptorOptions {
  readonly host: string;
  readonly port: number;
  /** Default: `port`. */
  readonly source?: ConnectionSource | undefined;
  /** Is offered each connection before a byte is read. True if another thread has taken it. */
  readonly handOver?: ((socket: Socket) => boolean) | undefined;
  readonly logger: Logger;
}

/** The listening socket of a gateway. */
export class Acceptor {
  readonly #options: AcceptorOptions;
  readonly #onSocket: (socket: Socket) => void;
  #port: number;
  #server: Server | undefined;
  /** Keeps the port bound while this thread accepts nothing. */
  #parked: SocketHandle | undefined;
  #isClosed = false;

  constructor(options: AcceptorOptions, onSocket: (socket: Socket) => void) {
    this.#options = options;
    this.#onSocket = onSocket;
    this.#port = options.port;
  }

  get port(): number {
    return this.#port;
  }

  /** Node has no public way to the descriptor of a server. */
  get descriptor(): number | undefined {
    const own = (this.#server as { _handle?: SocketHandle } | undefined)?._handle;
    return (own ?? this.#parked)?.fd;
  }

  async listen(): Promise<void> {
    const { host, port, source = 'port' } = this.#options;
    if (source === 'adopted') return;
    try {
      const copy =
        source === 'port' ? undefined : await copySocketHandle(source.descriptor, port, BACKLOG);
      await this.#accept(copy);
    } catch (cause) {
      throw notYetUsable(
        `the S3 gateway cannot listen on ${formatAddress({ host, port })} (${messageOf(cause)}). ` +
          'Stop the program that uses the port, or choose another address',
        cause,
      );
    }
  }

  /**
   * Leaves the connections to the threads that share the socket, or takes part again. Node cannot
   * pause a server, so the server is exchanged for a copy of its descriptor. Calls must not
   * overlap.
   */
  async setAccepting(isAccepting: boolean): Promise<void> {
    const { descriptor } = this;
    const parked = this.#parked;
    if (isAccepting && parked !== undefined) {
      this.#parked = undefined;
      await this.#accept(parked);
    } else if (!isAccepting && parked === undefined && descriptor !== undefined) {
      this.#parked = await copySocketHandle(descriptor, this.#port, BACKLOG);
      if (this.#isClosed) this.close();
      this.#server?.close();
      this.#server = undefined;
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#server?.close();
    this.#parked?.close();
    this.#server = undefined;
    this.#parked = undefined;
  }

  async #accept(handle: SocketHandle | undefined): Promise<void> {
    const { host, port, handOver, logger } = this.#options;
    const pauseOnConnect = handOver !== undefined;
    const server = createServer({ pauseOnConnect }, (socket) => {
      if (handOver?.(socket) !== true) this.#onSocket(socket);
    });
    if (handle === undefined) server.listen({ host, port, backlog: BACKLOG });
    else server.listen({ _handle: handle }, BACKLOG);
    this.#server = server;
    await once(server, 'listening');
    server.on('error', (error) => logger.log('warn', 'S3 connection not accepted', { error }));
    if (this.#isClosed) this.close();
    else this.#port = (server.address() as AddressInfo).port;
  }
}
