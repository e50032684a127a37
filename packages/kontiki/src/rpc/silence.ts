/** The gap between two requests counts for at most this share of the timeout. */
const STEPS_MIN = 3;

/**
 * Tells when a peer has replied to none of a series of requests. One long gap is not enough,
 * because this process may have been paused, or may have had nothing to ask.
 */
export class Silence {
  readonly #timeoutMs: number;
  #silentMs = 0;
  #sentAtMs: number | undefined;

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  /** Call it before each request. True once for each timeout that has passed without a reply. */
  hasLasted(nowMs: number): boolean {
    this.#silentMs += Math.min(nowMs - (this.#sentAtMs ?? nowMs), this.#timeoutMs / STEPS_MIN);
    this.#sentAtMs = nowMs;
    if (this.#silentMs < this.#timeoutMs) return false;
    this.#silentMs = 0;
    return true;
  }

  /** The peer has replied, or the connection has ended. */
  end(): void {
    this.#silentMs = 0;
    this.#sentAtMs = undefined;
  }
}
