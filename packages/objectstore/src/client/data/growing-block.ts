import type { Timer, Timers } from 'kontiki';
import { StoreError } from '../../model/errors.js';

/**
 * The bytes of a block that is written while they still arrive. Each iteration begins with the
 * first, and ends only after `end`: a block that was abandoned never looks complete.
 */
export class GrowingBlock implements AsyncIterable<Uint8Array> {
  readonly #parts: Uint8Array[] = [];
  readonly #controller = new AbortController();
  readonly #waiters: (() => void)[] = [];
  #timer: Timer | undefined;
  #hasEnded = false;

  /** Aborts when it is abandoned. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  add(part: Uint8Array): void {
    if (this.signal.aborted) return;
    this.#parts.push(part);
    this.#wake();
  }

  end(): void {
    this.#timer?.cancel();
    this.#hasEnded = true;
    this.#wake();
  }

  abandon(): void {
    this.#timer?.cancel();
    this.#controller.abort(new StoreError('Unavailable', 'the bytes of a block did not all come'));
    this.#wake();
  }

  /**
   * Abandons the block unless it ends in time, so that no datanode keeps a stream open for a source
   * that has paused.
   */
  abandonAfter(delayMs: number, timers: Pick<Timers, 'schedule'>): void {
    this.#timer = timers.schedule(delayMs, () => this.abandon());
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void> {
    for (let next = 0; ; ) {
      this.signal.throwIfAborted();
      const part = this.#parts[next];
      if (part !== undefined) {
        next++;
        yield part;
      } else if (this.#hasEnded) return;
      else await new Promise<void>((resolve) => this.#waiters.push(resolve));
    }
  }

  #wake(): void {
    for (const resolve of this.#waiters.splice(0)) resolve();
  }
}
