import { randomFillSync } from 'node:crypto';
import type { Clock, Random, Runtime, Timer, Timers } from '../common/runtime.js';

const NANOSECONDS_PER_MS = 1e6;
const RANDOM_POOL_WORDS = 256;

// The global is a getter, and importing `node:process` opens the standard streams.
const { process } = globalThis;

/**
 * Monotonic time is `process.hrtime`, not `performance.now`: a worker thread's `performance.now`
 * has another origin, and times cross threads.
 */
const nodeClock: Clock = {
  nowMs: () => {
    // Destructuring would run the iterator protocol until V8 has optimized this.
    const time = process.hrtime();
    return time[0] * 1000 + time[1] / NANOSECONDS_PER_MS;
  },
  wallTimeMs: () => Date.now(),
};

/** The longest delay of a Node timer; a longer one fires immediately. */
const DELAY_MAX_MS = 2 ** 31 - 1;

const KEPT_LIST_MS = 60_000;
const RESOLVED = Promise.resolve();

/** Waits for any duration by chaining timers. */
function scheduleLong(delayMs: number, callback: () => void, background: boolean): Timer {
  let timer: Timer;
  const waitOn = (): void => {
    timer = nodeTimers.schedule(delayMs - DELAY_MAX_MS, callback, background);
  };
  timer = nodeTimers.schedule(DELAY_MAX_MS, waitOn, background);
  return { cancel: () => timer.cancel() };
}

const nodeTimers: Timers = {
  schedule(delayMs: number, callback: () => void, background = false): Timer {
    if (delayMs > DELAY_MAX_MS) return scheduleLong(delayMs, callback, background);
    // Node counts whole milliseconds; round up, since a timer that fires early must be set again.
    const timeout = setTimeout(callback, Math.max(0, Math.ceil(delayMs)));
    if (background) timeout.unref();
    // After `unref`, Node keeps its timer list for this duration; otherwise a timeout per write
    // would recreate the list each time.
    return { cancel: () => clearTimeout(delayMs <= KEPT_LIST_MS ? timeout.unref() : timeout) };
  },
  defer: (callback) => {
    setImmediate(callback);
  },
  // `queueMicrotask` creates an async resource and runs its hooks, which costs much more.
  enqueue: (callback) => void RESOLVED.then(callback),
};

/**
 * Cryptographic random numbers, drawn in blocks because one system call per number would be slow.
 */
class NodeRandom implements Random {
  readonly #pool = new Uint32Array(RANDOM_POOL_WORDS);
  #next = RANDOM_POOL_WORDS;

  nextUint32(): number {
    if (this.#next === RANDOM_POOL_WORDS) {
      randomFillSync(this.#pool);
      this.#next = 0;
    }
    const value = this.#pool[this.#next] ?? 0;
    this.#pool[this.#next++] = 0;
    return value;
  }

  bytes(count: number): Uint8Array {
    return randomFillSync(new Uint8Array(count));
  }
}

/** The runtime of Node: system clock, event-loop timers and cryptographic randomness. */
export function nodeRuntime(): Runtime {
  return { clock: nodeClock, timers: nodeTimers, random: new NodeRandom() };
}
