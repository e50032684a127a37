/**
 * The library's interfaces to time and randomness. Everything nondeterministic goes through them,
 * so that the simulator can replace it. Library code must not read a clock, set a timer or draw a
 * random number in any other way.
 */

/** A monotonic clock and the wall clock. */
export interface Clock {
  /**
   * Monotonic time in fractional milliseconds from an arbitrary origin. It does not advance while
   * the machine is suspended.
   */
  nowMs(): number;
  /**
   * Wall clock time in milliseconds since the epoch; it may jump. Used only for display, file
   * comments, new ids, and detecting that the machine was suspended.
   */
  wallTimeMs(): number;
}

/** A scheduled timer. Cancelling it twice, or after it fired, does nothing. */
export interface Timer {
  cancel(): void;
}

/** Timers and event-loop scheduling. */
export interface Timers {
  /**
   * Calls `callback` once, after at least `delayMs`. A `background` timer does not keep the process
   * alive.
   */
  schedule(delayMs: number, callback: () => void, background?: boolean): Timer;
  /**
   * Calls `callback` after the I/O of the current event-loop tick, before the loop waits again
   * (`setImmediate` in Node).
   */
  defer(callback: () => void): void;
  /** Calls `callback` as soon as the current call stack is empty (`queueMicrotask` in Node). */
  enqueue(callback: () => void): void;
}

/** A source of random numbers: seeded in the simulator, cryptographic in production. */
export interface Random {
  /** Uniform integer in [0, 2^32). */
  nextUint32(): number;
  /** Returns `count` random bytes. */
  bytes(count: number): Uint8Array;
}

export interface Runtime {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
}

/** Uniform integer in [min, max], both inclusive (spec: E-1). */
export function randomInteger(random: Random, min: number, max: number): number {
  const span = Math.max(0, Math.floor(max) - Math.floor(min)) + 1;
  return Math.floor(min) + Math.floor((random.nextUint32() / 0x1_0000_0000) * span);
}
