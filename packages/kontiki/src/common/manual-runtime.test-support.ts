import type { Runtime } from './runtime.js';

/** A runtime whose clock, timers and deferred calls are driven by the test. */
export class ManualRuntime {
  now = 0;
  /** The wall clock, which the test sets separately. */
  wallMs = 0;
  readonly timers: { atMs: number; callback: () => void }[] = [];
  readonly deferred: (() => void)[] = [];

  get runtime(): Runtime {
    return {
      clock: { nowMs: () => this.now, wallTimeMs: () => this.wallMs },
      random: { nextUint32: () => 0, bytes: (count) => new Uint8Array(count) },
      timers: {
        schedule: (delayMs, callback) => {
          const timer = { atMs: this.now + delayMs, callback };
          this.timers.push(timer);
          return { cancel: () => this.#remove(timer) };
        },
        defer: (callback) => this.deferred.push(callback),
        enqueue: (callback) => callback(),
      },
    };
  }

  /** Moves the clock, then fires what is due. */
  advanceTo(nowMs: number): void {
    this.now = nowMs;
    for (const timer of this.timers.filter((one) => one.atMs <= nowMs)) {
      this.#remove(timer);
      timer.callback();
    }
  }

  /** Moves the clock to the earliest timer and fires it, unless it is due after `limitMs`. */
  fireNext(limitMs = Number.POSITIVE_INFINITY): boolean {
    const [next] = this.timers.toSorted((a, b) => a.atMs - b.atMs);
    if (next === undefined || next.atMs > limitMs) return false;
    this.now = Math.max(this.now, next.atMs);
    this.#remove(next);
    next.callback();
    return true;
  }

  /** Runs the calls that were deferred to the end of the turn. */
  endTurn(): void {
    for (const callback of this.deferred.splice(0)) callback();
  }

  /** One turn of the event loop: the earliest timer, then the deferred calls. */
  turn(): void {
    this.fireNext();
    this.endTurn();
  }

  #remove(timer: { atMs: number; callback: () => void }): void {
    const at = this.timers.indexOf(timer);
    if (at >= 0) this.timers.splice(at, 1);
  }
}
