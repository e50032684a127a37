import type * as Http from 'node:http';
import { createServer, type Server, type Socket } from 'node:net';
import { requirePackage } from '../../runtime/native-module.js';

export interface ProbeRequest {
  readonly method: string;
  readonly path: string;
}

export interface ProbeAnswer {
  readonly status: number;
  readonly type: string;
  readonly body: string | Buffer;
}

export interface ProbeLimits {
  readonly connectionsMax: number;
  /** For the whole head of a request to arrive. */
  readonly requestTimeoutMs: number;
  /** From the first to the last byte, however slowly somebody reads. */
  readonly lifetimeMs: number;
}

const HEAD_MAX_BYTES = 16_384;
const FIRST_LINE = /^([A-Z]+) ([^ ?]+)\S* HTTP\/1\.[01]\r\n/;
const BAD_REQUEST: ProbeAnswer = { status: 400, type: 'text/plain', body: 'no HTTP request\n' };

/**
 * The little of HTTP that scrapers and probes need: one request without a body a connection. Node's
 * own server takes apart all requests that come in one piece, thousands of them, while heartbeats
 * wait.
 *
 * When there are enough connections, a new one takes the place of the oldest that asks for nothing,
 * or of the oldest: a probe has to get through whoever else holds connections.
 */
export class ProbeServer {
  readonly net: Server;
  readonly #answer: (request: ProbeRequest) => Promise<ProbeAnswer>;
  readonly #limits: ProbeLimits;
  readonly #open = new Set<Socket>();
  readonly #asking = new WeakSet<Socket>();

  /** `answer` never rejects. */
  constructor(answer: (request: ProbeRequest) => Promise<ProbeAnswer>, limits: ProbeLimits) {
    this.#answer = answer;
    this.#limits = limits;
    // Some end their side once they have asked.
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
      const oldest = all.find((one) => !this.#asking.has(one)) ?? all[0];
      oldest?.destroy();
    }
    this.#open.add(socket);
    const cut = () => socket.destroy();
    const waiting = setTimeout(cut, requestTimeoutMs).unref();
    const living = setTimeout(cut, lifetimeMs).unref();
    socket.on('error', cut);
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
      // Whatever follows is thrown away unread.
      socket.off('data', onData);
      clearTimeout(waiting);
      this.#asking.add(socket);
      void this.#respond(socket, head);
    };
    socket.on('data', onData);
  }

  async #respond(socket: Socket, head: string): Promise<void> {
    const [, method = '', path = ''] = FIRST_LINE.exec(head) ?? [];
    const answer = method === '' ? BAD_REQUEST : await this.#answer({ method, path });
    const { status, type, body } = answer;
    // Not imported: from Node 22 on, that also loads its HTTP client.
    const { STATUS_CODES } = requirePackage('node:http') as typeof Http;
    socket.write(
      `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nContent-Type: ${type}\r\n` +
        `Content-Length: ${Buffer.byteLength(body)}\r\nConnection: close\r\n\r\n`,
    );
    if (method !== 'HEAD') socket.write(body);
    socket.destroySoon();
  }
}
