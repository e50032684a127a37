import { warnAboutOptions } from '../runtime/option-warnings.js';
import { LeaseLostError } from './errors.js';
import type { StoreLease } from './lease.js';
import { holdFirstPlace } from './lock.js';
import { CALL_OPTIONS } from './option-types.js';
import { signalOf } from './signals.js';
import type { StoreClient } from './store-client.js';
import type { StoreItem } from './store-item.js';
import type { StoreValue } from './transaction.js';
import { firstOf, followFirst, type Place, prefixOf } from './wait-queue.js';
import type { WatchOptions } from './watch.js';

export interface ElectionOptions {
  /** How long after the leader crashes or disconnects the next one takes over. Default: 10 s. */
  readonly ttlMs?: number;
}

/** Leadership won in an {@link Election}. It lasts until it is resigned or its lease is lost. */
export class Leadership {
  /** The fencing token, larger than that of every earlier leader: see `HeldLock.token`. */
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

  /** Aborted when leadership is lost or resigned. */
  get signal(): AbortSignal {
    return this.#lease.signal;
  }

  get isHeld(): boolean {
    return this.#lease.isValid;
  }

  /** Changes the value that observers see. Rejects with LeaseLostError if leadership is lost. */
  async proclaim(value: StoreValue): Promise<void> {
    const { key, token } = this.#place;
    // A deleted item must not be recreated: another candidate may be the leader by now.
    const { succeeded } = await this.#store.transaction({
      if: [{ key, createdRevision: token }],
      do: [{ put: key, value, lease: this.#lease }],
    });
    if (!succeeded) throw new LeaseLostError('leadership is lost: its item was deleted');
  }

  /** Passes leadership to the next candidate. */
  async resign(): Promise<void> {
    await this.#lease.end();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.resign();
  }
}

/** @deprecated Use {@link Leadership}, which is the same class. */
export const Office = Leadership;
/** @deprecated Use {@link Leadership}, which is the same class. */
export type Office = Leadership;

/** Elects one leader at a time among all candidates that campaign under a name. */
export class Election {
  readonly name: string;
  readonly #store: StoreClient;
  readonly #options: ElectionOptions;
  readonly #prefix: string;

  constructor(store: StoreClient, name: string, options: ElectionOptions = {}) {
    warnAboutOptions('StoreClient.election', options, { ttlMs: 'number' });
    this.#store = store;
    this.name = name;
    this.#options = options;
    this.#prefix = prefixOf('elections', name);
  }

  /** Waits until this process is elected. Observers see `value`, for example an address. */
  async campaign(
    value: StoreValue,
    options: ElectionOptions & { readonly signal?: AbortSignal } = {},
  ): Promise<Leadership> {
    warnAboutOptions('Election.campaign', options, { ...CALL_OPTIONS, ttlMs: 'number' });
    const all = { ...this.#options, ...options, value };
    const { lease, place } = await holdFirstPlace(this.#store, this.#prefix, all);
    return new Leadership(this.#store, lease, place);
  }

  /** The current leader's item, with its latest value; undefined if there is no leader. */
  leader(): Promise<StoreItem | undefined> {
    return firstOf(this.#store, this.#prefix);
  }

  /**
   * Yields the leader's item now and after every change; undefined while there is no leader. Every
   * leader and every proclaimed value is yielded in order, provided that the caller keeps up with
   * the servers' change history: see `StoreClient.watch`.
   */
  observe(
    options: Pick<WatchOptions, 'signal'> = {},
  ): AsyncGenerator<StoreItem | undefined, void, undefined> {
    warnAboutOptions('Election.observe', options, CALL_OPTIONS);
    return followFirst(this.#store, this.#prefix, signalOf(options));
  }
}
