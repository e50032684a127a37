import type { Worker } from 'node:worker_threads';
import type { Timer, Timers } from '../../common/runtime.js';

/** Checks are counted, and not seconds, so that a pause of the process is not held against it. */
export const STALL_CHECK_MS = 5_000;
const CHECKS_TO_STALL = 6;
/** A start loads code, which takes long on a machine that is short of CPU. */
const CHECKS_TO_START = 24;

export interface StallWatchOptions {
  readonly worker: Pick<Worker, 'on'>;
  readonly timers: Pick<Timers, 'schedule'>;
  /** Makes the thread send any message. */
  ask(): void;
  /** Called at most once. */
  onStall(error: Error): void;
}

/**
 * Notices that a thread with sockets stands still. Its peers would wait on connections that look
 * healthy, so its owner then terminates it, which breaks them.
 *
 * That is only for threads that use nothing but `node:net` and `node:tls`. Node's HTTP parser does
 * not survive `terminate` (docs/platforms.md).
 */
export class StallWatch {
  readonly #options: StallWatchOptions;
  #timer: Timer;
  #checksMax = CHECKS_TO_START;
  #silentChecks = 0;

  constructor(options: StallWatchOptions) {
    this.#options = options;
    this.#timer = this.#schedule();
    options.worker.on('message', () => {
      this.#checksMax = CHECKS_TO_STALL;
      this.#silentChecks = 0;
    });
  }

  stop(): void {
    this.#timer.cancel();
  }

  #schedule(): Timer {
    return this.#options.timers.schedule(STALL_CHECK_MS, () => this.#check(), true);
  }

  #check(): void {
    if (this.#silentChecks === this.#checksMax) {
      const seconds = (this.#checksMax * STALL_CHECK_MS) / 1_000;
      this.#options.onStall(new Error(`it has not answered for ${seconds} s`));
      return;
    }
    this.#timer = this.#schedule();
    if (this.#silentChecks++ === 0) this.#options.ask();
  }
}
