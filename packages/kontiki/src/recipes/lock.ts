import { LeaseLostError } from './errors.js';
import type { StoreLease } from './lease.js';
import type { StoreClient } from './store-client.js';
import type { StoreValue } from './transaction.js';
import { enqueue, type Place, placeOf, prefixOf, waitForTurn } from './wait-queue.js';

const DEFAULT_TTL_MS = 10_000;

export interface LockOptions {
  /**
   * The lock is free again so long after its holder died or lost its connection. Default: 10 s.
   */
  readonly ttlMs?: number;
  /** Ends the waiting. */
  readonly signal?: AbortSignal;
  /** Others can read it: who holds the lock. */
  readonly value?: StoreValue;
}

/** A lock that this process has. */
export class HeldLock {
  readonly name: string;
  /**
   * The fencing token: larger than that of every earlier holder. Hand it to what the lock protects,
   * and have it refuse lower ones: only that is safe when a process stands still while its lock
   * ends.
   */
  readonly token: number;
  readonly #lease: StoreLease;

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

  /** Gives the lock to whoever waits next. */
  async release(): Promise<void> {
    await this.#lease.end();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }
}

/**
 * Stands in a line with a lease of its own until it is first. A place that is lost meanwhile, as by
 * servers that were away for too long, held nothing: it lines up again.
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
        const place = await waitForTurn(store, prefix, last, lease, signal);
        return { place, lease };
      });
    } catch (error) {
      if (!(error instanceof LeaseLostError)) throw error;
    }
    options.signal?.throwIfAborted();
  }
}

/**
 * Does something with a new lease, until that is over or the caller's signal is aborted. A lease
 * that ended meanwhile holds nothing, whatever the servers said last.
 */
async function withLease<T>(
  store: StoreClient,
  options: LockOptions,
  action: (lease: StoreLease, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const { ttlMs = DEFAULT_TTL_MS, signal } = options;
  const lease = await store.lease(ttlMs, options);
  try {
    const signals = signal === undefined ? [lease.signal] : [lease.signal, signal];
    const result = await action(lease, AbortSignal.any(signals));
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
  const prefix = prefixOf('locks', name);
  const { place, lease } = await holdFirstPlace(store, prefix, options);
  return new HeldLock(name, place.token, lease);
}

/** See `StoreClient.tryLock`. */
export async function tryLock(
  store: StoreClient,
  name: string,
  options: LockOptions = {},
): Promise<HeldLock | undefined> {
  const prefix = prefixOf('locks', name);
  if ((await store.list(prefix, { ...options, limit: 1 })).items.length > 0) return undefined;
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
