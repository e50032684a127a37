import { ManualRuntime } from '../common/manual-runtime.test-support.js';
import type { Runtime } from '../common/runtime.js';
import { SeededRandom } from '../common/seeded-random.js';

/** Drives the manual clock for asynchronous code: ticks and microtasks are Node's own. */
export class VirtualRuntime implements Runtime {
  readonly #manual = new ManualRuntime();

  readonly clock = { nowMs: () => this.#manual.now, wallTimeMs: () => this.#manual.now };
  readonly timers = {
    schedule: this.#manual.runtime.timers.schedule,
    defer: (callback: () => void) => void setImmediate(callback),
    enqueue: (callback: () => void) => queueMicrotask(callback),
  };
  readonly random = new SeededRandom(1);

  /** The number of pending timers. */
  get timerCount(): number {
    return this.#manual.timers.length;
  }

  /** Runs all work that needs no time to pass. */
  async settle(): Promise<void> {
    for (let tick = 0; tick < 12; tick++) await new Promise((resolve) => setImmediate(resolve));
  }

  /** Moves the clock until `promise` is settled. Fails after a minute of virtual time. */
  async until<T>(promise: Promise<T>): Promise<T> {
    let settled = false;
    const done = () => {
      settled = true;
    };
    promise.then(done, done);
    await this.settle();
    for (let stepMs = 0; !settled && stepMs < 60_000; stepMs += 10) await this.advance(10);
    if (!settled) throw new Error('still not settled after a minute');
    return promise;
  }

  /** Moves the clock, timer by timer, and settles after each. */
  async advance(byMs: number): Promise<void> {
    const endMs = this.#manual.now + byMs;
    await this.settle();
    while (this.#manual.fireNext(endMs)) await this.settle();
    this.#manual.now = endMs;
    await this.settle();
  }
}
