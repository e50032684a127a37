import { LeaseLostError } from './errors.js';
import type { StoreLease } from './lease.js';
import { holdFirstPlace } from './lock.js';
import type { StoreClient } from './store-client.js';
import type { StoreItem } from './store-item.js';
import type { StoreValue } from './transaction.js';
import { firstOf, followFirst, type Place, prefixOf } from './wait-queue.js';
import type { WatchOptions } from './watch.js';

export interface ElectionOptions {
  /**
   * The next one takes over so long after the leader died or lost its connection. Default: 10 s.
   */
  readonly ttlMs?: number;
}

/** The office of the one who was elected. */
export class Office {
  /** Larger than that of every earlier leader: see `HeldLock.token`. */
  readonly token: number;
  readonly #store: StoreClient;
  readonly #lease: StoreLease;
  readonly #place: Place;

  /** @internal */
  constructor(store: StoreClient, lease: StoreLease, place: Place) {
    this.token = place.token;
    this.#store = store;
    this.#lease = lease;
    this.#place = place;
  }

  /** Aborted when the office is lost or given up. */
  get signal(): AbortSignal {
    return this.#lease.signal;
  }

  get isHeld(): boolean {
    return this.#lease.isValid;
  }

  /**
   * Changes what others read of the leader. Rejects with LeaseLostError when it is none any more.
   */
  async proclaim(value: StoreValue): Promise<void> {
    const { key, token } = this.#place;
    // A place that was deleted must not come back: somebody else may lead.
    const { succeeded } = await this.#store.transaction({
      if: [{ key, createdRevision: token }],
      do: [{ put: key, value, lease: this.#lease }],
    });
    if (!succeeded) throw new LeaseLostError('the office is lost: its item was deleted');
  }

  /** Gives the office to whoever waits next. */
  async resign(): Promise<void> {
    await this.#lease.end();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.resign();
  }
}

/** One leader at a time among all who campaign under a name. */
export class Election {
  readonly name: string;
  readonly #store: StoreClient;
  readonly #options: ElectionOptions;
  readonly #prefix: string;

  constructor(store: StoreClient, name: string, options: ElectionOptions = {}) {
    this.#store = store;
    this.name = name;
    this.#options = options;
    this.#prefix = prefixOf('elections', name);
  }

  /** Waits until this process is elected. `value` is what others read: an address, for example. */
  async campaign(
    value: StoreValue,
    options: { readonly signal?: AbortSignal } = {},
  ): Promise<Office> {
    const all = { ...this.#options, ...options, value };
    const { lease, place } = await holdFirstPlace(this.#store, this.#prefix, all);
    return new Office(this.#store, lease, place);
  }

  /** Who leads now, with what was proclaimed last; undefined when nobody does. */
  leader(): Promise<StoreItem | undefined> {
    return firstOf(this.#store, this.#prefix);
  }

  /**
   * Tells who leads, now and whenever that changes; undefined while nobody does. It tells of every
   * leader and of all that is proclaimed, in order, as long as it is asked before the servers have
   * forgotten the change: see `StoreClient.watch`.
   */
  observe(
    options: Pick<WatchOptions, 'signal'> = {},
  ): AsyncGenerator<StoreItem | undefined, void, undefined> {
    return followFirst(this.#store, this.#prefix, options);
  }
}
