import { readFile } from 'node:fs/promises';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { type Logger, NULL_LOGGER } from 'kontiki';
import type { ConsoleInfo, ErrorReply, SessionInfo } from '../api/common.js';
import { ConfirmationRequired, ConsoleError, messageOf } from '../errors.js';
import type { ServingOptions } from '../options.js';
import { Call } from './call.js';
import { checkChange, checkHost, checkOrigin, SECURITY_HEADERS } from './guards.js';
import type { RequestHandler } from './listen.js';
import { ExpiringMap } from './tokens.js';

/** How a request has ended. */
export interface Outcome {
  readonly status: number;
  readonly error: string | undefined;
  readonly durationMs: number;
}

/** The outcome of a request whose client has left too early, with the status that nginx writes. */
const CLIENT_CLOSED = { status: 499, error: 'ClientClosed' };

/** What differs between the console of a Raft cluster and that of a store. */
export interface Backend<Session> {
  readonly kind: ConsoleInfo['kind'];
  /** Undefined if the credentials are wrong. */
  logIn(call: Call): Promise<Session | undefined>;
  /** The session of a bearer token that no login has issued. */
  sessionOf?(bearer: string, call: Call): Session | undefined | Promise<Session | undefined>;
  logOut?(session: Session, call: Call): Promise<void>;
  /** Is called at the end of every request. */
  served?(call: Call, outcome: Outcome): void;
  describe(session: Session, call: Call): Promise<SessionInfo>;
  /** By method and path. The result is sent as JSON. `LoginRequired` ends the session. */
  readonly routes: Readonly<Record<string, (call: Call, session: Session) => unknown>>;
  /** Routes that check a credential of their own, and write their own reply. */
  readonly ticketRoutes?: Readonly<Record<string, (call: Call) => Promise<void>>>;
  /** The same for those that a link on another site may lead to. */
  readonly linkRoutes?: Readonly<Record<string, (call: Call) => Promise<void>>>;
}

export const SESSION_MS = 12 * 3_600_000;
export const MAX_SESSIONS = 1000;
/** For each address. */
const MAX_FAILED_LOGINS = 10;
const FAILED_LOGINS_MS = 60_000;

const ASSETS = new Map([
  ['/', ['index.html', 'text/html; charset=utf-8']],
  ['/oauth_callback', ['index.html', 'text/html; charset=utf-8']],
  ['/app.js', ['app.js', 'text/javascript; charset=utf-8']],
  ['/app.css', ['app.css', 'text/css; charset=utf-8']],
  ['/icon.svg', ['icon.svg', 'image/svg+xml']],
] as const) as ReadonlyMap<string, readonly [file: string, type: string]>;

function failureOf(call: Call, thrown: unknown): Pick<Outcome, 'status' | 'error'> {
  if (thrown instanceof ConsoleError) {
    if (thrown.reason === 'Unavailable' && call.connection.isGone?.()) return CLIENT_CLOSED;
    const error = thrown instanceof ConfirmationRequired ? 'ConfirmationRequired' : thrown.reason;
    return { status: thrown.status, error };
  }
  const hasLeft = call.signal.aborted || call.request.errored;
  return hasLeft ? CLIENT_CLOSED : { status: 500, error: 'Internal' };
}

/**
 * Guards, logins and routing. A session is a bearer token and no cookie: browsers send cookies to
 * every port of a host, including one that serves uploaded files.
 */
export class App<Session> implements RequestHandler {
  readonly #backend: Backend<Session>;
  readonly #hosts: readonly string[];
  readonly #logger: Logger;
  readonly #sessions = new ExpiringMap<Session>(SESSION_MS, MAX_SESSIONS);
  readonly #attempts = new ExpiringMap<{ count: number }>(FAILED_LOGINS_MS, 10_000);

  constructor(backend: Backend<Session>, { host, allowedHosts = [], logger }: ServingOptions) {
    this.#backend = backend;
    this.#hosts = [...allowedHosts, ...(host ? [host] : [])].map((one) => one.toLowerCase());
    this.#logger = logger ?? NULL_LOGGER;
  }

  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const call = new Call(request, response);
    for (const [name, value] of Object.entries(SECURITY_HEADERS)) response.setHeader(name, value);
    const startMs = performance.now();
    let failure: Pick<Outcome, 'status' | 'error'> | undefined;
    try {
      await this.#route(call);
    } catch (error) {
      failure = failureOf(call, error);
      this.#fail(call, error);
    }
    const result = failure ?? { status: response.statusCode, error: undefined };
    this.#backend.served?.(call, { ...result, durationMs: performance.now() - startMs });
  }

  async #route(call: Call): Promise<void> {
    const { request, path } = call;
    call.hostname = checkHost(request, this.#hosts);
    const asset = ASSETS.get(path);
    if (asset !== undefined && (request.method === 'GET' || request.method === 'HEAD')) {
      const [file, type] = asset;
      return call.send(200, type, await readFile(new URL(`../web/${file}`, import.meta.url)));
    }
    const route = `${request.method} ${path}`;
    const byLink = this.#backend.linkRoutes?.[route];
    if (byLink === undefined) checkOrigin(request);
    checkChange(request);
    const byTicket = byLink ?? this.#backend.ticketRoutes?.[route];
    if (byTicket !== undefined) return await byTicket(call);
    call.sendJson(200, (await this.#answer(route, call)) ?? {});
  }

  async #answer(route: string, call: Call): Promise<unknown> {
    const backend = this.#backend;
    if (route === 'GET /api/info') return { kind: backend.kind } satisfies ConsoleInfo;
    if (route === 'POST /api/session') return await this.#logIn(call);
    const session =
      this.#sessions.get(call.bearer) ?? (await backend.sessionOf?.(call.bearer, call));
    if (session === undefined) throw new ConsoleError('LoginRequired', 'Log in first.');
    if (route === 'GET /api/session') return await backend.describe(session, call);
    if (route === 'DELETE /api/session') {
      this.#sessions.delete(call.bearer);
      return await backend.logOut?.(session, call);
    }
    const run = backend.routes[route];
    if (run !== undefined) return await run(call, session);
    throw new ConsoleError('NotFound', 'There is no such route. See the manual of the console.');
  }

  async #logIn(call: Call): Promise<SessionInfo & { session: string }> {
    const address = call.request.socket.remoteAddress ?? '';
    const attempts = this.#attempts.get(address) ?? { count: 0 };
    if (attempts.count >= MAX_FAILED_LOGINS) {
      throw new ConsoleError('TooManyRequests', 'Too many failed logins. Wait a minute.');
    }
    // Counted in advance, or parallel attempts would all pass.
    if (attempts.count++ === 0) this.#attempts.set(address, attempts);
    const session = await this.#backend.logIn(call).catch((error: unknown) => {
      attempts.count--;
      throw error;
    });
    if (session === undefined) {
      this.#logger.log('warn', `a login to the console from ${address} failed`);
      const what = this.#backend.kind === 'raft' ? 'token' : 'access key or the secret key';
      throw new ConsoleError('LoginRequired', `The ${what} is wrong. Check it, and try again.`);
    }
    attempts.count--;
    return {
      ...(await this.#backend.describe(session, call)),
      session: this.#sessions.issue(session),
    };
  }

  #fail(call: Call, thrown: unknown): void {
    const isKnown = thrown instanceof ConsoleError;
    if (!isKnown && !call.signal.aborted && !call.request.errored) {
      const text = `the console failed to serve ${call.path}: ${messageOf(thrown)}`;
      this.#logger.log('error', text, { error: thrown });
    }
    if (call.response.headersSent) {
      call.response.destroy();
      return;
    }
    const { status, code, message, reason } = isKnown
      ? thrown
      : new ConsoleError('Internal', 'The console failed. Its log has the cause.');
    if (reason === 'LoginRequired') {
      if (call.request.method !== 'POST' || call.path !== '/api/session') {
        this.#sessions.delete(call.bearer);
      }
      call.response.setHeader('www-authenticate', 'Bearer');
    }
    call.sendJson(status, { error: { code, message } } satisfies ErrorReply);
    // A browser reads the reply only after it has sent the whole body.
    call.request.resume();
  }
}
