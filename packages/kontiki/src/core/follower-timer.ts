/**
 * The election timer of a follower (spec: consensus 2.1); a listener uses it only to notice that
 * its leader is gone. Each step to follower creates a new one, so an operation that began under an
 * older timer cannot affect it.
 */
export class FollowerTimer {
  readonly createdMs: number;
  /** The server does not campaign before this time (spec: E-4). */
  #graceUntilMs: number;
  lastRpcMs: number;
  deadlineMs: number;
  #timeoutMs: number;
  #open = 0;
  /** The value of `lastRpcMs` when a late expiry was last ignored. */
  #excusedRpcMs: number | undefined;

  constructor(nowMs: number, timeoutMs: number, graceUntilMs: number) {
    this.createdMs = nowMs;
    this.#graceUntilMs = graceUntilMs;
    this.lastRpcMs = nowMs;
    this.#timeoutMs = timeoutMs;
    this.deadlineMs = nowMs + timeoutMs;
  }

  /** The leader's requests that are in progress. */
  get outstanding(): number {
    return this.#open;
  }

  touch(nowMs: number): void {
    this.lastRpcMs = nowMs;
  }

  begin(nowMs: number): void {
    this.lastRpcMs = nowMs;
    this.#open++;
  }

  /** Must follow every `begin`, on every path (spec: E-6, H-9). */
  end(nowMs: number): void {
    this.lastRpcMs = nowMs;
    this.#open--;
  }

  /** Starts a new timeout. */
  rearm(nowMs: number, timeoutMs: number): void {
    this.#timeoutMs = timeoutMs;
    this.deadlineMs = nowMs + timeoutMs;
  }

  /** No leader was heard for a whole timeout. */
  isSilent(nowMs: number): boolean {
    return nowMs - this.lastRpcMs >= this.#timeoutMs;
  }

  /** Delays an expiry that cannot be acted on yet. */
  postpone(untilMs: number): void {
    this.deadlineMs = untilMs;
  }

  /** Allows campaigning again. */
  endGrace(): void {
    this.#graceUntilMs = Number.NEGATIVE_INFINITY;
  }

  /**
   * Called at the deadline. True when the server should become a candidate (spec: E-2, E-3);
   * otherwise the timer is rearmed. A late expiry is ignored, but only once for each silence, or a
   * server that is always late would never campaign.
   */
  expire(nowMs: number, deviationMs: number, nextTimeoutMs: number): boolean {
    const late = nowMs - this.deadlineMs > deviationMs && this.#excusedRpcMs !== this.lastRpcMs;
    if (late) this.#excusedRpcMs = this.lastRpcMs;
    const silent = this.isSilent(nowMs);
    if (!late && silent && this.#open === 0 && nowMs >= this.#graceUntilMs) return true;
    this.#timeoutMs = nextTimeoutMs;
    const next = this.lastRpcMs + nextTimeoutMs;
    this.deadlineMs = late || silent || next <= nowMs ? nowMs + nextTimeoutMs : next;
    return false;
  }
}
