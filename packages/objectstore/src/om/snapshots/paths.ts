/** Leads the ordinary lookups and listings into `.snapshot/NAME/` (spec: O-72). */

import { textKey } from '../../db/keys.js';
import { readEach } from '../../db/load-many.js';
import type { Reader } from '../../db/types.js';
import type { KeyInfo } from '../../model/namespace.js';
import {
  isSnapshotPath,
  parseSnapshotPath,
  SNAPSHOT_DIRECTORY,
  SNAPSHOT_ROOT,
  type SnapshotInfo,
  snapshotPrefix,
} from '../../model/snapshots.js';
import type { ListArgs, Listing, Page } from '../../rpc/api/om-api.js';
import { keyInfoOf } from '../state/key-rows.js';
import type { Bucket, KeyRow } from '../state/tables.js';
import { allSnapshots, findSnapshot, requireSnapshot } from './catalog.js';
import { bucketInSnapshot, SnapshotReader } from './view.js';

/** Where a read goes: to the present of a bucket, or into one of its snapshots. */
export interface ReadTarget {
  readonly reader: Reader;
  readonly bucket: Bucket;
  /** Without `prefix`. */
  readonly key: string;
  /** What replies put before keys. Empty in the present. */
  readonly prefix: string;
  /** Absent in the present. */
  readonly snapshotId?: number;
}

export function inPresent(reader: Reader, bucket: Bucket, key: string): ReadTarget {
  return { reader, bucket, key, prefix: '' };
}

/** Fails with `NoSuchSnapshot`. */
export async function targetOf(reader: Reader, bucket: Bucket, path: string): Promise<ReadTarget> {
  const parsed = bucket.snapshotCount ? parseSnapshotPath(path) : undefined;
  if (parsed === undefined) return inPresent(reader, bucket, path);
  const { id, name } = await requireSnapshot(reader, bucket, parsed.name);
  return {
    reader: new SnapshotReader(reader, bucket.id, id),
    bucket: bucketInSnapshot(bucket),
    key: parsed.key,
    prefix: snapshotPrefix(name),
    snapshotId: id,
  };
}

export async function namesMissingSnapshot(
  reader: Reader,
  bucket: Bucket,
  path: string,
): Promise<boolean> {
  const parsed = bucket.snapshotCount ? parseSnapshotPath(path) : undefined;
  return parsed !== undefined && (await findSnapshot(reader, bucket, parsed.name)) === undefined;
}

/** In a bucket of directories, `.snapshot` and each `.snapshot/NAME` are directories. */
export async function virtualDirectory(reader: Reader, bucket: Bucket, path: string) {
  if (!bucket.snapshotCount || bucket.layout === 'flat') return undefined;
  if (isRoot(path)) return await directoryInfo(reader, bucket);
  const parsed = parseSnapshotPath(path);
  const snapshot = parsed?.key === '' ? await findSnapshot(reader, bucket, parsed.name) : undefined;
  return snapshot && (await directoryInfo(reader, bucket, snapshot));
}

/** Runs a listing where its prefix leads. A snapshot that does not exist has no keys. */
export async function listThrough<Args extends ListArgs, Item extends { readonly key: string }>(
  reader: Reader,
  bucket: Bucket,
  args: Args,
  list: (reader: Reader, bucket: Bucket, args: Args) => Promise<Listing<Item>>,
): Promise<Listing<Item>> {
  const { prefix: path = '', after = '' } = args;
  if (!isSnapshotPath(bucket, path)) return await list(reader, bucket, args);
  const nothing = { items: [], prefixes: [], isTruncated: false };
  if (!path.includes('/', SNAPSHOT_ROOT.length)) {
    if (args.delimiter !== '/') return nothing;
    const all = (await allSnapshots(reader, bucket))
      .map(({ name }) => snapshotPrefix(name))
      .filter((one) => one.startsWith(path) && one > textKey(after))
      .sort();
    return { items: [], prefixes: all.slice(0, args.limit), isTruncated: all.length > args.limit };
  }
  if (await namesMissingSnapshot(reader, bucket, path)) return nothing;
  const target = await targetOf(reader, bucket, path);
  const inner = positionIn(target, after);
  if (inner === undefined) return nothing;
  const page = await list(target.reader, target.bucket, {
    ...args,
    prefix: target.key,
    after: inner,
  });
  const prefixes = page.prefixes.map((one) => target.prefix + one);
  return { ...withPrefix(target, page), prefixes };
}

type DirectoryArgs = { readonly key: string; readonly from: string; readonly limit: number };

/** Lists a directory where its path leads. */
export async function listDirectoryThrough<Args extends DirectoryArgs>(
  reader: Reader,
  bucket: Bucket,
  args: Args,
  list: (reader: Reader, bucket: Bucket, args: Args) => Promise<Page<KeyInfo>>,
): Promise<Page<KeyInfo>> {
  if (bucket.snapshotCount && isRoot(args.key)) {
    const snapshots = await allSnapshots(reader, bucket);
    const infos = await readEach(snapshots, (snapshot) => directoryInfo(reader, bucket, snapshot));
    const all = infos.filter(({ key }) => key >= textKey(args.from));
    return { items: all.slice(0, args.limit), isTruncated: all.length > args.limit };
  }
  const target = await targetOf(reader, bucket, args.key);
  if (target.prefix === '') return await list(reader, bucket, args);
  const from = positionIn(target, args.from);
  if (from === undefined) return { items: [], isTruncated: false };
  const page = await list(target.reader, target.bucket, { ...args, key: target.key, from });
  return withPrefix(target, page);
}

const isRoot = (path: string): boolean => path === SNAPSHOT_DIRECTORY || path === SNAPSHOT_ROOT;

/** A listing's position without the snapshot's prefix. Undefined if it is past all its keys. */
function positionIn({ prefix }: ReadTarget, position: string): string | undefined {
  if (position.startsWith(prefix)) return position.slice(prefix.length);
  return textKey(position) < prefix ? '' : undefined;
}

function withPrefix<Item extends { readonly key: string }>(
  { prefix }: ReadTarget,
  { items, isTruncated }: Page<Item>,
): Page<Item> {
  return { items: items.map((item) => ({ ...item, key: prefix + item.key })), isTruncated };
}

async function directoryInfo(
  reader: Reader,
  bucket: Bucket,
  snapshot?: SnapshotInfo,
): Promise<KeyInfo> {
  const { id, createdMs: ms } = snapshot ?? bucket;
  const row: KeyRow = { id, ms, owner: bucket.owner, size: 0, kind: 'directory' };
  return await keyInfoOf(
    reader,
    snapshot ? SNAPSHOT_ROOT + snapshot.name : SNAPSHOT_DIRECTORY,
    row,
    false,
  );
}
