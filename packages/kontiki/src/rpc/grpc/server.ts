import type {
  Http2SecureServer,
  Http2Server,
  IncomingHttpHeaders,
  ServerHttp2Session,
  ServerHttp2Stream,
} from 'node:http2';
import type { AddressInfo, Server, Socket } from 'node:net';
import { InvalidArgumentError, messageOf } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import { ListenError } from '../listen-error.js';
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
import { constants, nodeHttp2 } from './http2.js';
import { http2SessionOptions, NO_DATE, windowBytes } from './http2-options.js';
import { releaseOutsideReads, resetOutsideReads } from './outside-reads.js';
import { ServerConnections } from './server-connections.js';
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
const KEPT_HEADERS_MAX = 1_024;

type AnyServer = Http2Server | Http2SecureServer;

/** A gRPC server on one address. */
export class GrpcServer implements RpcServer {
  readonly #options: ServerOptions;
  readonly #runtime: Runtime;
  readonly #logger: Logger;
  readonly #methods = new MethodTable();
  readonly #server: AnyServer;
  readonly #connections: ServerConnections;
  #address: { readonly host: string; readonly port: number } | undefined;
  #opening: Promise<void> | undefined;
  #closing: Promise<void> | undefined;

  /**
   * Throws TlsConfigurationError for an unusable TLS slot.
   *
   * @internal
   */
  constructor(options: ServerOptions, runtime: Runtime, logger: Logger) {
    this.#options = options;
    this.#runtime = runtime;
    this.#logger = logger;
    const material = options.tls && loadTls(options.tls, 'server');
    this.#server = makeServer(options, material);
    if (options.connectionsMax !== undefined) this.#server.maxConnections = options.connectionsMax;
    this.#connections = new ServerConnections(this.#server, runtime, logger, options, material);
    this.#server.on('session', (session) => this.#onSession(session));
    this.#server.on('stream', (stream, headers) => this.#onStream(stream, headers));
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
        this.#server.off('error', onError);
        this.#server.on('error', (error: Error) => {
          this.#logger.log('error', 'listener failed', { error });
        });
        const bound = this.#server.address() as AddressInfo;
        this.#address = { host: bound.address, port: bound.port };
        resolve();
      });
    });
    await this.#opening;
  }

  /** Serves a connection that was accepted elsewhere and has not been read from. */
  adopt(socket: Socket): void {
    // A socket from another thread is not reading yet, and HTTP/2 would not start it.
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
    if ('setSecureContext' in this.#server) {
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

  #onSession(session: ServerHttp2Session): void {
    session.setLocalWindowSize(windowBytes(this.#options.limits));
    this.#connections.add(session);
  }

  #onStream(http2: ServerHttp2Stream, headers: IncomingHttpHeaders): void {
    http2.on('error', () => undefined); // 'close' follows, with a more specific code
    if (http2.destroyed || http2.closed || http2.session === undefined) return;
    const connection = this.#connections.of(http2.session);
    connection.streams++;
    http2.once('close', () => connection.streams--);
    const { session } = http2;
    if (connection.streams === STREAMS_MAX) this.#runtime.timers.defer(() => session.close());
    if (connection.streams > STREAMS_MAX) {
      const refuse = () => http2.close(constants.NGHTTP2_REFUSED_STREAM);
      resetOutsideReads(http2, this.#runtime.timers, refuse);
      return;
    }
    const refusal = httpRefusal(headers);
    if (refusal !== undefined) {
      http2.respond({ ':status': refusal }, { endStream: true, ...NO_DATE });
      releaseOutsideReads(http2, this.#runtime.timers);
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
    const { identity, memory, output } = connection;
    const exchange = new ServerExchange(http2, {
      limits: this.#options.limits,
      runtime: this.#runtime,
      logger: this.#logger,
      path,
      isEncodingUnsupported: (headers['grpc-encoding'] ?? 'identity') !== 'identity',
      peer: identity,
      memory,
      output,
      timeoutMs,
    });
    if (malformed !== undefined) exchange.end(localStatus(StatusCode.INTERNAL, malformed));
    else if (this.#closing === undefined) this.#dispatch(exchange, path);
    // The stream arrived before GOAWAY was sent, which may report it to the peer as unprocessed.
    else exchange.end(localStatus(StatusCode.UNAVAILABLE, 'the server is closing'));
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

function makeServer(options: ServerOptions, material: TlsMaterial | undefined): AnyServer {
  const http2Options = http2SessionOptions(options.limits, true);
  if (material === undefined) return nodeHttp2().createServer(http2Options);
  return nodeHttp2().createSecureServer({
    ...http2Options,
    ...serverContextOptions(material),
    ALPNProtocols: ['h2'],
    allowHTTP1: false,
    handshakeTimeout: 20_000,
    requestCert: material.options.mutual,
    rejectUnauthorized: material.options.mutual,
  });
}

/** The HTTP status for requests that are not gRPC. */
function httpRefusal(headers: IncomingHttpHeaders): number | undefined {
  // Node keeps these two for as long as the stream lives.
  const keptLength = `${headers[':authority']}${headers[':scheme']}`.length;
  if (keptLength > KEPT_HEADERS_MAX) return 431;
  if (headers[':method'] !== 'POST') return 405;
  return headers['content-type']?.startsWith('application/grpc') === true ? undefined : 415;
}

function readTimeout(headers: IncomingHttpHeaders): number | undefined {
  const text = headers['grpc-timeout'];
  return text === undefined ? undefined : parseTimeout(String(text));
}
