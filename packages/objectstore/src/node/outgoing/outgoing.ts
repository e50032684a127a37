/**
 * Begins every HTTP request that the store sends to another service, such as a webhook or an OpenID
 * provider. So all of them trust the same authorities, and use the same proxy.
 */
import { type ClientRequest, type OutgoingHttpHeaders, request as plain } from 'node:http';
import type { Agent as SecureAgent } from 'node:https';
import { isIP, type LookupFunction, type Socket } from 'node:net';
import { unescape as percentDecoded } from 'node:querystring';
import type { SecureContext } from 'node:tls';
import { urlToHttpOptions } from 'node:url';
import type { Logger } from 'kontiki';
import { formatAddress } from '../../model/address.js';
import { messageOf } from '../../model/errors.js';
import { certificatesIn, systemPaths } from './authorities.js';
import { hostOf, portOf, proxyFor, type Variables } from './proxies.js';

export interface OutgoingOptions {
  /** Certificates in PEM that are trusted besides those of Node and of the machine. */
  readonly authorities?: readonly string[] | undefined;
  /** Default: those of the process. */
  readonly variables?: Variables | undefined;
  /** Is told of a file with authorities that cannot be read. */
  readonly logger?: Logger | undefined;
}

export interface OutgoingRequest {
  readonly method: string;
  readonly headers: Readonly<OutgoingHttpHeaders>;
  readonly signal?: AbortSignal | undefined;
  /** Certificates in PEM that take the place of all other authorities, for this request. */
  readonly ca?: string | undefined;
  /** The path and the query, to be sent unchanged. A URL would resolve `..` and `%2e` in them. */
  readonly path?: string | undefined;
  /** The request gets a connection of its own, which ends with it. */
  readonly isAlone?: boolean | undefined;
  /** Resolves the service's name, unless a proxy does that. */
  readonly lookup?: LookupFunction | undefined;
}

const TUNNEL_TIMEOUT_MS = 10_000;
/** Many servers close an idle connection after five seconds. */
const IDLE_MS = 4000;

function proxyHeaders({ username, password }: URL): OutgoingHttpHeaders {
  if (username === '' && password === '') return {};
  const both = `${percentDecoded(username)}:${percentDecoded(password)}`;
  return { 'proxy-authorization': `Basic ${Buffer.from(both).toString('base64')}` };
}

export class Outgoing {
  readonly #options: OutgoingOptions;
  #trust: Promise<SecureContext> | undefined;
  /** By proxy, and under the empty text for direct connections. */
  readonly #agents = new Map<string, SecureAgent>();

  constructor(options: OutgoingOptions = {}) {
    this.#options = options;
  }

  /**
   * Resolves to a request that the caller must listen to for errors, and end. It follows no
   * redirect, and has no time limit besides `signal`. Rejects if a proxy's variable is invalid.
   */
  async request(target: string | URL, given: OutgoingRequest): Promise<ClientRequest> {
    const url = new URL(target);
    const { method, headers, signal, ca, path = url.pathname + url.search, isAlone } = given;
    const proxy = proxyFor(url, this.#options.variables ?? process.env);
    const common = { method, headers, signal, path, lookup: proxy ? undefined : given.lookup };
    if (url.protocol === 'https:') {
      const { request } = await import('node:https');
      const isShared = !isAlone && ca === undefined;
      const key = proxy?.href ?? '';
      const made = (isShared && this.#agents.get(key)) || (await this.#agent(proxy, isShared, ca));
      if (isShared && !this.#agents.has(key)) this.#agents.set(key, made);
      return request(url, { ...common, agent: made });
    }
    const agent = isAlone ? false : undefined;
    if (proxy === undefined) return plain(url, { ...common, agent });
    const { auth } = urlToHttpOptions(url);
    const forwarded = { host: url.host, ...headers };
    return await this.#askProxy(proxy, { ...common, auth, path: url.origin + path }, forwarded);
  }

  /** The same, which also trusts these certificates. Unlike with `ca`, its connections are kept. */
  trusting(ca: string): Outgoing {
    const { authorities = [] } = this.#options;
    return new Outgoing({ ...this.#options, authorities: [...authorities, ca] });
  }

  /** The files are read once, when the first request needs them. */
  #trusted(): Promise<SecureContext> {
    const { authorities = [], variables = process.env, logger } = this.#options;
    const warn = (path: string, error: unknown): void =>
      logger?.log('warn', `the authorities in ${path} are not trusted: ${messageOf(error)}`);
    this.#trust ??= Promise.all([
      import('node:tls'),
      certificatesIn(systemPaths(variables), warn),
    ]).then(([tls, ofMachine]) => {
      // Later releases of Node add what their flags name, such as `--use-system-ca`.
      const { getCACertificates: ofNode } = tls as { getCACertificates?: () => string[] };
      const all = [...(ofNode?.() ?? tls.rootCertificates), ...ofMachine, ...authorities];
      const distinct = new Map(all.map((pem) => [pem.replace(/\s/g, ''), pem]));
      return tls.createSecureContext({ ca: [...distinct.values()] });
    });
    return this.#trust;
  }

  async #agent(proxy: URL | undefined, keepAlive: boolean, ca: string | undefined) {
    const [{ Agent }, tls] = await Promise.all([import('node:https'), import('node:tls')]);
    const trust = ca === undefined ? { secureContext: await this.#trusted() } : { ca };
    const agent = new Agent({ ...trust, keepAlive, ...(keepAlive && { timeout: IDLE_MS }) });
    if (proxy === undefined) return agent;
    type Done = (error: unknown, socket?: Socket) => void;
    const createConnection = (to: { host: string; port: number }, done: Done): void => {
      const { host, port } = to;
      const name = isIP(host) === 0 && { servername: host };
      this.#tunnel(proxy, formatAddress({ host, port })).then(
        (socket) => done(null, tls.connect({ ...trust, ...name, host, socket })),
        done,
      );
    };
    return Object.assign(agent, { createConnection });
  }

  async #askProxy(proxy: URL, options: object, headers: OutgoingHttpHeaders) {
    const host = hostOf(proxy);
    const all = {
      ...options,
      host,
      port: portOf(proxy),
      headers: { ...headers, ...proxyHeaders(proxy) },
      agent: false,
    };
    if (proxy.protocol === 'http:') return plain(all);
    // Without a name of its own, the proxy's certificate would be compared with the Host header.
    const trust = { secureContext: await this.#trusted(), servername: isIP(host) ? '' : host };
    return (await import('node:https')).request({ ...all, ...trust });
  }

  async #tunnel(proxy: URL, address: string): Promise<Socket> {
    const options = { method: 'CONNECT', path: address };
    const request = await this.#askProxy(proxy, options, { host: address });
    const timer = setTimeout(
      () => request.destroy(new Error(`no reply within ${TUNNEL_TIMEOUT_MS / 1000} s`)),
      TUNNEL_TIMEOUT_MS,
    ).unref();
    return await new Promise<Socket>((resolve, reject) => {
      const fail = (why: string): void =>
        reject(new Error(`the proxy ${proxy.host} does not connect to ${address}: ${why}`));
      request.on('error', (error) => fail(messageOf(error)));
      request.on('connect', ({ statusCode }, socket) => {
        if (statusCode === 200) return resolve(socket);
        socket.destroy();
        fail(`its status is ${statusCode}`);
      });
      request.end();
    }).finally(() => clearTimeout(timer));
  }
}
