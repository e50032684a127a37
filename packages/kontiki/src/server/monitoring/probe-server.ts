import type * as Http from 'node:http';
import { createServer, type Server, type Socket } from 'node:net';
import { requirePackage } from '../../runtime/native-module.js';

export interface ProbeRequest {
  readonly method: string;
  readonly path: string;
}

export interface ProbeResponse {
  readonly status: number;
  readonly type: string;
  readonly body: string | Buffer;
}

export interface ProbeLimits {
  readonly connectionsMax: number;
  /** Time allowed for the request headers to arrive. */
  readonly requestTimeoutMs: number;
  /** Maximum duration of a connection, however slowly the client reads. */
  readonly lifetimeMs: number;
}

const HEAD_MAX_BYTES = 16_384;
const FIRST_LINE = /^([A-Z]+) ([^ ?]+)\S* HTTP\/1\.[01]\r\n/;
const BAD_REQUEST: ProbeResponse = { status: 400, type: 'text/plain', body: 'no HTTP request\n' };

/**
 * A minimal HTTP server for scrapers and probes: one bodiless request per connection. Node's own
 * server parses all pipelined requests in a chunk, possibly thousands, which delays heartbeats.
 *
 * At the connection limit, a new connection evicts the oldest idle one, or else the oldest, so that
 * a probe always gets through.
 */
export class ProbeServer {
  readonly net: Server;
  readonly #handler: (request: ProbeRequest) => Promise<ProbeResponse>;
  readonly #limits: ProbeLimits;
  readonly #open = new Set<Socket>();
  readonly #active = new WeakSet<Socket>();

  /** `handler` must never reject. */
  constructor(handler: (request: ProbeRequest) => Promise<ProbeResponse>, limits: ProbeLimits) {
    this.#handler = handler;
    this.#limits = limits;
    // Some clients half-close after sending the request.
    this.net = createServer({ allowHalfOpen: true }, (socket) => this.#onConnection(socket));
  }

  /** Stops listening, and ends all connections. */
  close(): Promise<void> {
    return new Promise((resolve) => {
      this.net.close(() => resolve());
      for (const socket of this.#open) socket.destroy();
    });
  }

  #onConnection(socket: Socket): void {
    const { connectionsMax, requestTimeoutMs, lifetimeMs } = this.#limits;
    if (this.#open.size >= connectionsMax) {
      const all = [...this.#open];
      const oldest = all.find((one) => !this.#active.has(one)) ?? all[0];
      oldest?.destroy();
    }
    this.#open.add(socket);
    const destroy = () => socket.destroy();
    const waiting = setTimeout(destroy, requestTimeoutMs).unref();
    const living = setTimeout(destroy, lifetimeMs).unref();
    socket.on('error', destroy);
    socket.once('close', () => {
      clearTimeout(waiting);
      clearTimeout(living);
      this.#open.delete(socket);
    });
    let head = '';
    const onData = (data: Buffer) => {
      head += data.toString('latin1');
      const end = head.indexOf('\r\n\r\n');
      if (end < 0 && head.length <= HEAD_MAX_BYTES) return;
      // Discard any further input.
      socket.off('data', onData);
      clearTimeout(waiting);
      this.#active.add(socket);
      void this.#respond(socket, head);
    };
    socket.on('data', onData);
  }

  async #respond(socket: Socket, head: string): Promise<void> {
    const [, method = '', path = ''] = FIRST_LINE.exec(head) ?? [];
    const response = method === '' ? BAD_REQUEST : await this.#handler({ method, path });
    const { status, type, body } = response;
    // Loaded lazily: from Node 22 on, importing it also loads the HTTP client.
    const { STATUS_CODES } = requirePackage('node:http') as typeof Http;
    socket.write(
      `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nContent-Type: ${type}\r\n` +
        `Content-Length: ${Buffer.byteLength(body)}\r\nConnection: close\r\n\r\n`,
    );
    if (method !== 'HEAD') socket.write(body);
    socket.destroySoon();
  }
}
