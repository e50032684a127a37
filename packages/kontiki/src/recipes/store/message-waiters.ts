import type { Runtime, Timer } from '../../common/runtime.js';
import type { AwaitMessages } from './gen/store_pb.js';
import type { QueueIndex } from './queue-index.js';

/** The limit on waiting requests. */
const MAX_WAITING = 100_000;
/** If a woken client has not claimed its message after this long, the next one is woken. */
const REMINDER_MS = 250;

interface Waiting {
  readonly count: number;
  readonly wake: (available: number) => void;
  readonly timer: Timer;
}

/**
 * The clients that wait for messages. Each free message wakes one of them, so the cost of a message
 * does not depend on how many wait.
 */
export class MessageWaiters {
  readonly #runtime: () => Runtime;
  readonly #index: () => Pick<QueueIndex, 'oldest'>;
  /** By queue, in order of arrival. */
  readonly #waiting = new Map<string, Set<Waiting>>();
  readonly #reminders = new Map<string, Timer>();
  /** The number of messages that became free since the last `flush`, by queue. */
  readonly #freed = new Map<string, number>();
  #count = 0;

  constructor(runtime: () => Runtime, index: () => Pick<QueueIndex, 'oldest'>) {
    this.#runtime = runtime;
    this.#index = index;
  }

  /** Calls `wake` once, with the number of messages to claim: 0 on timeout. */
  add({ queue, count, waitMs }: AwaitMessages, wake: Waiting['wake']): void {
    const available = this.#index().oldest(queue, count).length;
    if (available > 0 || waitMs === 0 || this.#count >= MAX_WAITING) {
      wake(available);
      return;
    }
    const onTimeout = () => this.#wake(queue, waiting, 0);
    const waiting = {
      count,
      wake,
      timer: this.#runtime().timers.schedule(waitMs, onTimeout, true),
    };
    this.#waiting.set(queue, (this.#waiting.get(queue) ?? new Set<Waiting>()).add(waiting));
    this.#count += 1;
  }

  freed(queue: string): void {
    if (this.#waiting.has(queue)) this.#freed.set(queue, (this.#freed.get(queue) ?? 0) + 1);
  }

  /** Wakes clients for the freed messages that are still free at the end of a write. */
  flush(): void {
    if (this.#freed.size === 0) return;
    for (const [queue, count] of this.#freed) this.#offer(queue, count);
    this.#freed.clear();
  }

  wakeAll(): void {
    for (const [queue, all] of this.#waiting) for (const one of all) this.#wake(queue, one, 0);
  }

  #offer(queue: string, count: number): void {
    let left = this.#index().oldest(queue, count).length;
    if (left === 0) return;
    for (const waiting of this.#waiting.get(queue) ?? []) {
      const share = Math.min(left, waiting.count);
      this.#wake(queue, waiting, share);
      left -= share;
      if (left === 0) break;
    }
    if (!this.#waiting.has(queue)) return;
    const remind = () => this.#offer(queue, count);
    this.#reminders.get(queue)?.cancel();
    this.#reminders.set(queue, this.#runtime().timers.schedule(REMINDER_MS, remind, true));
  }

  #wake(queue: string, waiting: Waiting, available: number): void {
    const all = this.#waiting.get(queue);
    all?.delete(waiting);
    if (all?.size === 0) {
      this.#waiting.delete(queue);
      this.#reminders.get(queue)?.cancel();
      this.#reminders.delete(queue);
    }
    this.#count -= 1;
    waiting.timer.cancel();
    waiting.wake(available);
  }
}
