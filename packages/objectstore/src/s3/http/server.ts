import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Server as HttpsServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { SecureContextOptions } from 'node:tls';
import type { Logger, Runtime } from 'kontiki';
import { loadHttpsIdentity } from 'kontiki/internal';
import { formatAddress } from '../../model/address.js';
import { messageOf, notYetUsable, StoreError } from '../../model/errors.js';
import { S3Error } from '../errors.js';
import type { S3Settings } from '../settings.js';
import { XML_DECLARATION } from '../xml/write.js';
import { httpDate } from './encoding.js';
import { Exchange, type ExchangeContext } from './exchange.js';
import { errorReply } from './reply.js';

/** The certificate chain and the private key in PEM, and any other option of Node's TLS. */
export interface S3Tls extends SecureContextOptions {
  readonly cert: string | Buffer;
  readonly key: string | Buffer;
}

export interface HttpServerOptions {
  readonly host: string;
  readonly port: number;
  readonly tls: S3Tls | undefined;
  readonly settings: S3Settings;
  readonly runtime: Runtime;
  readonly logger: Logger;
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

/** Listens for HTTP or HTTPS, with limits that fit long transfers. */
export class HttpServer {
  readonly #server: Server | HttpsServer;
  readonly #options: HttpServerOptions;
  readonly #context: ExchangeContext;
  readonly #sockets = new Set<Socket>();
  readonly #queues = new WeakMap<Duplex, Queue>();
  readonly #idPrefix: string;
  #lastId = 0;
  #inFlight = 0;
  #onIdle: (() => void) | undefined;
  #closed: Promise<void> | undefined;

  static async listen(options: HttpServerOptions): Promise<HttpServer> {
    const { host, port, tls, settings, logger } = options;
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
    try {
      await once(server.listen({ host, port, backlog: 4096 }), 'listening');
    } catch (cause) {
      throw notYetUsable(
        `the S3 gateway cannot listen on ${formatAddress({ host, port })} (${messageOf(cause)}). ` +
          'Stop the program that uses the port, or choose another address',
        cause,
      );
    }
    server.on('error', (error) => logger.log('warn', 'S3 connection not accepted', { error }));
    return listener;
  }

  private constructor(server: Server | HttpsServer, options: HttpServerOptions) {
    const { settings, runtime } = options;
    this.#server = server;
    this.#options = options;
    const isClosing = (): boolean => this.#closed !== undefined;
    this.#context = { settings, clock: runtime.clock, timers: runtime.timers, isClosing };
    this.#idPrefix = Buffer.from(runtime.random.bytes(4)).toString('hex').toUpperCase();
    server.maxConnections = settings.maxConnections;
    // Node would drop the headers beyond its count silently. Their size is limited instead.
    server.maxHeadersCount = 0;
    server.on('connection', (socket: Socket) => {
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
    });
    server.on('request', (message, response) => this.#serve(message, response, false));
    server.on('checkExpectation', (message, response) => this.#serve(message, response, false));
    server.on('checkContinue', (message, response) => this.#serve(message, response, true));
    server.on('clientError', (error, socket) => this.#refuse(error, socket));
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  get connections(): number {
    return this.#sockets.size;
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
    const stopped = new Promise((resolve) => this.#server.close(resolve));
    if (this.#inFlight > 0) {
      await new Promise<void>((resolve) => {
        const timer = runtime.timers.schedule(settings.closeGraceMs, resolve);
        this.#onIdle = () => {
          timer.cancel();
          resolve();
        };
      });
    }
    for (const socket of this.#sockets) socket.destroy();
    await stopped;
  }

  #nextId(): string {
    return this.#idPrefix + (++this.#lastId).toString(16).toUpperCase().padStart(8, '0');
  }

  /** Pipelined requests are served in order: each sees the one before, and waits without a slot. */
  #serve(message: IncomingMessage, response: ServerResponse, expectsContinue: boolean): void {
    const { socket } = message;
    const before = this.#queues.get(socket);
    if (before?.length === MAX_PIPELINED_REQUESTS) {
      socket.destroy();
      return;
    }
    const id = this.#nextId();
    const exchange = new Exchange(id, message, response, expectsContinue, this.#context);
    // A request listens for the end of the connection until its response is flushed.
    socket.setMaxListeners(0);
    this.#inFlight++;
    const served =
      before === undefined
        ? this.#options.serve(exchange)
        : before.responded.then(() =>
            exchange.isGone ? undefined : this.#options.serve(exchange),
          );
    const responded = served.then(() => {
      if (--queue.length === 0) this.#queues.delete(socket);
      if (--this.#inFlight === 0) this.#onIdle?.();
    });
    const queue: Queue = before ?? { length: 0, last: exchange, responded };
    queue.length++;
    queue.last = exchange;
    queue.respondedBeforeLast = before?.responded;
    queue.responded = responded;
    this.#queues.set(socket, queue);
  }

  /**
   * Handles what Node's HTTP parser has refused. The complete requests before it are executed,
   * so they get their responses first: bytes beyond a Content-Length belong to the next request.
   */
  #refuse(cause: NodeJS.ErrnoException, socket: Duplex): void {
    const error = parserError(cause.code ?? '');
    const queue = this.#queues.get(socket);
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
