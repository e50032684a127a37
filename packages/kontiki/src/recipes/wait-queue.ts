import { InvalidArgumentError } from '../common/errors.js';
import { HistoryCompactedError, LeaseLostError } from './errors.js';
import type { StoreLease } from './lease.js';
import type { StoreCallOptions, StoreClient } from './store-client.js';
import { StoreItem } from './store-item.js';
import { keyOf } from './store-key.js';
import type { StoreValue } from './transaction.js';
import { changesBehind, nextChange } from './watch.js';

/** Where one stands in a line: the first one has what all wait for. */
export interface Place {
  readonly key: string;
  /** Grows from place to place: who is asked for something can refuse lower ones. */
  readonly token: number;
}

/** What the keys of a line or a queue begin with. A name may hold anything, also a slash. */
export function prefixOf(kind: 'locks' | 'elections' | 'queues', name: string): string {
  if (name === '') throw new InvalidArgumentError(`the name of one of the ${kind} is empty`);
  return `${kind}/${keyOf(name).replaceAll('%', '%25').replaceAll('/', '%2F')}/`;
}

/** The place that an item of a line is. */
export function placeOf({ key, createdRevision }: StoreItem): Place {
  return { key, token: createdRevision };
}

/**
 * Takes the last place in the line of `prefix`, for as long as the lease lives. Rejects with the
 * signal's reason; the place may be taken all the same.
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

/** Who is first in the line. */
export async function firstOf(store: StoreClient, prefix: string): Promise<StoreItem | undefined> {
  return (await store.list(prefix, { limit: 1 })).items[0];
}

/**
 * Waits until all before this place have gone; each waits for the one before it only. Returns the
 * place that is first then: a write whose answer was lost may have taken one before. Throws
 * LeaseLostError when the place is gone itself, and the signal's reason.
 */
export async function waitForTurn(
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
    if (ranges[1]?.items.length !== 1) throw new LeaseLostError('the place in the line is lost');
    const previous = ranges[0]?.items[0];
    if (previous === undefined) return place;
    if (previous.leaseId === lease.id) {
      place = placeOf(new StoreItem(previous));
      continue;
    }
    await nextChange(store, previous.key, { after: revision, signal });
  }
}

/**
 * Tells who is first in the line, now and after each write that changes it; undefined while nobody
 * is. Somebody is missed only by who asks so late that the servers have forgotten the change.
 */
export async function* followFirst(
  store: StoreClient,
  prefix: string,
  options: StoreCallOptions,
): AsyncGenerator<StoreItem | undefined, void, undefined> {
  let told: number | undefined;
  for (;;) {
    try {
      for await (const first of firstFromNow(store, prefix, options)) {
        const revision = first?.revision ?? 0;
        if (revision !== told) yield first;
        told = revision;
      }
    } catch (error) {
      if (!(error instanceof HistoryCompactedError)) throw error;
    }
  }
}

/**
 * Who is first after each write. Keeps the whole line, because who was first for a moment only
 * cannot be read afterwards; ends when all are gone whom the first page of a long line named.
 */
async function* firstFromNow(
  store: StoreClient,
  prefix: string,
  options: StoreCallOptions,
): AsyncGenerator<StoreItem | undefined, void, undefined> {
  const { items, more, ...page } = await store.list(prefix, options);
  // New places are behind all others, so the order of the map is that of the line.
  const line = new Map(items.map((item) => [item.key, item]));
  yield items[0];
  let after = page.revision;
  for (;;) {
    const { changes, revision } = await changesBehind(store, prefix, {
      ...options,
      prefix: true,
      after,
    });
    for (const [i, change] of changes.entries()) {
      const { key, item } = change;
      if (item === undefined) line.delete(key);
      else if (!more || line.has(key)) line.set(key, item);
      // One write may end several leases: nobody is first in the middle of it.
      if (changes[i + 1]?.revision === change.revision) continue;
      if (more && line.size === 0) return;
      yield line.values().next().value;
    }
    after = revision;
  }
}
