import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, Server as TlsServer } from 'node:tls';
import { InvalidArgumentError, messageOf } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import { ListenError } from '../listen-error.js';
import type { MessagePool } from '../message-pool.js';
import { MethodTable } from '../method-table.js';
import { loadRenewedServerTls, serverContextOptions } from '../tls/contexts.js';
import { loadTls, type TlsMaterial } from '../tls/material.js';
import {
  type RpcServer,
  type ServerOptions,
  type ServiceDefinition,
  StatusCode,
  type TlsOptions,
} from '../transport.js';
import { unaryListener } from '../unary.js';
import type { Headers } from './http2/hpack.js';
import type { Http2Stream } from './http2/stream.js';
import { type Connection, ServerConnections, type ServerTraffic } from './server-connections.js';
import { ServerExchange } from './server-exchange.js';
import { serveStream } from './server-stream.js';
import { localStatus } from './status.js';
import { parseTimeout } from './timeout.js';

/**
 * The maximum number of open streams per connection. Ratis uses one per blocking call, and its
 * leaders abandon streams silently and would mistake the end of one for the end of its successor
 * (spec: wire-grpc 7.3.4). At the limit the peer is therefore sent to a new connection, and the
 * full one keeps its streams.
 */
const STREAMS_MAX = 10_000;
/** The path is kept for as long as its stream lives. */
const TARGET_LENGTH_MAX = 1_024;

/** A gRPC server on one address. */
export class GrpcServer implements RpcServer {
  readonly #options: ServerOptions;
  readonly #runtime: Runtime;
  readonly #logger: Logger;
  readonly #pool: MessagePool;
  readonly #methods = new MethodTable();
  readonly #server: Server;
  readonly #connections: ServerConnections;
  #address: { readonly host: string; readonly port: number } | undefined;
  #opening: Promise<void> | undefined;
  #closing: Promise<void> | undefined;

  /**
   * Throws TlsConfigurationError for an unusable TLS slot.
   *
   * @internal
   */
  constructor(options: ServerOptions, runtime: Runtime, logger: Logger, pool: MessagePool) {
    this.#options = options;
    this.#pool = pool;
    this.#runtime = runtime;
    this.#logger = logger;
    const material = options.tls && loadTls(options.tls, 'server');
    this.#server = makeServer(material);
    if (options.connectionsMax !== undefined) this.#server.maxConnections = options.connectionsMax;
    this.#connections = new ServerConnections(this.#server, {
      ...{ runtime, logger, options, material },
      onStream: (connection, stream, headers) => this.#onStream(connection, stream, headers),
    });
  }

  get address(): { readonly host: string; readonly port: number } {
    if (this.#address === undefined) throw new InvalidArgumentError('the server is not listening');
    return this.#address;
  }

  /** The file descriptor of the listening socket; undefined before `listen` and on Windows. */
  get descriptor(): number | undefined {
    const { fd = -1 } = (this.#server as { _handle?: { fd?: number } | null })._handle ?? {};
    return fd < 0 ? undefined : fd;
  }

  addService(service: ServiceDefinition): void {
    this.#methods.add(service);
  }

  /**
   * `shared`: other threads of this process listen on the same port, which not every system and
   * Node version supports. `socket`: a socket that is already listening, which this server takes
   * over.
   */
  async listen(where: { port?: number; shared?: boolean; socket?: Server } = {}): Promise<void> {
    const { host } = this.#options;
    const port = where.port ?? this.#options.port;
    const address = {
      ...{ port, reusePort: where.shared ?? false },
      ...(host === undefined ? {} : { host }),
    };
    this.#opening = new Promise<void>((resolve, reject) => {
      const onError = (error: Error) => reject(new ListenError(host, port, error));
      this.#server.once('error', onError);
      this.#server.listen(where.socket ?? address, () => {
        // A server listens again after each burst, and needs only one listener.
        this.#server.removeAllListeners('error').on('error', (error: Error) => {
          this.#logger.log('error', 'listener failed', { error });
        });
        const bound = this.#server.address() as AddressInfo;
        this.#address = { host: bound.address, port: bound.port };
        resolve();
      });
    });
    await this.#opening;
  }

  /** @internal */
  get socketCount(): number {
    return this.#connections.socketCount;
  }

  /** @internal */
  get traffic(): ServerTraffic {
    return this.#connections.traffic;
  }

  /** Asks the peer at `address` to connect again, or all peers. @internal */
  requestMove(address?: string): void {
    this.#connections.requestMove(address);
  }

  /** Closes the listening socket, and keeps the open connections. @internal */
  stopAccepting(): void {
    if (this.#server.listening) this.#server.close();
  }

  /** Serves a connection that was accepted elsewhere and has not been read from. */
  adopt(socket: Socket): void {
    // A socket from another thread is not reading yet.
    socket.read(0);
    this.#server.emit('connection', socket);
  }

  /**
   * Sets the certificates for new connections, and closes open connections whose certificates are
   * now revoked. Throws InvalidArgumentError without TLS, and TlsConfigurationError for unusable
   * certificates.
   */
  updateTls(tls: TlsOptions): void {
    const material = loadRenewedServerTls(tls, this.#options.tls);
    if (this.#server instanceof TlsServer) {
      this.#server.setSecureContext(serverContextOptions(material));
    }
    this.#connections.renew(material);
  }

  close(graceMs: number): Promise<void> {
    if (this.#closing !== undefined) {
      this.#connections.destroyAfter(graceMs);
      return this.#closing;
    }
    this.#closing = new Promise((resolve) => {
      const onClosed = () => this.#connections.whenEmpty(resolve);
      const stop = () => (this.#server.listening ? this.#server.close(onClosed) : onClosed());
      if (this.#server.listening || this.#opening === undefined) stop();
      else this.#opening.then(stop, stop);
      this.#connections.closeAll();
      this.#connections.destroyAfter(graceMs);
    });
    return this.#closing;
  }

  /** Destroys all connections synchronously. */
  abort(): void {
    this.#connections.destroyAll();
  }

  #onStream(connection: Connection, http2: Http2Stream, headers: Headers): void {
    if (connection.http2.streamCount >= STREAMS_MAX) connection.http2.close();
    const refusal = httpRefusal(headers);
    if (refusal !== undefined) {
      http2.end({ ':status': String(refusal) });
      return;
    }
    const path = String(headers[':path']);
    let timeoutMs: number | undefined;
    let malformed: string | undefined;
    try {
      timeoutMs = readTimeout(headers);
    } catch (error) {
      malformed = messageOf(error);
    }
    const { identity, memory, output, bulk } = connection;
    const exchange = new ServerExchange(http2, {
      limits: this.#options.limits,
      runtime: this.#runtime,
      logger: this.#logger,
      path,
      isEncodingUnsupported: (headers['grpc-encoding'] ?? 'identity') !== 'identity',
      peer: identity,
      memory,
      output,
      bulk,
      pool: this.#pool,
      isLending: this.#options.lendingPaths?.includes(path) === true,
      timeoutMs,
    });
    if (malformed !== undefined) exchange.end(localStatus(StatusCode.INTERNAL, malformed));
    else this.#dispatch(exchange, path);
  }

  #dispatch(exchange: ServerExchange, path: string): void {
    const streamHandler = this.#methods.stream(path);
    const unaryHandler = this.#methods.unary(path);
    if (streamHandler !== undefined) serveStream(exchange, streamHandler);
    else if (unaryHandler !== undefined) {
      const { timeoutMs } = exchange.context;
      serveStream(exchange, (stream) => unaryListener(stream, timeoutMs, unaryHandler));
    } else exchange.end(localStatus(StatusCode.UNIMPLEMENTED, `method not found: ${path}`));
  }
}

function makeServer(material: TlsMaterial | undefined): Server {
  if (material === undefined) return createServer();
  return createTlsServer({
    ...serverContextOptions(material),
    ALPNProtocols: ['h2'],
    handshakeTimeout: 20_000,
    requestCert: material.options.mutual,
    rejectUnauthorized: material.options.mutual,
  });
}

/** The HTTP status for requests that are not gRPC. */
function httpRefusal(headers: Headers): number | undefined {
  if (`${headers[':authority']}${headers[':path']}`.length > TARGET_LENGTH_MAX) return 431;
  if (headers[':method'] !== 'POST') return 405;
  return headers['content-type']?.startsWith('application/grpc') === true ? undefined : 415;
}

function readTimeout(headers: Headers): number | undefined {
  const text = headers['grpc-timeout'];
  return text === undefined ? undefined : parseTimeout(text);
}
