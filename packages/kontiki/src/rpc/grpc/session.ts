import { connect as connectTcp, isIP, type Socket, type TcpNetConnectOpts } from 'node:net';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { messageOf, toError } from '../../common/errors.js';
import type { Runtime, Timer } from '../../common/runtime.js';
import { withFacts } from '../connection-facts.js';
import { dial } from '../dial.js';
import type { ClientTlsContext } from '../tls/contexts.js';
import { TlsPeer } from '../tls/peer.js';
import type { TransportLimits } from '../transport.js';
import { ConnectionError } from './errors.js';
import { Http2Connection } from './http2/connection.js';
import { ErrorCode, MOVE_TEXT } from './http2/frames.js';
import { WINDOW_BYTES_MAX, WindowBudget } from './http2/receive-window.js';
import type { Http2Stream } from './http2/stream.js';
import { CLIENT_PING_TIME_MS, Keepalive, keepaliveTimes } from './keepalive.js';
import type { Target } from './target.js';

/**
 * Ratis servers allow one ping every 5 minutes while calls are open, the first 5 minutes after
 * connecting, plus two more each time they have sent headers or data. Beyond that they close the
 * connection (spec: wire-grpc 3.1).
 */
const PING_PAUSE_MS = 310_000;
const EXTRA_PINGS = 2;

/** The longest connect timeout that Node accepts for one address of a host. */
const ATTEMPT_MAX_MS = 2 ** 31 - 1;

/**
 * The maximum number of open streams. Servers built on `node:http2` treat more than 5,000 unsent
 * frames as a flood and close the connection.
 */
const MAX_STREAMS = 2_000;

/** The CLI and the store's `restore` suspect a port with TLS from the last words of these texts. */
const NO_HTTP2 = 'peer does not speak HTTP/2';
const NO_GREETING = 'peer needs TLS, is paused or stopping, or does not speak HTTP/2';

export type SessionState = 'connecting' | 'ready' | 'draining' | 'closed';

export interface SessionOptions {
  readonly name: string;
  readonly target: Target;
  readonly tls: ClientTlsContext | undefined;
  readonly limits: TransportLimits;
  readonly runtime: Runtime;
}

export interface SessionListener {
  /** TCP and TLS are established and the peer's SETTINGS have arrived. */
  onReady(): void;
  /**
   * The peer sent GOAWAY: open streams may finish, new ones need another session. With `mustMove`,
   * the peer keeps running and wants the open streams to continue on that other session.
   */
  onDraining(mustMove: boolean): void;
  /** The socket is closed. `error` is undefined after a graceful close. Called exactly once. */
  onClosed(error: ConnectionError | undefined): void;
}

/** One HTTP/2 connection of a channel: connecting → ready → (draining) → closed. */
export class ClientSession {
  readonly #options: SessionOptions;
  readonly #listener: SessionListener;
  readonly #connectTimer: Timer;
  readonly #socket: Socket | TLSSocket;
  #http2: Http2Connection | undefined;
  #keepalive: Keepalive | undefined;
  #tlsPeer: TlsPeer | undefined;
  #state: SessionState = 'connecting';
  #step: string;
  #error: ConnectionError | undefined;
  #nextPingMs = Number.POSITIVE_INFINITY;
  #extraPings = EXTRA_PINGS;
  /** True if something was sent since the last input from the server or the last ping. */
  #awaitsReply = false;
  #wasReady = false;

  constructor(options: SessionOptions, listener: SessionListener) {
    this.#options = options;
    this.#listener = listener;
    this.#step = 'connect failed';
    const { target, tls, runtime, limits } = options;
    this.#connectTimer = runtime.timers.schedule(limits.connectTimeoutMs, () => {
      // Data that arrived during a process pause is read first.
      runtime.timers.defer(() => {
        if (this.#state !== 'connecting') return;
        this.#giveUp(this.#failedStep(`no answer within ${limits.connectTimeoutMs} ms`));
      });
    });
    this.#socket = dial(target, (address) =>
      tls === undefined ? this.#openPlain(address) : this.#openTls(address, tls),
    );
    this.#socket.on('error', (error) => this.#fail(error));
    this.#socket.on('close', () => this.#onSocketClosed());
    this.#socket.setNoDelay(true);
    this.#socket.setKeepAlive(true, 60_000);
  }

  get state(): SessionState {
    return this.#state;
  }

  /** True once the peer's SETTINGS arrived: the attempt to connect succeeded. */
  get wasReady(): boolean {
    return this.#wasReady;
  }

  /** Why the connection was lost; undefined while it is open and after a graceful close. */
  get error(): ConnectionError | undefined {
    return this.#error;
  }

  /**
   * True if the session's streams ended with the connection, not by an explicit act of the peer.
   */
  get isLost(): boolean {
    return this.#error !== undefined || this.#socket.destroyed;
  }

  /** Opens a stream. Throws if the session accepts no more; the caller then uses another. */
  request(headers: Record<string, string>): Http2Stream {
    const http2 = this.#http2;
    if (this.#state !== 'ready' || http2 === undefined || this.isLost) throw this.#lostError();
    if (http2.streamCount >= MAX_STREAMS || !http2.acceptsStreams) {
      throw this.#errorOf('the connection takes no more streams');
    }
    this.#awaitsReply = true;
    return http2.request(headers);
  }

  /** Records that a message was sent on one of the streams. */
  sent(): void {
    this.#awaitsReply = true;
  }

  /** Records that headers or a message arrived on one of the streams. */
  heard(): void {
    this.#awaitsReply = false;
    this.#extraPings = EXTRA_PINGS;
  }

  /** Ends the connection when its streams are done. */
  close(): void {
    if (this.#state === 'closed') return;
    if (this.#http2 === undefined) {
      this.#closeWith(undefined);
      return;
    }
    this.#state = 'draining';
    this.#http2.close();
  }

  /** Asks the listeners of the open streams to continue on new streams. */
  requestMove(): void {
    this.#http2?.requestMove(true);
  }

  endIfRevoked(current: ClientTlsContext | undefined): void {
    const revocation = current && this.#tlsPeer?.revocationBy(current.material);
    if (revocation === undefined || !this.#wasReady) return;
    this.destroy(`the certificate of the server is ${revocation}`);
  }

  /** Destroys the connection; its streams end with `reason`. */
  destroy(reason?: string): void {
    if (this.#state === 'closed') return;
    this.#closeWith(reason === undefined ? undefined : this.#errorOf(reason));
  }

  #addressOf(target: Target): TcpNetConnectOpts {
    // The timeout for each address of a host: Node's default of 250 ms is too short for some
    // networks.
    const timeoutMs = Math.floor(this.#options.limits.connectTimeoutMs / 2);
    const attemptMs = Math.min(Math.max(10, timeoutMs), ATTEMPT_MAX_MS);
    return { ...target, autoSelectFamilyAttemptTimeout: attemptMs };
  }

  #openPlain(target: Target): Socket {
    const socket = connectTcp(this.#addressOf(target));
    socket.once('connect', () => this.#startHttp2());
    return socket;
  }

  #openTls(target: Target, { secureContext, material }: ClientTlsContext): TLSSocket {
    const socket = connectTls({
      ...this.#addressOf(target),
      // SNI carries host names only; Node checks the certificate against the name, or against
      // `host` when there is none.
      servername: isIP(target.host) === 0 ? target.host : '',
      secureContext,
      ALPNProtocols: ['h2'],
    });
    socket.once('connect', () => {
      this.#step = 'TLS handshake failed';
    });
    socket.once('secureConnect', () => {
      this.#tlsPeer = TlsPeer.of(socket, material);
      if (socket.alpnProtocol === 'h2') this.#startHttp2();
      else this.destroy('TLS handshake failed: peer did not negotiate h2 (ALPN)');
    });
    return socket;
  }

  #startHttp2(): void {
    if (this.#state !== 'connecting') return;
    const { limits, runtime, tls } = this.#options;
    // With TLS 1.3 the server verifies the client certificate after the client's handshake is done.
    if (tls === undefined) this.#step = NO_HTTP2;
    const times = keepaliveTimes(limits, CLIENT_PING_TIME_MS);
    const options = {
      isServer: false,
      runtime,
      windowBytes: limits.flowControlWindowBytes,
      windowBudget: limits.growsWindow ? new WindowBudget(2 * WINDOW_BYTES_MAX) : undefined,
      headerListBytesMax: limits.maxHeaderListBytes,
      closeTimeoutMs: times.keepaliveTimeoutMs,
    };
    const http2 = new Http2Connection(this.#socket, options, {
      onReady: () => this.#onReady(),
      onGoaway: (code, text) => this.#onGoaway(code, text),
      onError: (error) => this.#fail(error),
    });
    this.#http2 = http2;
    this.#keepalive = new Keepalive(
      http2,
      times,
      runtime.timers,
      (reason) => this.#giveUp(reason),
      () => this.#mayPing(),
    );
  }

  /**
   * Pings detect a server whose packets are silently dropped, where the operating system would
   * retry for 15 minutes. The extra pings are reserved for a server that owes a reply.
   */
  #mayPing(): boolean {
    const nowMs = this.#options.runtime.clock.nowMs();
    if ((this.#http2?.streamCount ?? 0) > 0 && nowMs >= this.#nextPingMs) {
      this.#nextPingMs = nowMs + PING_PAUSE_MS;
    } else {
      if (!this.#awaitsReply || this.#extraPings === 0) return false;
      this.#extraPings--;
    }
    this.#awaitsReply = false; // the ping's reply confirms all earlier data
    return true;
  }

  #onReady(): void {
    // SETTINGS may still arrive after the session was destroyed.
    if (this.#state !== 'connecting' || this.isLost) return;
    this.#connectTimer.cancel();
    this.#step = 'connection lost';
    this.#state = 'ready';
    this.#wasReady = true;
    this.#nextPingMs = this.#options.runtime.clock.nowMs() + PING_PAUSE_MS;
    this.#keepalive?.start();
    this.#listener.onReady();
  }

  #onGoaway(code: number, debugText: string): void {
    const text = debugText === '' ? '' : ` "${debugText.slice(0, 200)}"`;
    if (code !== ErrorCode.NO_ERROR) {
      this.#error ??= this.#errorOf(`peer closed the connection: GOAWAY with code ${code}${text}`);
    }
    if (this.#state === 'connecting') this.destroy(`peer closed the connection: GOAWAY${text}`);
    if (this.#state !== 'ready') return;
    this.#state = 'draining';
    this.#listener.onDraining(debugText === MOVE_TEXT && (this.#http2?.streamCount ?? 0) > 0);
  }

  #giveUp(reason: string): void {
    if (this.#state === 'closed') return;
    this.#closeWith(withFacts(this.#errorOf(reason), { wasUnanswered: !this.#socket.connecting }));
  }

  #fail(thrown: unknown): void {
    if (this.#state === 'closed') return;
    const error = toError(thrown);
    this.#closeWith(this.#errorOf(this.#failedStep(describe(error)), error));
  }

  #closeWith(error: ConnectionError | undefined): void {
    this.#error ??= error;
    this.#connectTimer.cancel();
    this.#keepalive?.stop();
    this.#socket.destroy();
  }

  #onSocketClosed(): void {
    if (this.#state === 'closed') return;
    if (this.#state !== 'draining') this.#error ??= this.#closedByPeer();
    this.#connectTimer.cancel();
    this.#keepalive?.stop();
    this.#state = 'closed';
    this.#listener.onClosed(this.#error);
  }

  #closedByPeer(): ConnectionError {
    const refused = this.#state === 'connecting' && this.#options.tls !== undefined;
    const hint = refused ? ' (it may not accept our certificate)' : '';
    return this.#errorOf(this.#failedStep(`connection closed by the peer${hint}`));
  }

  /** The kernel also accepts connections for a paused process, so silence proves no protocol. */
  #failedStep(detail: string): string {
    const isSilent = this.#step === NO_HTTP2 && this.#socket.bytesRead === 0;
    return `${isSilent ? NO_GREETING : this.#step}: ${detail}`;
  }

  #lostError(): ConnectionError {
    return this.#error ?? this.#errorOf('connection closed');
  }

  #errorOf(reason: string, cause?: Error): ConnectionError {
    const options = cause === undefined ? undefined : { cause };
    const error = new ConnectionError(`${this.#options.name}: ${reason}`, options);
    return this.#wasReady ? error : withFacts(error, { wasNeverOpen: true });
  }
}

const REASONS: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'reset by the peer',
  EHOSTUNREACH: 'no route to host',
  ENETUNREACH: 'network unreachable',
  ENOTFOUND: 'host name not found',
  EAI_AGAIN: 'temporary DNS failure',
};

/**
 * A readable reason plus the system's error code. Node's messages repeat the address, which the
 * error already contains, and OpenSSL's are long lists of source positions.
 */
function describe(error: Error): string {
  const { reason, code, library } = error as { reason?: string; code?: string; library?: string };
  if (library !== undefined && reason !== undefined) return `${reason} (${code ?? library})`;
  const known = code === undefined ? undefined : REASONS[code];
  if (known !== undefined) return `${known} (${code})`;
  const { errors = [] } = error as { errors?: readonly unknown[] };
  const text = messageOf(error) || errors.map(messageOf).join('; ');
  return code === undefined || text.includes(code) ? text : `${text} (${code})`;
}
