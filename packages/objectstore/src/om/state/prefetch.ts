/** Loads side by side the rows that a command would load in turn. No result depends on it. */
import { numberKey } from '../../db/keys.js';
import { readEach } from '../../db/load-many.js';
import type { Reader } from '../../db/types.js';
import type { BucketRef, KeyRef, WrittenData } from '../../rpc/api/om-api.js';
import { requireBucket } from './buckets.js';
import { findSlot } from './entries.js';
import { EPOCHS } from './snapshot-tables.js';
import {
  BLOCKS,
  type Bucket,
  type Content,
  INLINE,
  LEASES,
  LIST_INDEXES,
  LIST_PAGES,
  LISTS,
  OPEN_KEYS,
  pairKey,
  RECEIPTS,
} from './tables.js';
import { historyOf, idOfVersion, versionById } from './versions.js';

/** Without `versionId` and `id`, the current version. */
interface Version {
  readonly key: string;
  readonly versionId?: string | undefined;
  /** Of a version that expires. */
  readonly id?: number;
}

export async function prefetchCommit(
  reader: Reader,
  args: KeyRef & { readonly data: WrittenData },
): Promise<unknown> {
  const { openId, leaseId } = args.data;
  const loads: Promise<unknown>[] = [prefetchVersion(reader, requireBucket(reader, args), args)];
  if (leaseId) loads.push(reader.load(LEASES, numberKey(leaseId)));
  if (openId) loads.push(reader.load(OPEN_KEYS, numberKey(openId)));
  if (openId) loads.push(reader.load(RECEIPTS, numberKey(openId)));
  return await Promise.all(loads);
}

/** For a command that replaces or removes these versions. */
export function prefetchVersions(
  reader: Reader,
  ref: BucketRef,
  versions: readonly Version[],
): Promise<unknown> {
  const bucket = requireBucket(reader, ref);
  return readEach(versions, (version) => prefetchVersion(reader, bucket, version));
}

/** For content that is about to be released. */
export async function prefetchContent(
  reader: Reader,
  content: Content | undefined,
): Promise<unknown> {
  if (typeof content !== 'number')
    return content && (await reader.load(BLOCKS, pairKey(content[0], content[1])));
  const id = numberKey(content);
  const [list] = await Promise.all([reader.load(LISTS, id), reader.load(LIST_INDEXES, id)]);
  return await (list?.blocks
    ? reader.load(LIST_PAGES, pairKey(content, 0))
    : reader.load(INLINE, id));
}

async function prefetchVersion(reader: Reader, bucket: Bucket, version: Version): Promise<void> {
  const slot = await findSlot(reader, bucket, version.key);
  if (slot === undefined) return;
  if (bucket.lastSnapshotId) await reader.load(EPOCHS, slot.rowKey);
  const id = version.versionId ? await idOfVersion(reader, slot, version.versionId) : version.id;
  const isOnlyCovered = id === undefined || (!version.versionId && id === slot.row?.id);
  if (isOnlyCovered && bucket.versioning === 'enabled') return;
  const row = id === undefined ? slot.row : await versionById(reader, slot, id);
  if (row === undefined) return;
  await prefetchContent(reader, row.data);
  // Only the engine and the page cache keep what a scan has read.
  if (bucket.versioning && (slot.row ?? row).id === id) await historyOf(reader, slot, 1);
}
