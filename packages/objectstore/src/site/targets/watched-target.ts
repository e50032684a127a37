/** Ends every call of a target that hangs, and every call whose signal aborts. */
import type { Runtime, Timer } from 'kontiki';
import { addAbortListener, removeAbortListener } from '../../common/signals.js';
import { durationText } from '../../model/text.js';
import {
  type ByteRange,
  type ListedFile,
  type PutOptions,
  type Target,
  unavailable,
} from './target.js';

/** A write gets this time for each slice, and any other call as a whole. */
const STALL_MS = 120_000;
/** A read gets more time for its bytes, as if they came at this rate. */
const SLOWEST_BYTES_PER_MS = 32;

interface Watch {
  readonly signal: AbortSignal;
  /** Stops the clock while `wait` runs, and starts it anew. */
  excuse(wait: Promise<void>): Promise<void>;
}

export class WatchedTarget {
  readonly #target: Target;
  readonly #url: string;
  readonly #timers: Runtime['timers'];
  readonly #signal: AbortSignal;

  constructor(target: Target, url: string, { timers }: Runtime, signal: AbortSignal) {
    this.#target = target;
    this.#url = url;
    this.#timers = timers;
    this.#signal = signal;
  }

  put(name: string, bytes: Buffer, options: Partial<Omit<PutOptions, 'signal'>>): Promise<void> {
    return this.#watch(STALL_MS, new AbortController(), ({ signal, excuse }) => {
      const pace = (count: number) => excuse(options.pace?.(count) ?? Promise.resolve());
      return this.#target.put(name, bytes, { ...options, signal, pace });
    });
  }

  get(name: string, range?: ByteRange): Promise<Buffer | undefined> {
    const timeoutMs = STALL_MS + (range ? range.end - range.start : 0) / SLOWEST_BYTES_PER_MS;
    return this.#watch(timeoutMs, new AbortController(), ({ signal }) =>
      this.#target.get(name, signal, range),
    );
  }

  async *list(folder: string, after?: string): AsyncGenerator<ListedFile> {
    const controller = new AbortController();
    const pages = this.#target.list(folder, controller.signal, after)[Symbol.asyncIterator]();
    for (;;) {
      const page = await this.#watch(STALL_MS, controller, () => pages.next());
      if (page.done) return;
      yield* page.value;
    }
  }

  delete(name: string): Promise<boolean> {
    return this.#watch(STALL_MS, new AbortController(), ({ signal }) =>
      this.#target.delete(name, signal),
    );
  }

  extendLock(name: string, untilMs: number): Promise<void> {
    return this.#watch(STALL_MS, new AbortController(), ({ signal }) =>
      this.#target.extendLock(name, untilMs, signal),
    );
  }

  async #watch<Result>(
    timeoutMs: number,
    controller: AbortController,
    call: (watch: Watch) => Promise<Result>,
  ): Promise<Result> {
    this.#signal.throwIfAborted();
    const { signal } = controller;
    let timer: Timer | undefined;
    let hasEnded = false;
    let fail: (reason: unknown) => void = () => undefined;
    const failed = new Promise<never>((_, reject) => {
      fail = (reason) => {
        reject(reason);
        controller.abort(reason);
      };
    });
    const stop = (): void => fail(this.#signal.reason);
    const start = (): void => {
      const problem = `${this.#url} has not answered for ${durationText(timeoutMs)}`;
      const next = 'Check the target, and the network or the mount that leads to it';
      timer = this.#timers.schedule(timeoutMs, () => fail(unavailable(problem, next)));
    };
    const excuse = async (wait: Promise<void>): Promise<void> => {
      timer?.cancel();
      await wait;
      signal.throwIfAborted();
      if (!hasEnded) start();
    };
    addAbortListener(this.#signal, stop);
    start();
    try {
      return await Promise.race([failed, call({ signal, excuse })]);
    } finally {
      hasEnded = true;
      timer?.cancel();
      removeAbortListener(this.#signal, stop);
    }
  }
}
