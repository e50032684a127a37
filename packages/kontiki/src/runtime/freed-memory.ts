/** Returns the memory of a burst to the system, once the threads that served it have ended. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { messageOf } from '../common/errors.js';
import type { Logger } from '../common/logger.js';
import type { Timer, Timers } from '../common/runtime.js';
import { mayCallC } from './foreign-functions.js';

/** V8 begins a collection when buffers have grown by 64 MiB since the last one. */
const PRESSURE_BYTES = 128 * 1_024 * 1_024;
/**
 * Threads that were told to end together exit within the first time, and share their collections.
 * There are two, because the first may join one that has marked the buffers as alive already.
 */
const COLLECT_AFTER_MS = [1_000, 10_000];
/** V8 has by then ended those collections. */
const TRIM_AFTER_MS = 20_000;

/** Only glibc has the function. The lookup fails on musl, which keeps little freed memory. */
const TRIMMER = `
const { DynamicLibrary } = process.getBuiltinModule('node:ffi');
const signature = { arguments: ['pointer'], return: 'int32' };
let trim;
try {
  trim = new DynamicLibrary(null).getFunction('malloc_trim', signature);
} catch (error) {
  if (!/dlsym/.test(error.message)) throw error;
}
trim?.(0n);`;

/**
 * Makes V8 begin a full garbage collection. An idle process may otherwise keep dropped buffers for
 * hours, above all shared ones, which V8 does not count. The collection is incremental, so unlike
 * `gc()` it does not stop a process with a large heap. The buffer is never touched, and therefore
 * takes only address space.
 */
export function askForCollection(): void {
  Buffer.allocUnsafeSlow(PRESSURE_BYTES);
}

/**
 * Makes glibc return its free pages, which it otherwise keeps for good unless they lie at the end
 * of an arena. A thread of its own makes the call, because that takes long for many pages. Does
 * nothing on other systems, or if this process may not use `node:ffi`.
 */
export async function trimNativeHeap(): Promise<void> {
  // The thread does not inherit Node's options, so the user's choice is checked here.
  if (process.platform !== 'linux' || !mayCallC()) return;
  const execArgv = ['--disable-warning=ExperimentalWarning'];
  await once(new Worker(TRIMMER, { name: 'trim', eval: true, execArgv, env: {} }), 'exit');
}

/** Collects garbage and then trims the native heap, some time after the last call of `schedule`. */
export class FreedMemory {
  readonly #timers: Timers;
  readonly #logger: Pick<Logger, 'log'>;
  #steps: Timer[] = [];

  constructor(timers: Timers, logger: Pick<Logger, 'log'>) {
    this.#timers = timers;
    this.#logger = logger;
  }

  schedule(): void {
    this.cancel();
    const after = (delayMs: number, step: () => unknown): Timer =>
      this.#timers.schedule(delayMs, () => void this.#attempt(step), true);
    this.#steps = [
      ...COLLECT_AFTER_MS.map((delayMs) => after(delayMs, askForCollection)),
      after(TRIM_AFTER_MS, trimNativeHeap),
    ];
  }

  /** For a close, and for a load that has returned and will use that memory again. */
  cancel(): void {
    for (const step of this.#steps.splice(0)) step.cancel();
  }

  async #attempt(step: () => unknown): Promise<void> {
    try {
      await step();
    } catch (error) {
      this.#logger.log('warn', `the memory of an ended thread is kept: ${messageOf(error)}`);
    }
  }
}
