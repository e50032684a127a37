/**
 * The changes since a snapshot, by path. The OM compares by id, so for it a directory that was
 * deleted and made again, as a restore does, is new with all that it holds. Here the contents of
 * such a directory are compared by their listings.
 */
import { type SnapshotChange, snapshotPrefix } from '../../model/snapshots.js';
import type { BucketRef, OmClient } from '../../rpc/api/om-api.js';
import { compareNames, itemsOf, PAGE_SIZE } from '../pages.js';

export interface ChangeRange extends BucketRef {
  readonly from: string;
  readonly to?: string;
  readonly prefix?: string;
}

interface Source {
  readonly om: OmClient;
  readonly range: ChangeRange;
  readonly signal: AbortSignal | undefined;
}

export async function* changesByPath(source: Source): AsyncGenerator<SnapshotChange> {
  const replaced = await replacedDirectories(source);
  const isReplaced = (key: string): boolean => {
    for (let end = key.length; end > 0; end = key.lastIndexOf('/', end - 1)) {
      if (replaced.has(key.slice(0, end))) return true;
    }
    return false;
  };
  const { prefix = '' } = source.range;
  for await (const change of changesById(source)) {
    const { key, to = key, ...rest } = change;
    const leaves = isReplaced(key);
    const enters = isReplaced(to);
    if (!leaves && !enters) yield change;
    if (leaves === enters) continue;
    // The listings show the other half of this rename.
    const half = { ...rest, key: leaves ? to : key, type: leaves ? 'create' : 'delete' } as const;
    const isAbove = half.isDirectory === true && prefix.startsWith(`${half.key}/`);
    if (isAbove || half.key.startsWith(prefix)) yield half;
  }
  for (const directory of replaced) {
    const path = `${directory}/`;
    yield* compareListings(source, prefix.startsWith(path) ? prefix : path);
  }
}

async function* changesById({ om, range, signal }: Source): AsyncGenerator<SnapshotChange> {
  for (let position: { token?: string } = {}; ; ) {
    const page = { ...range, ...position, limit: PAGE_SIZE };
    const { items, next } = await om.call('diffSnapshots', page, { signal });
    yield* items;
    if (next === undefined) return;
    position = { token: next };
  }
}

/** The paths at which one directory was deleted and another created. None is inside another. */
async function replacedDirectories(source: Source): Promise<Set<string>> {
  const { om, range, signal } = source;
  const ref = { volume: range.volume, bucket: range.bucket };
  if ((await om.call('getBucket', ref, { signal })).layout === 'flat') return new Set();
  const deleted = new Set<string>();
  const created = new Set<string>();
  for await (const { type, key, isDirectory } of changesById(source)) {
    if (isDirectory && type === 'delete') deleted.add(key);
    if (isDirectory && type === 'create') created.add(key);
  }
  const both = new Set([...deleted].filter((key) => created.has(key)));
  for (const key of both) {
    for (let end = key.indexOf('/'); end > 0; end = key.indexOf('/', end + 1)) {
      if (both.has(key.slice(0, end))) both.delete(key);
    }
  }
  return both;
}

async function* compareListings(source: Source, prefix: string): AsyncGenerator<SnapshotChange> {
  const olds = keysOf(source, source.range.from, prefix);
  const news = keysOf(source, source.range.to, prefix);
  let old = (await olds.next()).value;
  let now = (await news.next()).value;
  while (old || now) {
    const order = old && now ? compareNames(old.key, now.key) : old ? -1 : 1;
    if (old && order < 0) yield { type: 'delete', key: old.key, size: old.size };
    else if (now && (order > 0 || now.etag !== old?.etag || now.size !== old.size)) {
      yield { type: order > 0 ? 'create' : 'modify', key: now.key, size: now.size };
    }
    if (order <= 0) old = (await olds.next()).value;
    if (order >= 0) now = (await news.next()).value;
  }
}

/** Of a snapshot, or without one of the present. */
async function* keysOf(
  { om, range: { volume, bucket }, signal }: Source,
  snapshot: string | undefined,
  prefix: string,
): AsyncGenerator<{ key: string; size: number; etag: string }, undefined> {
  const root = snapshot === undefined ? '' : snapshotPrefix(snapshot);
  const args = { volume, bucket, prefix: root + prefix, limit: PAGE_SIZE };
  const all = itemsOf((last: { key: string; size: number; etag: string } | undefined) =>
    om.call('listKeys', { ...args, after: last?.key ?? '' }, { signal }),
  );
  for await (const { key, size, etag } of all) yield { key: key.slice(root.length), size, etag };
}
