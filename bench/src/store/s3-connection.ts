/** A lean S3 client, so that the load generator leaves the cores to the servers. */
import { createHash, createHmac } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import { Readable } from 'node:stream';
import { connect as connectTls } from 'node:tls';
import { ReplyParser } from './reply-parser.js';

export const REGION = 'us-east-1';
const TIMEOUT_MS = 60_000;
const UNSIGNED = 'UNSIGNED-PAYLOAD';
const SIGNED_HEADERS = 'host;x-amz-content-sha256;x-amz-date';
const ENCRYPTION = 'x-amz-server-side-encryption';
/** Each read is handled before the next, so all connections share it. */
const READ_BUFFER = Buffer.allocUnsafe(1 << 20);

/** A gateway on loopback, with an access key. */
export interface S3Endpoint {
  readonly port: number;
  readonly id: string;
  readonly secret: string;
  /** The PEM text of the CA, if the gateway serves HTTPS. */
  readonly ca?: string | undefined;
}

export interface S3Request {
  readonly method: string;
  /** Only characters that need no encoding. */
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly range?: readonly [start: number, end: number];
  readonly body?: Uint8Array;
  /** In place of `body`, for one that is too large for a buffer. */
  readonly stream?: { readonly length: number; readonly chunks: Iterable<Uint8Array> };
  /** Asks for SSE-S3. */
  readonly isEncrypted?: boolean;
  /** Gets the pieces of a successful reply's body, in place of `text`. They are not copies. */
  readonly onData?: (chunk: Buffer) => void;
}

export interface S3Reply {
  readonly head: string;
  readonly text: string;
}

const hmac = (key: Buffer | string, text: string) => createHmac('sha256', key).update(text);
const encode = (text: string): string =>
  encodeURIComponent(text).replace(
    /[!'()*]/g,
    (c) => `%${c.charCodeAt(0).toString(16).toUpperCase()}`,
  );

/** One HTTP/1.1 connection, for one request at a time, with Signature Version 4. */
export class S3Connection implements Disposable {
  readonly #endpoint: S3Endpoint;
  #socket: Socket | undefined;
  #pending: { take(bytes: Buffer): void; reject(error: unknown): void } | undefined;
  #signing = { scope: '', key: Buffer.alloc(0) as Buffer };

  constructor(endpoint: S3Endpoint) {
    this.#endpoint = endpoint;
  }

  /** Rejects unless the status is 2xx. */
  send(request: S3Request): Promise<S3Reply> {
    this.#socket ??= this.#open();
    const socket = this.#socket;
    return new Promise((resolve, reject) => {
      const kept: string[] = [];
      const parser = new ReplyParser((chunk) => {
        if (request.onData && parser.status < 300) request.onData(chunk);
        else kept.push(chunk.toString('latin1'));
      });
      const take = (bytes: Buffer): void => {
        if (!parser.take(bytes)) return;
        this.#pending = undefined;
        const { head, status } = parser;
        const text = kept.join('');
        if (/\r\nconnection: close/i.test(head)) this[Symbol.dispose]();
        if (status < 300) resolve({ head, text });
        else reject(new Error(`${request.method} ${request.path}: ${status} ${text}`));
      };
      this.#pending = { take, reject };
      socket.cork();
      socket.write(this.headOf(request), 'latin1');
      if (request.body !== undefined) socket.write(request.body);
      socket.uncork();
      if (request.stream) Readable.from(request.stream.chunks).pipe(socket, { end: false });
    });
  }

  [Symbol.dispose](): void {
    this.#socket?.destroy();
    this.#socket = undefined;
  }

  #open(): Socket {
    const fail = (error: unknown): void => {
      if (this.#socket !== socket) return;
      this[Symbol.dispose]();
      this.#pending?.reject(error);
    };
    const callback = (length: number): boolean => {
      try {
        this.#pending?.take(READ_BUFFER.subarray(0, length));
      } catch (error) {
        fail(error);
      }
      return true;
    };
    const onread = { buffer: READ_BUFFER, callback };
    const { port, ca } = this.#endpoint;
    const options = { host: '127.0.0.1', port, noDelay: true, onread };
    const socket: Socket = ca === undefined ? connect(options) : connectTls({ ...options, ca });
    socket.setTimeout(TIMEOUT_MS, () => fail(new Error(`no reply within ${TIMEOUT_MS} ms`)));
    return socket.on('error', fail).on('close', () => fail(new Error('the connection closed')));
  }

  /** The signed request line and headers. */
  headOf({ method, path, query = {}, range, body, stream, isEncrypted }: S3Request): string {
    const { port, id, secret } = this.#endpoint;
    const time = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
    const scope = `${time.slice(0, 8)}/${REGION}/s3/aws4_request`;
    if (this.#signing.scope !== scope) {
      let key: Buffer = Buffer.from(`AWS4${secret}`);
      for (const part of scope.split('/')) key = hmac(key, part).digest();
      this.#signing = { scope, key };
    }
    const names = Object.keys(query).sort();
    const search = names.map((name) => `${name}=${encode(query[name] ?? '')}`).join('&');
    const host = `127.0.0.1:${port}`;
    const headers =
      `host:${host}\nx-amz-content-sha256:${UNSIGNED}\nx-amz-date:${time}\n` +
      (isEncrypted ? `${ENCRYPTION}:AES256\n` : '');
    const signed = isEncrypted ? `${SIGNED_HEADERS};${ENCRYPTION}` : SIGNED_HEADERS;
    const canonical = `${method}\n${path}\n${search}\n${headers}\n${signed}\n${UNSIGNED}`;
    const hash = createHash('sha256').update(canonical).digest('hex');
    const signature = hmac(this.#signing.key, `AWS4-HMAC-SHA256\n${time}\n${scope}\n${hash}`);
    return (
      `${method} ${path}${search && '?'}${search} HTTP/1.1\r\n${headers.replaceAll('\n', '\r\n')}` +
      `authorization: AWS4-HMAC-SHA256 Credential=${id}/${scope}, ` +
      `SignedHeaders=${signed}, Signature=${signature.digest('hex')}\r\n` +
      (range === undefined ? '' : `range: bytes=${range[0]}-${range[1] - 1}\r\n`) +
      (method === 'GET' ? '\r\n' : `content-length: ${(body ?? stream)?.length ?? 0}\r\n\r\n`)
    );
  }
}
