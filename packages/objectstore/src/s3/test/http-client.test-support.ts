/** A client that sends exactly what a test says. It shares no code with the gateway. */
import assert from 'node:assert/strict';
import { createHash, createHmac } from 'node:crypto';
import { once } from 'node:events';
import { Agent, type IncomingHttpHeaders, type IncomingMessage, request } from 'node:http';
import { connect } from 'node:net';
import { buffer } from 'node:stream/consumers';

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string | undefined;
}

export interface Options {
  /** An undefined value removes a default header. */
  readonly headers?: Readonly<Record<string, string | undefined>>;
  /** Sent, and not signed. */
  readonly unsigned?: Readonly<Record<string, string>>;
  readonly body?: string | Buffer;
  readonly region?: string;
  readonly service?: string;
  readonly timeMs?: number;
}

export interface Response {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly bytes: Buffer;
  readonly text: string;
}

export const digest = (name: string, data: string | Buffer, form: 'hex' | 'base64' = 'hex') =>
  createHash(name).update(data).digest(form);

export const encode = (text: string): string =>
  encodeURIComponent(text).replace(
    /[!'()*]/g,
    (c) => `%${c.charCodeAt(0).toString(16).toUpperCase()}`,
  );

export function hmacV4(secret: string, scope: string, text: string): string {
  const hmac = (key: Buffer, part: string) => createHmac('sha256', key).update(part).digest();
  return [...scope.split('/'), text].reduce(hmac, Buffer.from(`AWS4${secret}`)).toString('hex');
}

/** The text of every element of this name. */
export function texts(xml: string, name: string): string[] {
  const entities: Record<string, string> = { amp: '&', lt: '<', gt: '>', quot: '"' };
  return [...xml.matchAll(new RegExp(`<${name}>(.*?)</${name}>`, 'gs'))].map(([, text]) =>
    text!.replace(/&(#x)?(\w+);/g, (_all, isCode, word) =>
      isCode ? String.fromCodePoint(Number.parseInt(word, 16)) : entities[word]!,
    ),
  );
}

/** The status, and the error code if there is one. */
export function outcome({ status, text }: Response): string {
  return status < 300 ? `${status}` : [status, ...texts(text, 'Code')].join(' ');
}

const agent = new Agent({ keepAlive: true });

export class HttpClient {
  readonly port: number;
  readonly credentials: Credentials | undefined;

  constructor(port: number, credentials?: Credentials) {
    this.port = port;
    this.credentials = credentials;
  }

  /** The headers of a request, and a function that signs the next chunk or the trailer. */
  sign(method: string, target: string, options: Options = {}) {
    const body = Buffer.from(options.body ?? '');
    const time = new Date(options.timeMs ?? Date.now()).toISOString().replace(/[-:]|\.\d+/g, '');
    const { accessKeyId, secretAccessKey = '' } = this.credentials ?? {};
    const entries = Object.entries({
      host: `127.0.0.1:${this.port}`,
      ...(/PUT|POST/.test(method) && { 'content-length': `${body.length}` }),
      ...(accessKeyId && { 'x-amz-date': time, 'x-amz-content-sha256': digest('sha256', body) }),
      'x-amz-security-token': this.credentials?.sessionToken,
      ...options.headers,
    }).filter((entry): entry is [string, string] => entry[1] !== undefined);
    entries.sort(([a], [b]) => (a < b ? -1 : 1));
    const headers: Record<string, string> = Object.fromEntries(entries);
    const [path, query = ''] = target.split('?');
    const pairs = [...new URLSearchParams(query)].map((pair) => pair.map(encode).join('\0'));
    const names = entries.map(([name]) => name).join(';');
    const canonical = [
      method,
      path,
      pairs.sort().join('&').replaceAll('\0', '='),
      entries.map(([name, value]) => `${name}:${value.replace(/ +/g, ' ')}\n`).join(''),
      names,
      headers['x-amz-content-sha256'] ?? digest('sha256', ''),
    ].join('\n');
    const { region = 'us-east-1', service = 's3' } = options;
    const scope = `${time.slice(0, 8)}/${region}/${service}/aws4_request`;
    let signature = '';
    const signNext = (kind: string, ...lines: string[]): string => {
      const text = [`AWS4-HMAC-SHA256${kind}`, time, scope, ...(kind && [signature]), ...lines];
      signature = hmacV4(secretAccessKey, scope, text.join('\n'));
      return signature;
    };
    signNext('', digest('sha256', Buffer.from(canonical, 'latin1')));
    if (accessKeyId) {
      const parts = `Credential=${accessKeyId}/${scope},SignedHeaders=${names}`;
      headers['authorization'] = `AWS4-HMAC-SHA256 ${parts},Signature=${signature}`;
    }
    return { headers: { ...headers, ...options.unsigned }, signNext };
  }

  /** Sends these very headers. Resolves as soon as the head of the response is there. */
  async open(method: string, path: string, headers: Record<string, string>, body?: Buffer) {
    const sent = request({ host: '127.0.0.1', port: this.port, method, path, headers, agent });
    const [response] = await once(sent.end(body), 'response');
    sent.on('error', (error) => response.destroy(error));
    return response as IncomingMessage;
  }

  async send(method: string, target: string, options: Options = {}): Promise<Response> {
    const { headers } = this.sign(method, target, options);
    const body = options.body === undefined ? undefined : Buffer.from(options.body);
    return collect(await this.open(method, target, headers, body));
  }

  /** Asserts the outcome, such as `404 NoSuchKey`. `line` is a method and a target. */
  async expect(expected: string | number, line: string, options?: Options): Promise<Response> {
    const [method, target] = line.split(' ');
    const response = await this.send(method!, target!, options);
    assert.equal(outcome(response), `${expected}`, `${line}: ${response.text.slice(0, 600)}`);
    return response;
  }

  put(target: string, body: string | Buffer = '', headers: Options['headers'] = {}) {
    return this.expect(200, `PUT ${target}`, { body, headers });
  }

  get(target: string, headers: Options['headers'] = {}) {
    return this.expect(200, `GET ${target}`, { headers });
  }

  /** A connection on which the head of this request was sent, and nothing else. */
  async begin(method: string, target: string, options: Options = {}): Promise<Wire> {
    const lines = Object.entries(this.sign(method, target, options).headers).map(
      ([name, value]) => `${name}: ${value}\r\n`,
    );
    return this.wire(`${method} ${target} HTTP/1.1\r\n${lines.join('')}\r\n`);
  }

  async wire(sent: string): Promise<Wire> {
    const wire = new Wire(this.port);
    await once(wire.socket, 'connect');
    wire.socket.write(sent, 'latin1');
    return wire;
  }
}

export async function collect(message: IncomingMessage): Promise<Response> {
  const bytes = await buffer(message);
  return { status: message.statusCode!, headers: message.headers, bytes, text: bytes.toString() };
}

/** A plain connection, and all that has arrived on it. */
export class Wire {
  readonly socket;
  /** Resolves with the error that ended the connection, if any. */
  readonly closed: Promise<Error | undefined>;
  received = '';

  constructor(port: number) {
    this.socket = connect(port, '127.0.0.1');
    this.socket.on('data', (bytes) => {
      this.received += bytes.toString('latin1');
    });
    this.closed = new Promise((resolve) => {
      this.socket.on('error', resolve).on('close', () => resolve(undefined));
    });
  }

  async until(pattern: RegExp): Promise<void> {
    while (!pattern.test(this.received) && !this.socket.destroyed) {
      await Promise.race([new Promise((next) => this.socket.once('data', next)), this.closed]);
    }
    assert.match(this.received, pattern);
  }

  [Symbol.dispose](): void {
    this.socket.destroy();
  }
}
