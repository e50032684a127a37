import { InvalidArgumentError, messageOf } from '../common/errors.js';
import { type OptionTypesOf, requireOptions, typeText } from '../common/option-checks.js';
import { warnAboutOptions, warnOnce } from '../runtime/option-warnings.js';
import { LeaseLostError } from './errors.js';
import type { StoreLease } from './lease.js';
import { signalOf, withSignals } from './signals.js';
import type { StoreClient } from './store-client.js';
import type { StoreValue } from './transaction.js';
import { enqueue, type Place, placeOf, prefixOf, waitUntilFirst } from './wait-queue.js';

const DEFAULT_TTL_MS = 10_000;

export interface LockOptions {
  /** How long after its holder crashes or disconnects the lock is released. Default: 10 s. */
  readonly ttlMs?: number;
  /** Aborts the wait for the lock. */
  readonly signal?: AbortSignal;
  /** A value that other clients can read, for example to identify the holder. */
  readonly value?: StoreValue;
}

const LOCK_OPTIONS: OptionTypesOf<LockOptions> = {
  ttlMs: 'number',
  signal: 'signal',
  value: 'any',
};

/** The work to do while a lock is held. */
export type LockCallback<T> = (lock: HeldLock) => Promise<T> | T;

/** A lock that this process holds. */
export class HeldLock {
  readonly name: string;
  /**
   * The fencing token: larger than that of every earlier holder. Pass it to the protected resource,
   * which must reject lower tokens. Nothing else is safe if a process is paused while its lock
   * expires.
   */
  readonly token: number;
  readonly #lease: StoreLease;
  #isReleased = false;

  constructor(name: string, token: number, lease: StoreLease) {
    this.name = name;
    this.token = token;
    this.#lease = lease;
  }

  /** Aborted when the lock is lost or released. */
  get signal(): AbortSignal {
    return this.#lease.signal;
  }

  get isHeld(): boolean {
    return this.#lease.isValid;
  }

  /**
   * Throws LeaseLostError if the lock has ended without being released.
   *
   * @internal
   */
  assertNotLost(): void {
    if (!this.#isReleased) this.#lease.assertValid();
  }

  /** Releases the lock to the next waiter. */
  async release(): Promise<void> {
    this.#isReleased ||= this.isHeld;
    await this.#lease.end();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }
}

/**
 * Joins the wait queue with a new lease and waits to be first. If the position is lost meanwhile,
 * for example in a long outage, nothing was held yet, so it enqueues again.
 */
export async function holdFirstPlace(
  store: StoreClient,
  prefix: string,
  options: LockOptions = {},
): Promise<{ readonly place: Place; readonly lease: StoreLease }> {
  for (;;) {
    try {
      return await withLease(store, options, async (lease, signal) => {
        const last = await enqueue(store, prefix, options.value ?? '', lease, signal);
        const place = await waitUntilFirst(store, prefix, last, lease, signal);
        return { place, lease };
      });
    } catch (error) {
      if (!(error instanceof LeaseLostError)) throw error;
    }
    options.signal?.throwIfAborted();
  }
}

/**
 * Runs `action` with a new lease, until the lease ends or the caller's signal is aborted. Throws if
 * the lease ended meanwhile, whatever the servers last replied.
 */
async function withLease<T>(
  store: StoreClient,
  options: LockOptions,
  action: (lease: StoreLease, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const { ttlMs = DEFAULT_TTL_MS, signal } = options;
  const lease = await store.lease(ttlMs, signalOf(options));
  try {
    const result = await withSignals([lease.signal, signal], (own) => action(lease, own.signal));
    lease.assertValid();
    return result;
  } catch (error) {
    store.abandon(lease);
    throw error;
  }
}

/** See `StoreClient.lock`. */
export async function lock(
  store: StoreClient,
  name: string,
  options?: LockOptions,
): Promise<HeldLock> {
  warnAboutOptions('StoreClient.lock', options, LOCK_OPTIONS);
  const prefix = prefixOf('locks', name);
  const { place, lease } = await holdFirstPlace(store, prefix, options);
  return new HeldLock(name, place.token, lease);
}

/** See `StoreClient.lock` with a callback. */
export async function withLock<T>(
  store: StoreClient,
  name: string,
  options: LockOptions | undefined,
  callback: LockCallback<T>,
): Promise<T> {
  requireOptions('StoreClient.lock', options, LOCK_OPTIONS);
  if (typeof callback !== 'function') {
    throw new InvalidArgumentError(`the callback must be a function, not ${typeText(callback)}`);
  }
  const held = await lock(store, name, options);
  try {
    const result = await callback(held);
    held.assertNotLost();
    return result;
  } finally {
    // The callback's result or error matters more: a lock that is not released expires.
    await held.release().catch((error: unknown) => {
      warnOnce(`a lock was not released, and will expire: ${messageOf(error)}`);
    });
  }
}

/** See `StoreClient.tryLock`. */
export async function tryLock(
  store: StoreClient,
  name: string,
  options: LockOptions = {},
): Promise<HeldLock | undefined> {
  warnAboutOptions('StoreClient.tryLock', options, LOCK_OPTIONS);
  const prefix = prefixOf('locks', name);
  if ((await store.list(prefix, { ...signalOf(options), limit: 1 })).items.length > 0)
    return undefined;
  const { lease, place, isFirst } = await withLease(store, options, async (own, signal) => {
    const taken = await enqueue(store, prefix, options.value ?? '', own, signal);
    const [first] = (await store.list(prefix, { limit: 1, signal })).items;
    const isFirst = first?.leaseId === own.id;
    return { lease: own, place: isFirst ? placeOf(first) : taken, isFirst };
  });
  if (isFirst) return new HeldLock(name, place.token, lease);
  await lease.end();
  return undefined;
}
