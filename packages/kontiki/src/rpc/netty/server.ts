import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { InvalidArgumentError } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import { addressOf, RefusalLog } from '../grpc/refusal-log.js';
import { ListenError } from '../listen-error.js';
import { MethodTable } from '../method-table.js';
import type { RpcServer, ServerOptions, ServiceDefinition, StreamHandler } from '../transport.js';
import { unaryListener } from '../unary.js';
import { TCP_KEEPALIVE_MS } from './client-connection.js';
import { MemoryBudget } from './memory-budget.js';
import type { Method } from './methods.js';
import { ServerConnection, type ServerConnectionOptions } from './server-connection.js';

const INBOUND_MEMORY_BYTES = 1024 ** 3;

/** The listener of Netty RPC, one for all services. */
export class NettyServer implements RpcServer {
  readonly #options: ServerOptions;
  readonly #shared: ServerConnectionOptions;
  readonly #methods = new MethodTable();
  readonly #connections = new Set<ServerConnection>();
  readonly #server: Server;
  #address: RpcServer['address'] | undefined;
  #listening: Promise<void> | undefined;
  #closing: Promise<void> | undefined;

  constructor(options: ServerOptions, { timers, clock }: Runtime, logger: Logger) {
    const { limits, inboundMemoryBytes = INBOUND_MEMORY_BYTES } = options;
    const budget = (bytes: number, what: string) =>
      new MemoryBudget<ServerConnection>(bytes, (connection) =>
        connection.refuse(`${what} exceed ${bytes} bytes, and it holds the most`),
      );
    this.#options = options;
    this.#shared = {
      limits,
      timers,
      logger,
      refusals: new RefusalLog(logger, clock),
      inbound: budget(inboundMemoryBytes, 'incomplete requests'),
      outbound: budget(2 * inboundMemoryBytes, 'unread replies'),
      handlerOf: (method) => this.#handlerOf(method),
    };
    const keepAlive = { keepAlive: true, keepAliveInitialDelay: TCP_KEEPALIVE_MS };
    this.#server = createServer({ ...keepAlive, noDelay: true }, (socket) => this.#accept(socket));
  }

  get address(): RpcServer['address'] {
    if (this.#address === undefined) throw new InvalidArgumentError('the server is not listening');
    return this.#address;
  }

  addService(service: ServiceDefinition): void {
    this.#methods.add(service);
  }

  listen(): Promise<void> {
    this.#listening ??= this.#listen();
    return this.#listening;
  }

  close(graceMs: number): Promise<void> {
    this.#closing ??= this.#close(graceMs);
    return this.#closing;
  }

  async #listen(): Promise<void> {
    const { host, port } = this.#options;
    try {
      if (this.#closing !== undefined) throw new InvalidArgumentError('the server is closed');
      await once(this.#server.listen({ port, ...(host ? { host } : {}) }), 'listening');
    } catch (error) {
      throw new ListenError(host, port, error);
    }
    this.#server.on('error', (error) => {
      this.#shared.logger.log('error', `accepting a connection failed: ${error.message}`);
    });
    const bound = this.#server.address() as AddressInfo;
    this.#address = { host: bound.address, port: bound.port };
  }

  async #close(graceMs: number): Promise<void> {
    // A failure to listen is reported to the caller of `listen`.
    await Promise.allSettled([this.#listening]);
    if (!this.#server.listening) return;
    const closed = once(this.#server.close(), 'close');
    const timer = this.#shared.timers.schedule(graceMs, () => {
      for (const connection of this.#connections) connection.destroy();
    });
    for (const connection of this.#connections) connection.finish();
    await closed;
    timer.cancel();
  }

  #accept(socket: Socket): void {
    const { connectionsMax = Number.POSITIVE_INFINITY } = this.#options;
    if (this.#connections.size >= connectionsMax) {
      this.#shared.refusals.warn(addressOf(socket), `there are ${connectionsMax} connections`);
      socket.destroy();
      return;
    }
    const connection = new ServerConnection(socket, this.#shared);
    this.#connections.add(connection);
    socket.on('close', () => this.#connections.delete(connection));
  }

  #handlerOf({ path }: Method): StreamHandler | undefined {
    const unary = this.#methods.unary(path);
    if (unary === undefined) return this.#methods.stream(path);
    return (stream) => unaryListener(stream, undefined, unary);
  }
}
