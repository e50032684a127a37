import { HistoryCompactedError } from './errors.js';
import type { Change } from './store/gen/store_pb.js';
import type { StoreClient } from './store-client.js';
import { type StoreChange, StoreItem } from './store-item.js';
import { keyOf } from './store-key.js';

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

function changesOf({ item, deleted }: Change): StoreChange[] {
  if (item === undefined) return [];
  const { key, revision } = item;
  if (deleted) return [{ kind: 'delete', key, revision, item: undefined }];
  return [{ kind: 'put', key, revision, item: new StoreItem(item) }];
}

/**
 * One long poll: returns the changes after `after`, or none on timeout. The changes of one write
 * are never split.
 */
export async function changesAfter(
  store: StoreClient,
  key: string,
  options: { readonly prefix?: boolean; readonly after: number; readonly signal?: AbortSignal },
): Promise<{ readonly changes: readonly StoreChange[]; readonly revision: number }> {
  const { prefix = false, after: afterRevision } = options;
  const value = { key: keyOf(key), prefix, afterRevision, waitMs: store.watchMs };
  const reply = await store.read({ case: 'watch', value }, options);
  if (reply.compactedRevision > 0) {
    throw new HistoryCompactedError(reply.compactedRevision);
  }
  return { changes: reply.changes.flatMap(changesOf), revision: reply.revision };
}

/**
 * Waits for a change after a revision. Compacted history counts as a change, since the caller
 * rereads the state anyway.
 */
export async function nextChange(
  store: StoreClient,
  key: string,
  options: { readonly prefix?: boolean; readonly after: number; readonly signal?: AbortSignal },
): Promise<void> {
  let { after } = options;
  try {
    for (;;) {
      const { changes, revision } = await changesAfter(store, key, { ...options, after });
      if (changes.length > 0) return;
      after = revision;
    }
  } catch (error) {
    if (!(error instanceof HistoryCompactedError)) throw error;
  }
}

/** See `StoreClient.watch`. */
export async function* watchStore(
  store: StoreClient,
  key: string,
  options: WatchOptions = {},
): AsyncGenerator<StoreChange, void, undefined> {
  let after = options.after ?? (await store.readRanges([], options)).revision;
  for (;;) {
    const reply = await changesAfter(store, key, { ...options, after });
    yield* reply.changes;
    after = reply.revision;
  }
}
