import { InvalidArgumentError } from '../common/errors.js';
import { HistoryCompactedError, LeaseLostError } from './errors.js';
import type { StoreLease } from './lease.js';
import type { StoreCallOptions, StoreClient } from './store-client.js';
import { StoreItem } from './store-item.js';
import { keyOf } from './store-key.js';
import type { StoreValue } from './transaction.js';

/** A position in a wait queue. The first position holds the lock or leadership. */
export interface Place {
  readonly key: string;
  /** The fencing token, which increases with each position. */
  readonly token: number;
}

/** The key prefix of a wait queue or message queue. A name may contain any character, even `/`. */
export function prefixOf(kind: 'locks' | 'elections' | 'queues', name: string): string {
  if (name === '') throw new InvalidArgumentError(`the name of one of the ${kind} is empty`);
  return `${kind}/${keyOf(name).replaceAll('%', '%25').replaceAll('/', '%2F')}/`;
}

/** The position that an item of a wait queue represents. */
export function placeOf({ key, createdRevision }: StoreItem): Place {
  return { key, token: createdRevision };
}

/**
 * Joins the wait queue at `prefix` for the lifetime of the lease. Rejects with the signal's reason,
 * in which case the item may still have been created.
 */
export async function enqueue(
  store: StoreClient,
  prefix: string,
  value: StoreValue,
  lease: StoreLease,
  signal: AbortSignal,
): Promise<Place> {
  const operation = { put: prefix, value, sequential: true, lease };
  const { results, revision } = await store.transaction({ do: [operation] }, { signal });
  lease.holdsItem();
  return { key: results[0]?.items[0]?.key ?? '', token: revision };
}

/** The first item of the wait queue. */
export async function firstOf(store: StoreClient, prefix: string): Promise<StoreItem | undefined> {
  return (await store.list(prefix, { limit: 1 })).items[0];
}

/**
 * Waits until all earlier positions are gone, watching only the predecessor. Returns the first
 * position, which may be an earlier one of the same lease if a write's reply was lost. Throws
 * LeaseLostError if the position itself is gone, or the signal's reason.
 */
export async function waitUntilFirst(
  store: StoreClient,
  prefix: string,
  last: Place,
  lease: StoreLease,
  signal: AbortSignal,
): Promise<Place> {
  let place = last;
  for (;;) {
    const before = { key: prefix, prefix: true, before: place.key, reverse: true, limit: 1 };
    const { ranges, revision } = await store.readRanges([before, { key: place.key }], { signal });
    if (ranges[1]?.items.length !== 1) throw new LeaseLostError('the queue position is lost');
    const previous = ranges[0]?.items[0];
    if (previous === undefined) return place;
    if (previous.leaseId === lease.id) {
      place = placeOf(new StoreItem(previous));
      continue;
    }
    await store.watches.nextChange(previous.key, { after: revision, signal });
  }
}

/**
 * Yields the first item of the wait queue, now and whenever it changes; undefined while the queue
 * is empty. An item is missed only if the caller falls behind the servers' change history.
 */
export async function* followFirst(
  store: StoreClient,
  prefix: string,
  options: StoreCallOptions,
): AsyncGenerator<StoreItem | undefined, void, undefined> {
  let yielded: number | undefined;
  for (;;) {
    try {
      for await (const first of firstFromNow(store, prefix, options)) {
        const revision = first?.revision ?? 0;
        if (revision !== yielded) yield first;
        yielded = revision;
      }
    } catch (error) {
      if (!(error instanceof HistoryCompactedError)) throw error;
    }
  }
}

/**
 * Yields the first item after each write. Tracks the whole queue, because an item that was first
 * only briefly cannot be read later. For a long queue, ends once its first page has drained.
 */
async function* firstFromNow(
  store: StoreClient,
  prefix: string,
  options: StoreCallOptions,
): AsyncGenerator<StoreItem | undefined, void, undefined> {
  const { items, more, ...page } = await store.list(prefix, options);
  // New items always go last, so the map's insertion order is the queue order.
  const queue = new Map(items.map((item) => [item.key, item]));
  yield items[0];
  let after = page.revision;
  for (;;) {
    const { changes, revision } = await store.watches.changesAfter(prefix, {
      ...options,
      prefix: true,
      after,
    });
    for (const [i, change] of changes.entries()) {
      const { key, item } = change;
      if (item === undefined) queue.delete(key);
      else if (!more || queue.has(key)) queue.set(key, item);
      // One write may end several leases: skip its intermediate states.
      if (changes[i + 1]?.revision === change.revision) continue;
      if (more && queue.size === 0) return;
      yield queue.values().next().value;
    }
    after = revision;
  }
}
