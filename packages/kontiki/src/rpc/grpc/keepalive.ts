import type { Timer, Timers } from '../../common/runtime.js';

/** The connection that is watched. */
export interface Pingable {
  readonly input: { readonly bytesRead: number };
  ping(): void;
}

export interface KeepaliveTimes {
  /** Ping after this long without input. */
  readonly keepaliveTimeMs: number;
  /** The peer counts as lost when a ping gets no reply for this long. */
  readonly keepaliveTimeoutMs: number;
}

/** A client pings a server after this long without input, unless its limits say otherwise. */
export const CLIENT_PING_TIME_MS = 10_000;
const TIMEOUT_MS = 20_000;

/** The times in `limits`, with defaults for those that are 0. */
export function keepaliveTimes(limits: KeepaliveTimes, defaultTimeMs: number): KeepaliveTimes {
  return {
    keepaliveTimeMs: limits.keepaliveTimeMs || defaultTimeMs,
    keepaliveTimeoutMs: limits.keepaliveTimeoutMs || TIMEOUT_MS,
  };
}

/** How often the input is checked per keepalive period. */
const CHECKS_PER_PERIOD = 4;

/** Pings a silent peer and reports a missing reply. Only input counts as a sign of life. */
export class Keepalive {
  readonly #http2: Pingable;
  readonly #times: KeepaliveTimes;
  readonly #timers: Timers;
  readonly #onTimeout: (reason: string) => void;
  readonly #mayPing: () => boolean;
  #timer: Timer | undefined;
  #lastBytesRead = 0;
  #silentChecks = 0;
  /** The ping has timed out, unless its reply is read by the end of this tick. */
  #isLate = false;

  constructor(
    http2: Pingable,
    times: KeepaliveTimes,
    timers: Timers,
    onTimeout: (reason: string) => void,
    mayPing: () => boolean = () => true,
  ) {
    this.#http2 = http2;
    this.#times = times;
    this.#timers = timers;
    this.#onTimeout = onTimeout;
    this.#mayPing = mayPing;
  }

  start(): void {
    if (this.#timer !== undefined) return;
    this.#isLate = false;
    this.#sawInput();
    this.#silentChecks = 0;
    this.#checkLater();
  }

  stop(): void {
    this.#isLate = false;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #arm(delayMs: number, callback: () => void): void {
    this.#timer = this.#timers.schedule(delayMs, callback, true);
  }

  #checkLater(): void {
    this.#arm(this.#times.keepaliveTimeMs / CHECKS_PER_PERIOD, () => this.#check());
  }

  #check(): void {
    if (this.#sawInput()) this.#silentChecks = 0;
    else this.#silentChecks++;
    if (this.#silentChecks < CHECKS_PER_PERIOD || !this.#mayPing()) {
      this.#checkLater();
      return;
    }
    this.#silentChecks = 0;
    this.#ping();
  }

  #ping(): void {
    this.#http2.ping();
    this.#arm(this.#times.keepaliveTimeoutMs, () => {
      this.#timer = undefined;
      if (this.#sawInput()) {
        this.start();
        return;
      }
      // After a process pause the reply may still be unread.
      this.#isLate = true;
      this.#timers.defer(() => this.#confirmTimeout());
    });
  }

  #confirmTimeout(): void {
    if (!this.#isLate) return;
    if (this.#sawInput()) this.start();
    else this.#onTimeout(`no reply to a ping within ${this.#times.keepaliveTimeoutMs} ms`);
  }

  #sawInput(): boolean {
    const { bytesRead } = this.#http2.input;
    const changed = bytesRead !== this.#lastBytesRead;
    this.#lastBytesRead = bytesRead;
    return changed;
  }
}
