import type { IncomingMessage, ServerResponse } from 'node:http';
import { TLSSocket } from 'node:tls';
import * as v from 'valibot';
import { ConsoleError } from '../errors.js';

const MAX_JSON_BYTES = 64 * 1024;

export const name = v.pipe(v.string(), v.minLength(1), v.maxLength(1024));
export const prefix = v.optional(v.pipe(v.string(), v.maxLength(1024)), '');
export const cursor = v.optional(v.pipe(v.string(), v.maxLength(8192)));
export const confirm = v.literal(true);

/** A whole number in a query string. */
export const count = (min: number, max: number, fallback: number) =>
  v.optional(
    v.pipe(v.string(), v.digits(), v.transform(Number), v.minValue(min), v.maxValue(max)),
    String(fallback),
  );

/** The message never quotes the input, which may be a secret. */
function parse<Output>(schema: v.GenericSchema<unknown, Output>, input: unknown): Output {
  const result = v.safeParse(schema, input, { abortEarly: true });
  if (result.success) return result.output;
  const [issue] = result.issues;
  let expected = issue.input === undefined ? 'is missing' : 'is not valid';
  if (issue.expected === 'never') expected = 'is not known here';
  const what = `${JSON.stringify(v.getDotPath(issue) ?? 'the request')} ${expected}`;
  throw new ConsoleError('BadRequest', `${what}. Correct it, and try again.`);
}

/** Where a request comes from. */
export interface Connection {
  /** Of the socket's peer, which may be a proxy. */
  readonly address: string | undefined;
  readonly isSecure: boolean;
  /** The headers `X-Forwarded-For` and `X-Forwarded-Proto`. Anyone can send them. */
  readonly forwardedFor?: string | undefined;
  readonly forwardedProto?: string | undefined;
  /** The headers `User-Agent` and `Referer`, for the conditions of policies. */
  readonly userAgent?: string | undefined;
  readonly referer?: string | undefined;
  /** Whether the browser has disconnected without its reply. Its changes must then be given up. */
  readonly isGone?: (() => boolean) | undefined;
}

/** One request and its reply. */
export class Call {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly path: string;
  /** Aborted when the reply is complete, or the connection is lost. */
  readonly signal: AbortSignal;
  readonly connection: Connection;
  hostname = '';
  /** The parameters and the members of the body, once they have been found valid. */
  input: Readonly<Record<string, unknown>> = {};
  readonly #search: string;

  constructor(request: IncomingMessage, response: ServerResponse) {
    const [path = '', ...search] = (request.url ?? '').split('?');
    const controller = new AbortController();
    response.once('close', () => controller.abort());
    // An action on the cluster may continue after its reply.
    let isAnswered = false;
    response.once('finish', () => {
      isAnswered = true;
    });
    const { socket } = request;
    this.request = request;
    this.response = response;
    this.path = path;
    this.signal = controller.signal;
    // A socket that has closed no longer knows its peer, so this is read at once.
    this.connection = {
      address: socket.remoteAddress,
      isSecure: socket instanceof TLSSocket,
      forwardedFor: request.headers['x-forwarded-for']?.toString(),
      forwardedProto: request.headers['x-forwarded-proto']?.toString(),
      userAgent: request.headers['user-agent'],
      referer: request.headers.referer,
      isGone: () => !isAnswered && !socket.writable,
    };
    this.#search = search.join('?');
  }

  get bearer(): string {
    return /^Bearer (\S+)$/i.exec(this.request.headers.authorization ?? '')?.[1] ?? '';
  }

  /** Leaves the connection open when the reader stops early, so that it can get an error. */
  get body(): AsyncIterable<Uint8Array> {
    return this.request.iterator({ destroyOnReturn: false });
  }

  /** The parameters of the request, which may have no others: a misspelt one would be lost. */
  query<Entries extends v.ObjectEntries>(
    entries: Entries,
  ): v.InferOutput<v.StrictObjectSchema<Entries, undefined>> {
    try {
      decodeURIComponent(this.#search);
    } catch (cause) {
      throw new ConsoleError('BadRequest', 'Percent-encode the query as UTF-8.', { cause });
    }
    const pairs = [...new URLSearchParams(this.#search)];
    if (new Map(pairs).size < pairs.length) {
      throw new ConsoleError('BadRequest', 'A parameter is repeated. Give each one once.');
    }
    const parsed = parse(v.strictObject(entries), Object.fromEntries(pairs));
    this.input = { ...this.input, ...parsed };
    return parsed;
  }

  async json<Output>(schema: v.GenericSchema<unknown, Output>): Promise<Output> {
    if (!/^application\/json\s*(;|$)/i.test(this.request.headers['content-type'] ?? '')) {
      throw new ConsoleError('BadRequest', 'Send the body as application/json.');
    }
    this.query({});
    const chunks: Uint8Array[] = [];
    let size = 0;
    for await (const chunk of this.body) {
      size += chunk.length;
      if (size > MAX_JSON_BYTES) {
        throw new ConsoleError('TooLarge', `Send at most ${MAX_JSON_BYTES} bytes of JSON.`);
      }
      chunks.push(chunk);
    }
    let value: unknown;
    try {
      value = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(Buffer.concat(chunks)));
    } catch (cause) {
      throw new ConsoleError('BadRequest', 'The body is not JSON. Correct it.', { cause });
    }
    const parsed = parse(schema, value);
    this.input = { ...this.input, ...parsed };
    return parsed;
  }

  /** The console's address with a final slash. Only the page knows a proxy's path, and says it. */
  baseUrl(page: string | undefined): string {
    const { isSecure, forwardedProto } = this.connection;
    const { host } = this.request.headers;
    const given = page ?? `${isSecure || forwardedProto === 'https' ? 'https' : 'http'}://${host}`;
    const url = /^https?:/.test(given) && URL.canParse(given) ? new URL('.', given) : undefined;
    if (url && url.host === new URL(`${url.protocol}//${host}`).host)
      return url.origin + url.pathname;
    throw new ConsoleError('BadRequest', '"page" is no address of this console. Correct it.');
  }

  send(status: number, type: string, body: string | Buffer): void {
    const headers = { 'content-type': type, 'content-length': Buffer.byteLength(body) };
    this.response.writeHead(status, headers).end(body);
  }

  sendJson(status: number, value: unknown): void {
    this.send(status, 'application/json; charset=utf-8', JSON.stringify(value));
  }
}
