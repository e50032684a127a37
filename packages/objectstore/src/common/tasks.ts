/** Limits on background work. */
import type { Logger, Runtime, Timer } from 'kontiki';
import { isStoreError, messageOf } from '../model/errors.js';
import { sleep } from './time.js';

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
  readonly #timers = new Set<Timer>();
  readonly #runtime: Runtime;
  readonly #logger: Logger;
  readonly #closed: AbortSignal;

  /** Once `closed` has aborted, no timer starts a task, and no failure is logged. */
  constructor(runtime: Runtime, logger: Logger, closed: AbortSignal) {
    this.#runtime = runtime;
    this.#logger = logger;
    this.#closed = closed;
    closed.addEventListener('abort', () => {
      for (const timer of this.#timers) timer.cancel();
    });
  }

  add(what: string, task: Promise<unknown>): void {
    const done: Promise<void> = task
      .catch((error) => this.#report(what, error))
      .then(() => void this.#running.delete(done));
    this.#running.add(done);
  }

  after(delayMs: number, what: string, task: () => Promise<unknown>): void {
    if (this.#closed.aborted) return;
    const run = (): void => {
      this.#timers.delete(timer);
      this.add(what, task());
    };
    const timer = this.#runtime.timers.schedule(delayMs, run, true);
    this.#timers.add(timer);
  }

  /** The interval is the pause between two runs, so that runs never overlap. */
  every(
    intervalMs: number,
    what: string,
    task: () => Promise<unknown>,
    firstMs = intervalMs,
  ): void {
    this.after(firstMs, what, () => task().finally(() => this.every(intervalMs, what, task)));
  }

  async settled(): Promise<void> {
    while (this.#running.size > 0) await Promise.all(this.#running);
  }

  #report(what: string, error: unknown): void {
    if (this.#closed.aborted) return;
    // Only an error that the store does not expect needs its stack.
    const details = isStoreError(error) ? undefined : { error };
    this.#logger.log('warn', `failed to ${what}: ${messageOf(error)}`, details);
  }
}

/** Works on `count` items at a time. After a failure it begins no more, and waits for the rest. */
export function inParallel<Item>(
  items: readonly Item[],
  count: number,
  work: (item: Item) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const run = async (): Promise<void> => {
    try {
      while (next < items.length) await work(items[next++] as Item);
    } finally {
      next = items.length;
    }
  };
  return allFinished(Array.from({ length: count }, run));
}

/** Like `Promise.all`, but it rejects only when all have settled. */
export async function allFinished(tasks: readonly Promise<unknown>[]): Promise<void> {
  for (const outcome of await Promise.allSettled(tasks)) {
    if (outcome.status === 'rejected') throw outcome.reason;
  }
}
