import type { Logger } from '../common/logger.js';
import type { Runtime, Timer } from '../common/runtime.js';
import type { Histogram } from '../metrics/histogram.js';
import { ProcessPausedError } from './errors.js';

export interface PauseMonitorOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** A timer that is late by more than this indicates a pause. */
  readonly thresholdMs: number;
  /** After a longer pause, leaders step down. */
  readonly stepDownMs: number;
  /** After a longer pause, the server closes. */
  readonly closeMs: number;
  /** Records stall durations in milliseconds, including those too short to be logged. */
  readonly stalls: Histogram;
  /** Whether the pause was announced to the other members, as that of a migration is. */
  isExcused?(): boolean;
  stepDown(): void;
  close(failure: ProcessPausedError): void;
}

/** Short, because the part of a stall before the timer was due is not seen (Ratis: 300 ms). */
const INTERVAL_MAX_MS = 100;
/** Normal timer jitter is below this. */
const STALL_MIN_MS = 20;

/** Detects process pauses and a blocked event loop (spec: consensus 1.7). */
export class PauseMonitor {
  readonly #options: PauseMonitorOptions;
  readonly #intervalMs: number;
  #timer: Timer | undefined;

  constructor(options: PauseMonitorOptions) {
    this.#options = options;
    this.#intervalMs = Math.min(INTERVAL_MAX_MS, options.thresholdMs);
  }

  start(): void {
    const { runtime } = this.#options;
    const dueMs = runtime.clock.nowMs() + this.#intervalMs;
    const wake = () => {
      this.start();
      this.#check(runtime.clock.nowMs() - dueMs);
    };
    this.#timer = runtime.timers.schedule(this.#intervalMs, wake, true);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #check(pauseMs: number): void {
    const { thresholdMs, stepDownMs, closeMs, logger, stalls } = this.#options;
    if (pauseMs >= STALL_MIN_MS) stalls.record(pauseMs);
    if (pauseMs <= thresholdMs) return;
    const text = `the process was paused for ${Math.round(pauseMs)} ms`;
    const isExcused = this.#options.isExcused?.() === true;
    if (pauseMs > closeMs && !isExcused) {
      const failure = new ProcessPausedError(
        `${text}, longer than raft.server.close.threshold (${closeMs} ms): start the server ` +
          'again, and raise that setting if it should go on after such a pause',
      );
      logger.log('error', `closing: ${failure.message}`, { pauseMs });
      this.#options.close(failure);
      return;
    }
    logger.log('warn', text, { pauseMs });
    if (pauseMs > stepDownMs && !isExcused) this.#options.stepDown();
  }
}
