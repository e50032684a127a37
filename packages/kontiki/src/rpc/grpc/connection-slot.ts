import { messageOf, toError } from '../../common/errors.js';
import { type Random, randomInteger } from '../../common/runtime.js';
import type { ClientTlsContext } from '../tls/contexts.js';
import { type ChannelState, StatusCode } from '../transport.js';
import type { GrpcClientStream } from './client-stream.js';
import { ConnectionError } from './errors.js';
import { ClientSession, type SessionOptions } from './session.js';
import { localStatus } from './status.js';

/** The growth factor of the back-off after each failed attempt, and its jitter. */
const BACKOFF_FACTOR = 1.6;
const BACKOFF_JITTER_PERCENT = 20;

/**
 * One connection of a channel, replaced as needed: idle → connecting → ready → idle, or connecting
 * → backoff → idle after a failed attempt. Losing a ready connection causes no back-off. During
 * back-off, streams fail immediately with the last error.
 */
export class ConnectionSlot {
  readonly #options: Omit<SessionOptions, 'tls'>;
  readonly #tls: () => ClientTlsContext | undefined;
  #current: ClientSession | undefined;
  readonly #sessions = new Set<ClientSession>();
  #waiting: GrpcClientStream[] = [];
  #failures = 0;
  #connects = 0;
  #backoffUntilMs = Number.NEGATIVE_INFINITY;
  #lastError: ConnectionError | undefined;
  #closed = false;
  /** Sessions whose streams are asked to move as soon as a new session is ready for them. */
  readonly #moving = new Set<ClientSession>();
  /** True from `giveUp` until the next use. */
  #isGivenUp = false;
  #onEmpty: (() => void) | undefined;

  constructor(options: Omit<SessionOptions, 'tls'>, tls: () => ClientTlsContext | undefined) {
    this.#options = options;
    this.#tls = tls;
  }

  get state(): ChannelState {
    if (this.#closed) return 'closed';
    if (this.#current?.state === 'ready') return 'ready';
    if (this.#current?.state === 'connecting') return 'connecting';
    return this.#options.runtime.clock.nowMs() < this.#backoffUntilMs ? 'backoff' : 'idle';
  }

  /** The number of connections established so far. */
  get connects(): number {
    return this.#connects;
  }

  /** Gives `stream` a session, now or once connected, or fails it asynchronously. */
  start(stream: GrpcClientStream): void {
    this.#isGivenUp = false;
    const state = this.state;
    if (state === 'closed' || state === 'backoff') {
      this.#failLater(stream, state);
      return;
    }
    if (state === 'ready' && this.#tryOpen(stream)) return;
    this.#waiting.push(stream);
    if (this.#current === undefined || this.#current.state !== 'connecting') this.#connect();
  }

  /** Connects before the first stream needs it. */
  connect(): void {
    this.#isGivenUp = false;
    if (this.state === 'idle') this.#connect();
  }

  /** Asks all streams to continue elsewhere, and ends each connection when its streams are done. */
  giveUp(): void {
    this.#isGivenUp = true;
    this.#moving.clear();
    for (const session of [...this.#sessions]) {
      // A session that is still connecting is given up when it is ready.
      if (!session.wasReady) continue;
      if (this.#current === session) this.#current = undefined;
      session.close();
      session.requestMove();
    }
  }

  resetBackoff(): void {
    this.#failures = 0;
    this.#backoffUntilMs = Number.NEGATIVE_INFINITY;
  }

  /**
   * Lets open streams finish and calls `onEmpty` when no connection is left. Streams that wait for
   * a connection still get one.
   */
  close(onEmpty: () => void): void {
    this.#closed = true;
    this.#onEmpty = onEmpty;
    this.#closeUnlessWaiting();
    // Streams that were cancelled just before have ended by then.
    this.#options.runtime.timers.enqueue(() => this.#closeUnlessWaiting());
    this.#reportEmpty();
  }

  #closeUnlessWaiting(): void {
    if (!this.#waiting.every(({ isOver }) => isOver)) return;
    this.#waiting = [];
    for (const session of this.#sessions) session.close();
  }

  /** Destroys all remaining connections. */
  destroy(): void {
    this.#closed = true;
    for (const session of this.#sessions) session.destroy('channel closed');
  }

  /** Destroys connections to servers whose certificates are now revoked. */
  endRevoked(): void {
    for (const session of this.#sessions) session.endIfRevoked(this.#tls());
  }

  #tryOpen(stream: GrpcClientStream): boolean {
    const session = this.#current;
    if (session === undefined) return false;
    try {
      stream.open(session);
      return true;
    } catch (error) {
      if (!session.isLost && !(error instanceof ConnectionError)) {
        // Another connection would not accept the stream either.
        const status = localStatus(StatusCode.INTERNAL, messageOf(error), toError(error));
        this.#options.runtime.timers.enqueue(() => stream.fail(status));
        return true;
      }
      // The session is full, or its GOAWAY or loss has not been reported yet. Use the next one.
      this.#current = undefined;
      session.close();
      return false;
    }
  }

  #connect(): void {
    const session: ClientSession = new ClientSession(
      { ...this.#options, tls: this.#tls() },
      {
        onReady: () => this.#onReady(session),
        onDraining: (mustMove) => this.#onDraining(session, mustMove),
        onClosed: (error) => this.#onClosed(session, error),
      },
    );
    this.#current = session;
    this.#sessions.add(session);
  }

  #onReady(session: ClientSession): void {
    this.#connects++;
    this.resetBackoff();
    this.#lastError = undefined;
    // The handshake may have started before the revocation list was updated.
    session.endIfRevoked(this.#tls());
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const stream of waiting) {
      if (stream.isOver) continue;
      if (this.#current !== session || !this.#tryOpen(stream)) this.#waiting.push(stream);
    }
    if (this.#waiting.length > 0) this.#connect();
    else if (this.#isGivenUp) this.giveUp();
    else if (this.#closed) session.close();
    const moving = [...this.#moving];
    this.#moving.clear();
    for (const old of moving) old.requestMove();
  }

  /** Streams move only after the new handshake, so that heartbeats have no gap. */
  #onDraining(session: ClientSession, mustMove: boolean): void {
    if (this.#current === session) this.#current = undefined;
    if (!mustMove || this.#closed) return;
    this.#moving.add(session);
    this.connect();
  }

  #onClosed(session: ClientSession, error: ConnectionError | undefined): void {
    this.#sessions.delete(session);
    this.#moving.delete(session);
    if (this.#current === session) this.#current = undefined;
    if (session.wasReady) {
      this.#lastError = error;
    } else {
      this.#onAttemptFailed(error ?? new ConnectionError(`${this.#options.name}: channel closed`));
    }
    this.#reportEmpty();
  }

  #onAttemptFailed(error: ConnectionError): void {
    this.#lastError = error;
    const { clock, random, timers } = this.#options.runtime;
    const backoffMs = this.#nextBackoffMs(random);
    this.#backoffUntilMs = clock.nowMs() + backoffMs;
    this.#failures++;
    // The server asks only once, and streams that wait to move make no attempt of their own.
    if (this.#moving.size > 0) timers.schedule(backoffMs, () => this.#resumeMove(), true);
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const stream of waiting) {
      stream.fail(localStatus(StatusCode.UNAVAILABLE, error.message, error));
    }
  }

  #resumeMove(): void {
    if (this.#moving.size > 0 && !this.#closed && this.#current === undefined) this.#connect();
  }

  #nextBackoffMs(random: Random): number {
    const { reconnectBackoffMinMs: min, reconnectBackoffMaxMs: max } = this.#options.limits;
    const base = Math.min(max, min * BACKOFF_FACTOR ** this.#failures);
    const percent = randomInteger(random, -BACKOFF_JITTER_PERCENT, BACKOFF_JITTER_PERCENT);
    return base * (1 + percent / 100);
  }

  #failLater(stream: GrpcClientStream, state: 'closed' | 'backoff'): void {
    const name = this.#options.name;
    const cause = this.#lastError ?? new ConnectionError(`${name}: channel ${state}`);
    const text = state === 'closed' ? `${name}: channel closed` : `${cause.message} (in back-off)`;
    this.#options.runtime.timers.enqueue(() =>
      stream.fail(localStatus(StatusCode.UNAVAILABLE, text, cause)),
    );
  }

  #reportEmpty(): void {
    if (!this.#closed || this.#sessions.size > 0) return;
    const onEmpty = this.#onEmpty;
    this.#onEmpty = undefined;
    onEmpty?.();
  }
}
