/**
 * The election timer of a server without office (spec: consensus 2.1); a listener only learns by it
 * that its leader is gone. Each step to follower makes a new one, so that an operation that began
 * under an older timer cannot disturb this one.
 */
export class FollowerTimer {
  readonly createdMs: number;
  /** No candidacy before (spec: E-4). */
  #graceUntilMs: number;
  lastRpcMs: number;
  deadlineMs: number;
  #timeoutMs: number;
  #open = 0;
  /** When the leader was last heard before a firing that came late: it was let pass. */
  #excusedRpcMs: number | undefined;

  constructor(nowMs: number, timeoutMs: number, graceUntilMs: number) {
    this.createdMs = nowMs;
    this.#graceUntilMs = graceUntilMs;
    this.lastRpcMs = nowMs;
    this.#timeoutMs = timeoutMs;
    this.deadlineMs = nowMs + timeoutMs;
  }

  /** Operations of the leader under way. */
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

  /** Starts to wait anew. */
  rearm(nowMs: number, timeoutMs: number): void {
    this.#timeoutMs = timeoutMs;
    this.deadlineMs = nowMs + timeoutMs;
  }

  /** No leader was heard for a whole time-out. */
  isSilent(nowMs: number): boolean {
    return nowMs - this.lastRpcMs >= this.#timeoutMs;
  }

  /** Its time is over, but what follows has to wait. */
  postpone(untilMs: number): void {
    this.deadlineMs = untilMs;
  }

  /** A candidacy makes sense again. */
  endGrace(): void {
    this.#graceUntilMs = Number.NEGATIVE_INFINITY;
  }

  /**
   * The deadline is reached: true if the server shall become candidate (spec: E-2, E-3); else the
   * timer is armed again. A firing that comes late is let pass, but once in the same silence: a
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
