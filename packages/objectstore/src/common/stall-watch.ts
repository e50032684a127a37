import type { Runtime } from 'kontiki';
import { NEVER, Watchdog } from 'kontiki/internal';

/** The time that a process gets to read its input after it was paused for at least as long. */
const PAUSE_GRACE_MS = 500;

/** Counts pending work, and reports when none of it has made progress within a timeout. */
export class StallWatch {
  readonly #clock: Runtime['clock'];
  readonly #watchdog: Watchdog;
  #pending = 0;
  #progressAtMs: number;

  constructor(runtime: Runtime, timeoutMs: number, onStall: () => void) {
    this.#clock = runtime.clock;
    this.#progressAtMs = runtime.clock.nowMs();
    const deadlineMs = (): number => (this.isIdle ? NEVER : this.#progressAtMs + timeoutMs);
    this.#watchdog = new Watchdog(runtime, deadlineMs, onStall, PAUSE_GRACE_MS);
  }

  /** The time since the last progress, or 0 while work is pending. */
  get idleMs(): number {
    return this.isIdle ? this.#clock.nowMs() - this.#progressAtMs : 0;
  }

  get isIdle(): boolean {
    return this.#pending === 0;
  }

  begin(): void {
    if (this.#pending++ === 0) this.progress();
    this.#watchdog.arm();
  }

  end(): void {
    this.#pending--;
  }

  progress(): void {
    this.#progressAtMs = this.#clock.nowMs();
  }

  cancel(): void {
    this.#watchdog.cancel();
  }
}
