import type { Runtime, Timer } from 'kontiki';

/** A timer this late means that the process was paused, and has not read its input yet. */
const LATE_MS = 500;

/** Notices that pending work makes no progress, without a timer for each request. */
export class Watchdog {
  readonly #runtime: Runtime;
  readonly #timeoutMs: number;
  readonly #onStall: () => void;
  #pending = 0;
  #progressAtMs: number;
  #timer: Timer | undefined;

  constructor(runtime: Runtime, timeoutMs: number, onStall: () => void) {
    this.#runtime = runtime;
    this.#timeoutMs = timeoutMs;
    this.#onStall = onStall;
    this.#progressAtMs = runtime.clock.nowMs();
  }

  /** 0 while work is pending. */
  get idleMs(): number {
    return this.#pending > 0 ? 0 : this.#runtime.clock.nowMs() - this.#progressAtMs;
  }

  get isIdle(): boolean {
    return this.#pending === 0;
  }

  begin(): void {
    if (this.#pending++ === 0) this.progress();
    if (this.#timer === undefined) this.#arm(this.#timeoutMs);
  }

  end(): void {
    this.#pending--;
  }

  progress(): void {
    this.#progressAtMs = this.#runtime.clock.nowMs();
  }

  cancel(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #arm(delayMs: number): void {
    const { clock, timers } = this.#runtime;
    const dueMs = clock.nowMs() + delayMs;
    const check = (): void => {
      this.#timer = undefined;
      if (this.#pending === 0) return;
      const leftMs = this.#progressAtMs + this.#timeoutMs - clock.nowMs();
      if (leftMs > 0) this.#arm(leftMs);
      else if (clock.nowMs() - dueMs > LATE_MS) this.#arm(LATE_MS);
      else this.#onStall();
    };
    this.#timer = timers.schedule(delayMs, check, true);
  }
}
