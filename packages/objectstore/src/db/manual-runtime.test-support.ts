import { setImmediate } from 'node:timers/promises';
import { type Logger, nodeRuntime, type Runtime } from 'kontiki';

interface Scheduled {
  readonly dueMs: number;
  readonly callback: () => void;
  readonly isBackground: boolean;
}

/** A runtime whose time passes only in `advance`. Both of its clocks start at 0. */
export class ManualRuntime implements Runtime {
  /** The timers that have neither fired nor been cancelled. */
  readonly scheduled = new Set<Scheduled>();
  readonly random = nodeRuntime().random;
  readonly clock = { nowMs: () => this.#nowMs, wallTimeMs: () => this.#nowMs };
  readonly timers: Runtime['timers'] = {
    schedule: (delayMs, callback, isBackground = false) => {
      const timer = { dueMs: this.#nowMs + delayMs, callback, isBackground };
      this.scheduled.add(timer);
      this.#onSchedule?.();
      return { cancel: () => void this.scheduled.delete(timer) };
    },
    defer: (callback) => void setImmediate().then(callback),
    enqueue: queueMicrotask,
  };
  #nowMs = 0;
  #onSchedule: (() => void) | undefined;

  /** Fires the timers that become due. Before and after each, promises without I/O settle. */
  async advance(ms: number): Promise<void> {
    const endMs = this.#nowMs + ms;
    for (;;) {
      await setImmediate();
      const [next] = [...this.scheduled].sort((a, b) => a.dueMs - b.dueMs);
      if (next === undefined || next.dueMs > endMs) break;
      this.scheduled.delete(next);
      this.#nowMs = next.dueMs;
      next.callback();
    }
    this.#nowMs = endMs;
  }

  /** Advances to each timer as it is scheduled, until `work` has settled. */
  async finish<Result>(work: Promise<Result>): Promise<Result> {
    let isSettled = false;
    const settled = Promise.allSettled([work]).then(() => (isSettled = true));
    while (!isSettled) {
      const [next] = this.scheduled;
      if (next !== undefined) await this.advance(next.dueMs - this.#nowMs);
      else await Promise.race([settled, new Promise<void>((wake) => (this.#onSchedule = wake))]);
    }
    return await work;
  }
}

/** A logger that adds each message to `lines`, after its level. */
export function loggerInto(lines: string[]): Logger {
  return { isEnabled: () => true, log: (level, text) => void lines.push(`${level} ${text}`) };
}
