import type { Runtime } from 'kontiki';
import { sleep } from '../common/time.js';

/** A small block costs a seek, whatever its size. */
const MIN_COST_BYTES = 16 * 1024;
/** Shorter pauses add up. */
const MIN_PAUSE_MS = 20;

/** Slows its callers down to a rate. */
export class Throttle {
  readonly #runtime: Runtime;
  readonly #bytesPerMs: number;
  #freeAtMs = 0;

  constructor(runtime: Runtime, bytesPerSecond: number) {
    this.#runtime = runtime;
    this.#bytesPerMs = bytesPerSecond / 1000;
  }

  async take(bytes: number, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const nowMs = this.#runtime.clock.nowMs();
    const costMs = Math.max(bytes, MIN_COST_BYTES) / this.#bytesPerMs;
    this.#freeAtMs = Math.max(this.#freeAtMs, nowMs) + costMs;
    const pauseMs = this.#freeAtMs - nowMs;
    if (pauseMs >= MIN_PAUSE_MS) await sleep(this.#runtime, pauseMs, signal);
  }
}

/** Background work that a close must wait for. */
export class Tasks {
  readonly #running = new Set<Promise<void>>();
  readonly #onError: (what: string, error: unknown) => void;

  constructor(onError: (what: string, error: unknown) => void) {
    this.#onError = onError;
  }

  add(what: string, task: Promise<unknown>): void {
    const done: Promise<void> = task
      .catch((error) => this.#onError(what, error))
      .then(() => void this.#running.delete(done));
    this.#running.add(done);
  }

  async settled(): Promise<void> {
    while (this.#running.size > 0) await Promise.all(this.#running);
  }
}

/** Like `Promise.all`, but it rejects only when all have settled. */
export async function allFinished(tasks: readonly Promise<unknown>[]): Promise<void> {
  for (const outcome of await Promise.allSettled(tasks)) {
    if (outcome.status === 'rejected') throw outcome.reason;
  }
}
