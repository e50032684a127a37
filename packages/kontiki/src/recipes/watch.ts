import { unlessAborted } from '../runtime/abort.js';
import { HistoryCompactedError } from './errors.js';
import { signalOf } from './signals.js';
import { keyProblem } from './store/check-command.js';
import type { WatchTarget } from './store/target-map.js';
import type { StoreChange } from './store-item.js';
import { keyOf } from './store-key.js';
import { type Changes, changesOf, type WatchingStore, WatchSet } from './watch-set.js';

export interface WatchOptions {
  /** Watches all keys that start with the given key. */
  readonly prefix?: boolean;
  /**
   * Reports changes after this revision; pass that of your last read to miss nothing. By default
   * the watch starts when the first change is requested from the iterator.
   */
  readonly after?: number;
  /** Ends the watch, which then throws the signal's reason. */
  readonly signal?: AbortSignal;
}

type WaitOptions = WatchOptions & { readonly after: number };

/** All watches of one client, including those of its locks and elections. */
export class Watches {
  readonly #store: WatchingStore;
  readonly #sets: WatchSet[] = [];
  /** A read of the current revision that the running call stack has sent. */
  #revision: Promise<number> | undefined;

  constructor(store: WatchingStore) {
    this.#store = store;
  }

  /** See `StoreClient.watch`. */
  async *watch(key: string, options: WatchOptions): AsyncGenerator<StoreChange, void, undefined> {
    let after = options.after ?? (await unlessAborted(this.#currentRevision(), options.signal));
    for (;;) {
      const { changes, revision } = await this.changesAfter(key, { ...options, after });
      yield* changes;
      after = revision;
    }
  }

  /** Waits for the next changes after `after`. The changes of one write are never split. */
  changesAfter(key: string, options: WaitOptions): Promise<Changes> {
    const { after, signal } = options;
    const target = { key: keyOf(key), prefix: Boolean(options.prefix) };
    const isValid = keyProblem(key, target.prefix) === undefined && Number.isFinite(after);
    if (!isValid) return this.#alone(target, options);
    let set =
      this.#sets.find((one) => one.has(target)) ?? this.#sets.find((one) => one.canAdd(target));
    if (set === undefined) {
      set = new WatchSet(this.#store);
      this.#sets.push(set);
    }
    return set.wait(target, after, signal);
  }

  /**
   * Waits for a change after a revision. Compacted history counts as a change, since the caller
   * rereads the state anyway.
   */
  async nextChange(key: string, options: WaitOptions): Promise<void> {
    try {
      await this.changesAfter(key, options);
    } catch (error) {
      if (!(error instanceof HistoryCompactedError)) throw error;
    }
  }

  /** Watches that start together share one read. */
  #currentRevision(): Promise<number> {
    if (this.#revision !== undefined) return this.#revision;
    const reading = this.#store.read({ case: 'ranges', value: {} });
    this.#revision = reading.then(({ revision }) => revision);
    this.#store.runtime.timers.enqueue(() => {
      this.#revision = undefined;
    });
    return this.#revision;
  }

  /** One poll for a watch that the server may reject, which must not end the other watches. */
  async #alone(target: WatchTarget, options: WaitOptions): Promise<Changes> {
    const value = { ...target, afterRevision: options.after, waitMs: this.#store.watchMs };
    const reply = await this.#store.read({ case: 'watch', value }, signalOf(options));
    if (reply.compactedRevision > 0) throw new HistoryCompactedError(reply.compactedRevision);
    return { changes: reply.changes.flatMap(changesOf), revision: reply.revision };
  }
}
