import type { Runtime, Timer } from 'kontiki';
import { addAbortListener, removeAbortListener } from './signals.js';

/** Resolves after the delay; rejects with the signal's reason as soon as it aborts. */
export function sleep(runtime: Runtime, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const abort = (): void => {
      timer.cancel();
      reject(signal?.reason);
    };
    const timer = runtime.timers.schedule(delayMs, () => {
      removeAbortListener(signal, abort);
      resolve();
    });
    addAbortListener(signal, abort);
  });
}

/** The longest that a loop with `pacer` keeps the event loop, besides its last step. */
const SLICE_MS = 10;

/** For a long loop without I/O: awaited after each step, it lets other work run now and then. */
export function pacer(runtime: Runtime): () => Promise<void> | undefined {
  let sinceMs = runtime.clock.nowMs();
  const pause = async (): Promise<void> => {
    await sleep(runtime, 0);
    sinceMs = runtime.clock.nowMs();
  };
  return () => (runtime.clock.nowMs() - sinceMs < SLICE_MS ? undefined : pause());
}

/** The pause before retry number `attempt`, from 0: it doubles from 10 ms up to `maxMs`. */
export function backoffMs(attempt: number, maxMs = 250): number {
  return Math.min(maxMs, 10 * 2 ** attempt);
}

/** The result of a task, or undefined if it has none in time. The task then goes on. */
export async function within<Result>(
  { timers }: Pick<Runtime, 'timers'>,
  timeoutMs: number,
  task: Promise<Result>,
): Promise<Result | undefined> {
  let timer: Timer | undefined;
  const late = new Promise<undefined>((resolve) => {
    timer = timers.schedule(timeoutMs, () => resolve(undefined));
  });
  return await Promise.race([task, late]).finally(() => timer?.cancel());
}
