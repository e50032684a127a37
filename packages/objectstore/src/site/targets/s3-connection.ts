/** Signed requests to one origin. No redirect is followed, and no credentials are looked for. */
import { createHash, createHmac, subtle } from 'node:crypto';
import dns from 'node:dns';
import { once } from 'node:events';
import type { ClientRequest, IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { LookupFunction } from 'node:net';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { isStoreError, messageOf, withNextStep } from '../../model/errors.js';
import type { SiteAccess } from '../../rpc/api/site-api.js';
import { type BucketLocation, refuseAddress } from './location.js';
import { MAX_FILE_BYTES, SLICE_BYTES, unavailable } from './target.js';

export interface S3Request {
  readonly method: 'GET' | 'PUT' | 'DELETE';
  /** Within the bucket. It needs no escaping. */
  readonly key: string;
  readonly query?: Readonly<Record<string, string | undefined>>;
  /** With names in lower case. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Buffer;
  /** Object lock asks for it. */
  readonly needsMd5?: boolean;
  readonly pace?: (bytes: number) => Promise<void>;
  readonly signal: AbortSignal;
}

export interface S3Reply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

export interface Requests {
  request(
    url: URL,
    options: Pick<S3Request, 'method' | 'signal'> & {
      readonly headers: Readonly<Record<string, string | number>>;
      readonly path: string;
      readonly lookup: LookupFunction;
    },
  ): Promise<ClientRequest>;
}

const ATTEMPTS = 4;
const PASSING_STATUSES = [408, 429, 500, 502, 503, 504];

type Resolver = (host: string) => Promise<dns.LookupAddress[]>;

/** Checks the addresses to which the socket will connect, so that no second lookup can differ. */
export function checkedLookup(resolve: Resolver): LookupFunction {
  return (host, options, callback) => {
    const check = async () => {
      const found = await resolve(host);
      for (const { address } of found) refuseAddress(address);
      return found;
    };
    check().then(
      (found) =>
        options.all
          ? callback(null, found)
          : callback(null, found[0]?.address ?? '', found[0]?.family),
      (error) => callback(error, ''),
    );
  };
}

const encode = (text: string): string =>
  encodeURIComponent(text).replace(
    /[!'()*]/g,
    (one) => `%${one.charCodeAt(0).toString(16).toUpperCase()}`,
  );

async function md5Of(body: Buffer): Promise<string> {
  const hash = createHash('md5');
  for (let at = 0; at < body.length; at += 4 * SLICE_BYTES) {
    hash.update(body.subarray(at, at + 4 * SLICE_BYTES));
    await setImmediate();
  }
  return hash.digest('base64');
}

async function bodyOf(response: IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of response) {
    length += chunk.length;
    if (length > MAX_FILE_BYTES) throw new Error('its reply is longer than any file of a copy');
    chunks.push(chunk);
  }
  return Buffer.concat(chunks, length);
}

const lookup = checkedLookup((host) => dns.promises.lookup(host, { all: true }));

export class S3Connection {
  readonly #location: BucketLocation;
  readonly #credentials: NonNullable<SiteAccess['credentials']>;
  readonly #region: string;
  readonly #requests: Requests;

  constructor(requests: Requests, location: BucketLocation, access: SiteAccess) {
    const { credentials, region = 'us-east-1' } = access;
    if (credentials === undefined) {
      const next = 'Give its id and its secret with --credentials-file';
      throw withNextStep('InvalidArgument', `${location.url} needs an access key`, next);
    }
    this.#requests = requests;
    this.#location = location;
    this.#credentials = credentials;
    this.#region = region;
  }

  /** Repeats a request that has failed in a way that may pass. Resolves to any other reply. */
  async send(request: S3Request): Promise<S3Reply> {
    const { body = Buffer.alloc(0), signal } = request;
    // This hash is computed off the main thread.
    const sha256 = await subtle.digest('SHA-256', body as Buffer<ArrayBuffer>);
    const headers = {
      ...request.headers,
      'x-amz-content-sha256': Buffer.from(sha256).toString('hex'),
      ...(request.needsMd5 && { 'content-md5': await md5Of(body) }),
    };
    for (let attempt = 1; ; attempt++) {
      try {
        const reply = await this.#attempt({ ...request, headers, body });
        if (attempt === ATTEMPTS || !PASSING_STATUSES.includes(reply.status)) return reply;
      } catch (cause) {
        signal.throwIfAborted();
        if (isStoreError(cause)) throw cause;
        if (attempt === ATTEMPTS) throw this.#unreachable(cause);
      }
      await setTimeout(50 * 4 ** (attempt - 1), undefined, { signal });
    }
  }

  #unreachable(cause: unknown): Error {
    const why = messageOf(cause) || `${(cause as NodeJS.ErrnoException).code}`;
    const { origin } = this.#location.origin;
    if (/wrong version number|packet length too long/.test(why)) {
      const next = 'Check the port, or write http:// if the service has no certificate';
      return unavailable(`${origin} does not answer with TLS`, next, cause);
    }
    const next = /certificate/i.test(why)
      ? 'If it has a certificate of your own authority, name that with --ca-file'
      : 'Check the URL, the network, and that the service runs';
    const problem = `${origin} cannot be reached: ${why}`;
    return unavailable(problem, next, cause);
  }

  async #attempt(request: S3Request & { readonly body: Buffer }): Promise<S3Reply> {
    const { origin, bucket } = this.#location;
    const { method, body, signal } = request;
    const path = request.key === '' ? `/${bucket}` : `/${bucket}/${request.key}`;
    const query = Object.entries(request.query ?? {})
      .flatMap(([name, value]) => (value === undefined ? [] : [[name, encode(value)] as const]))
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map((pair) => pair.join('='))
      .join('&');
    const sent = await this.#requests.request(origin, {
      method,
      path: query === '' ? path : `${path}?${query}`,
      headers: {
        ...this.#sign([method, path, query], request.headers ?? {}),
        ...(method === 'PUT' && { 'content-length': body.length }),
      },
      lookup,
      signal,
    });
    const ended = new AbortController();
    const write = async (): Promise<void> => {
      for (let at = 0; at < body.length && !ended.signal.aborted; at += SLICE_BYTES) {
        const slice = body.subarray(at, at + SLICE_BYTES);
        await request.pace?.(slice.length);
        if (!sent.write(slice)) await once(sent, 'drain', { signal: ended.signal });
      }
      sent.end();
    };
    try {
      // A refusal may come before the body is sent.
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        sent.on('response', resolve).on('error', reject);
        sent.on('close', () => reject(new Error('it has closed the connection')));
        write().catch(reject);
      });
      const { statusCode: status = 0, headers } = response;
      return { status, headers, body: await bodyOf(response) };
    } finally {
      ended.abort();
      if (!sent.writableEnded) sent.destroy();
    }
  }

  /** Signature version 4. */
  #sign(line: readonly string[], given: Readonly<Record<string, string>>): Record<string, string> {
    const time = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
    const headers = { ...given, host: this.#location.origin.host, 'x-amz-date': time };
    const sorted = Object.entries(headers).sort(([a], [b]) => (a < b ? -1 : 1));
    const names = sorted.map(([name]) => name).join(';');
    const lines = sorted.map(([name, value]) => `${name}:${value}\n`).join('');
    const canonical = [...line, lines, names, given['x-amz-content-sha256']].join('\n');
    const scope = [time.slice(0, 8), this.#region, 's3', 'aws4_request'];
    const hash = createHash('sha256').update(canonical).digest('hex');
    let signature = Buffer.from(`AWS4${this.#credentials.secret}`);
    for (const text of [...scope, ['AWS4-HMAC-SHA256', time, scope.join('/'), hash].join('\n')]) {
      signature = createHmac('sha256', signature).update(text).digest();
    }
    const fields = [
      `Credential=${[this.#credentials.id, ...scope].join('/')}`,
      `SignedHeaders=${names}`,
      `Signature=${signature.toString('hex')}`,
    ];
    return { ...headers, authorization: `AWS4-HMAC-SHA256 ${fields.join(', ')}` };
  }
}
