import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Server as HttpsServer } from 'node:https';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { SecureContextOptions } from 'node:tls';
import type { Runtime } from 'kontiki';
import { loadHttpsIdentity } from 'kontiki/internal';
import { messageOf, StoreError } from '../../model/errors.js';
import { S3Error } from '../errors.js';
import type { S3Settings } from '../settings.js';
import type { SharedCount } from '../tally.js';
import { XML_DECLARATION } from '../xml/write.js';
import { Acceptor, type AcceptorOptions } from './acceptor.js';
import { httpDate } from './encoding.js';
import { Exchange, type ExchangeContext } from './exchange.js';
import { errorReply } from './reply.js';

/** The certificate chain and the private key in PEM, and any other option of Node's TLS. */
export interface S3Tls extends SecureContextOptions {
  readonly cert: string | Buffer;
  readonly key: string | Buffer;
}

export interface HttpServerOptions extends AcceptorOptions {
  readonly tls: S3Tls | undefined;
  readonly settings: S3Settings;
  readonly runtime: Runtime;
  readonly connections: Pick<SharedCount, 'tryAcquire' | 'release'>;
  /** Serves a request. It never rejects. */
  serve(exchange: Exchange): Promise<void>;
}

/** Node parses pipelined requests without a limit while none of them is answered. */
const MAX_PIPELINED_REQUESTS = 64;

/** The requests of a connection that are not answered yet. */
interface Queue {
  length: number;
  last: Exchange;
  responded: Promise<void>;
  respondedBeforeLast?: Promise<void> | undefined;
  /** The parser has refused what followed. */
  isBroken?: boolean;
}

/** What is kept for a connection from its first request on. */
interface Connection {
  /** Undefined while all its requests are answered. */
  queue: Queue | undefined;
}

/** Listens for HTTP or HTTPS, with limits that fit long transfers. */
export class HttpServer {
  readonly #server: Server | HttpsServer;
  readonly #acceptor: Acceptor;
  readonly #options: HttpServerOptions;
  readonly #context: ExchangeContext;
  readonly #sockets = new Set<Socket>();
  readonly #connections = new WeakMap<Duplex, Connection>();
  readonly #idPrefix: string;
  #lastId = 0;
  #inFlight = 0;
  #toShed = 0;
  #onIdle: (() => void) | undefined;
  #closed: Promise<void> | undefined;

  static async listen(options: HttpServerOptions): Promise<HttpServer> {
    const { tls, settings, logger } = options;
    const limits = {
      requestTimeout: 0,
      headersTimeout: settings.headersTimeoutMs,
      keepAliveTimeout: settings.keepAliveTimeoutMs,
      connectionsCheckingInterval: Math.ceil(settings.headersTimeoutMs / 2),
      handshakeTimeout: settings.headersTimeoutMs,
      maxHeaderSize: settings.maxHeaderBytes,
      requireHostHeader: false,
    };
    let server: Server | HttpsServer;
    if (tls === undefined) {
      server = createServer(limits);
    } else {
      const https = await import('node:https');
      server = withCertificate(() => {
        const { pem, problem } = loadHttpsIdentity(tls);
        // The other roles of the node must start, and a renewal can still help.
        if (problem) logger.log('error', `S3 clients will refuse this node: ${problem.message}`);
        return https.createServer({ ...tls, ...pem, ...limits });
      });
    }
    const listener = new HttpServer(server, options);
    await listener.#acceptor.listen();
    // Node enforces `headersTimeout` from this event on. The connections come from `adopt`.
    server.emit('listening');
    return listener;
  }

  private constructor(server: Server | HttpsServer, options: HttpServerOptions) {
    const { settings, runtime } = options;
    this.#server = server;
    this.#options = options;
    this.#acceptor = new Acceptor(options, (socket) => this.adopt(socket));
    this.#context = {
      settings,
      clock: runtime.clock,
      timers: runtime.timers,
      endsConnection: (message) => this.#closed !== undefined || this.#sheds(message),
    };
    this.#idPrefix = Buffer.from(runtime.random.bytes(4)).toString('hex').toUpperCase();
    // Node would drop the headers beyond its count silently. Their size is limited instead.
    server.maxHeadersCount = 0;
    server.on('request', (message, response) => this.#serve(message, response, false));
    server.on('checkExpectation', (message, response) => this.#serve(message, response, false));
    server.on('checkContinue', (message, response) => this.#serve(message, response, true));
    server.on('clientError', (error, socket) => this.#refuse(error, socket));
  }

  get port(): number {
    return this.#acceptor.port;
  }

  get connections(): number {
    return this.#sockets.size;
  }

  /** That of the listening socket. */
  descriptor(): number | undefined {
    return this.#acceptor.descriptor;
  }

  /** Serves a connection of which nothing has been read. */
  adopt(socket: Socket): void {
    const { connections } = this.#options;
    if (socket.destroyed || this.#closed !== undefined || !connections.tryAcquire()) {
      socket.destroy();
      return;
    }
    this.#sockets.add(socket);
    socket.once('close', () => {
      this.#sockets.delete(socket);
      connections.release();
    });
    // A client may close its half and still wait for the response. TLS has no such half here.
    socket.allowHalfOpen = this.#options.tls === undefined;
    socket.setNoDelay(true);
    this.#server.emit('connection', socket);
    if (this.#options.tls === undefined) socket.resume();
  }

  /** Ends so many connections with their next responses, so that their clients connect anew. */
  shed(count: number): void {
    this.#toShed = count;
  }

  setAccepting(isAccepting: boolean): Promise<void> {
    return this.#acceptor.setAccepting(isAccepting);
  }

  /** The open connections stay. */
  stopListening(): void {
    this.#acceptor.close();
  }

  abort(): void {
    this.#acceptor.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  updateTls(tls: S3Tls): void {
    const server = this.#server;
    if (!('setSecureContext' in server)) {
      throw new StoreError(
        'InvalidConfiguration',
        'the S3 gateway was started without TLS. Restart it with a certificate',
      );
    }
    withCertificate(() => {
      const { pem, problem } = loadHttpsIdentity(tls);
      if (problem !== undefined) throw problem;
      server.setSecureContext({ ...tls, ...pem });
    });
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    const { runtime, settings } = this.#options;
    this.#acceptor.close();
    this.#server.close();
    if (this.#inFlight > 0) {
      await new Promise<void>((resolve) => {
        const timer = runtime.timers.schedule(settings.closeGraceMs, resolve);
        this.#onIdle = () => {
          timer.cancel();
          resolve();
        };
      });
    }
    const closed = [...this.#sockets].map(
      (socket) => new Promise((resolve) => socket.once('close', resolve)),
    );
    this.abort();
    await Promise.all(closed);
  }

  /** A connection stays if more of its client's bytes are on their way, which would be lost. */
  #sheds({ complete, socket }: IncomingMessage): boolean {
    if (this.#toShed <= 0 || !complete) return false;
    if (this.#connections.get(socket)?.queue?.length !== 1) return false;
    this.#toShed--;
    return true;
  }

  #nextId(): string {
    return this.#idPrefix + (++this.#lastId).toString(16).toUpperCase().padStart(8, '0');
  }

  /** Pipelined requests are served in order: each sees the one before, and waits without a slot. */
  #serve(message: IncomingMessage, response: ServerResponse, expectsContinue: boolean): void {
    const { socket } = message;
    const connection = this.#connections.get(socket) ?? this.#addConnection(socket);
    const before = connection.queue;
    if (before?.length === MAX_PIPELINED_REQUESTS) {
      socket.destroy();
      return;
    }
    const id = this.#nextId();
    const exchange = new Exchange(id, message, response, expectsContinue, this.#context);
    this.#inFlight++;
    const served =
      before === undefined
        ? this.#options.serve(exchange)
        : before.responded.then(() =>
            exchange.isGone ? undefined : this.#options.serve(exchange),
          );
    const responded = served.then(() => {
      if (--queue.length === 0) connection.queue = undefined;
      if (--this.#inFlight === 0) this.#onIdle?.();
    });
    const queue: Queue = before ?? { length: 0, last: exchange, responded };
    queue.length++;
    queue.last = exchange;
    queue.respondedBeforeLast = before?.responded;
    queue.responded = responded;
    connection.queue = queue;
  }

  #addConnection(socket: Socket): Connection {
    const connection = { queue: undefined };
    this.#connections.set(socket, connection);
    // A request listens for the end of the connection until its response is flushed.
    socket.setMaxListeners(0);
    return connection;
  }

  /**
   * Handles what Node's HTTP parser has refused. The complete requests before it are executed,
   * so they get their responses first: bytes beyond a Content-Length belong to the next request.
   */
  #refuse(cause: NodeJS.ErrnoException, socket: Duplex): void {
    const error = parserError(cause.code ?? '');
    const queue = this.#connections.get(socket)?.queue;
    if (error === undefined || queue === undefined) {
      this.#closeWith(error, socket, undefined);
      return;
    }
    // The parser repeats its error for all further bytes.
    if (queue.isBroken) return;
    queue.isBroken = true;
    const { last, responded, respondedBeforeLast } = queue;
    if (last.message.complete) {
      last.closeAfterwards();
      void responded.then(() => socket.end(() => socket.destroy()));
    } else if (respondedBeforeLast === undefined) {
      this.#closeWith(error, socket, last);
    } else {
      void respondedBeforeLast.then(() => this.#closeWith(error, socket, last));
    }
  }

  #closeWith(error: S3Error | undefined, socket: Duplex, exchange: Exchange | undefined): void {
    if (error !== undefined && socket.writable && !exchange?.status) {
      const id = exchange?.id ?? this.#nextId();
      const body = XML_DECLARATION + errorReply(error, '/', id).xml;
      const head = [
        'HTTP/1.1 400 Bad Request',
        `Date: ${httpDate(this.#options.runtime.clock.wallTimeMs())}`,
        `x-amz-request-id: ${id}`,
        'Content-Type: application/xml',
        `Content-Length: ${Buffer.byteLength(body)}`,
        'Connection: close',
      ];
      socket.write(`${head.join('\r\n')}\r\n\r\n${body}`);
    }
    socket.destroy();
  }
}

/** Undefined for a failure of the connection itself. */
function parserError(code: string): S3Error | undefined {
  switch (code) {
    case 'ERR_HTTP_REQUEST_TIMEOUT':
      return new S3Error('RequestTimeout', 'The headers of the request took too long.');
    case 'HPE_HEADER_OVERFLOW':
      return new S3Error('RequestHeaderSectionTooLarge', 'The headers are too large.');
    case 'HPE_INVALID_EOF_STATE':
      return new S3Error('IncompleteBody', 'The request ended before its announced length.');
    default:
      if (!code.startsWith('HPE_')) return undefined;
      return new S3Error('BadRequest', `The request is not valid HTTP (${code}).`);
  }
}

function withCertificate<Result>(use: () => Result): Result {
  try {
    return use();
  } catch (cause) {
    throw new StoreError(
      'InvalidConfiguration',
      `the S3 gateway cannot use this certificate and key: ${messageOf(cause)}`,
      { cause },
    );
  }
}
