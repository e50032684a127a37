/** Works on several keys of a bucket at a time, in bounded memory. */
import { itemsOf, PAGE_SIZE } from '../client/pages.js';
import type { KeySummary } from '../model/namespace.js';
import type { OmClient } from '../rpc/api/om-api.js';
import type { ImportRef } from '../rpc/om/imports.js';
import type { SourceKey } from './drives/source.js';
import { FingerprintSums, type Fingerprints } from './survey.js';
import { TaskWindow } from './task-window.js';

const PARALLEL_KEYS = 16;
/** Of MinIO's metadata, with the inline data, for the keys that are being worked on. */
const MAX_HELD_BYTES = 64 * 1024 * 1024;
/** What a large object counts toward that, so that four of them are read at a time. */
const LARGE_KEY_BYTES = 17 * 1024 * 1024;

export async function forEachKey(
  keys: AsyncIterable<SourceKey>,
  task: (entry: SourceKey) => Promise<void>,
): Promise<Fingerprints> {
  const sums = new FingerprintSums();
  const window = new TaskWindow(PARALLEL_KEYS, MAX_HELD_BYTES);
  try {
    for await (const entry of keys) {
      sums.add(entry);
      const size = entry.versions.reduce((most, one) => Math.max(most, one.size), 0);
      await window.add(task(entry), entry.heldBytes + Math.min(size, LARGE_KEY_BYTES));
    }
  } finally {
    await window.drain();
  }
  return sums.result;
}

/** What the store has of one of MinIO's keys, newest first. */
export async function storedVersions(
  om: OmClient,
  ref: ImportRef,
  { key, versions }: SourceKey,
  signal: AbortSignal,
): Promise<KeySummary[]> {
  const stored: KeySummary[] = [];
  for await (const item of itemsOf<KeySummary>((last) => {
    const limit = Math.min(versions.length + stored.length + 1, PAGE_SIZE);
    const after = last && { after: last.key, afterVersionId: last.versionId };
    return om.call('listVersions', { ...ref, prefix: key, limit, ...after }, { signal });
  })) {
    if (item.key !== key) break;
    stored.push(item);
  }
  return stored;
}
