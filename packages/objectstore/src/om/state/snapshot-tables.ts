/** The stored format of bucket snapshots. All these tables are empty below level 2. */
import { numberKey, numberOfKey } from '../../db/keys.js';
import { type Reader, residentTable, table } from '../../db/types.js';
import type { BucketName, KeyAttributes } from '../../model/namespace.js';
import type { RestoreInfo, SnapshotInfo } from '../../model/snapshots.js';
import { type KeyRow, pairKey } from './tables.js';

/** What decides who may read an object. */
export interface Rights extends Pick<KeyAttributes, 'isPublic' | 'grants' | 'tags'> {
  readonly owner: string;
}

/** What a row was before it changed. It is empty if there was no such row. */
export interface SavedRow {
  /** Of `KEYS`. It holds one reference to its content. */
  readonly row?: KeyRow;
  /** Under a `noteKey`, from level 3: see `noted-rights.ts`. */
  readonly later?: Rights;
  /** Of `PLACES`. */
  readonly place?: string;
}

export interface RestoreRow extends BucketName {
  readonly info: RestoreInfo;
  readonly snapshotId: number;
  /** The directory that the next step works in, with its slash. Empty at the top. */
  readonly path: string;
  /** The bytes of the name at which it continues there. */
  readonly from: string;
}

export interface SnapshotCounts {
  readonly snapshots: number;
  /** The rows of `SCHEDULES`. */
  readonly schedules: number;
  /** The rows of `RESTORES`. */
  readonly restores: number;
}

/** By bucket id and name. */
export const SNAPSHOTS = table<SnapshotInfo>('snap');
/** By bucket id: the ids of its snapshots, ascending. */
export const SNAPSHOT_IDS = table<readonly number[]>('snapids');
/** By a key of `KEYS`, a `placeKey` or a `noteKey`: the epochs of its saved rows, ascending. */
export const EPOCHS = table<readonly number[]>('epochs');
/** By `savedKey`. */
export const SAVED = table<SavedRow>('saved');
/** By `placeKey`: where in `KEYS` a directory or a renamed key is. */
export const PLACES = table<string>('place');
/** By bucket id, for the buckets with a schedule: when it last ran. */
export const SCHEDULES = table<BucketName & { readonly lastMs?: number }>('schedule');
/** By bucket id: the restore that is running. */
export const RESTORES = table<RestoreRow>('restore');
/** By bucket id: the latest restore that has finished. */
export const RESTORED = table<RestoreInfo>('restored');
/** Under the empty key. */
export const SNAPSHOT_COUNTS = residentTable<SnapshotCounts>('snapcount');

/** No key of `KEYS` begins like it, so both kinds of rows can share `EPOCHS` and `SAVED`. */
export const placeKey = (id: number): string => `@${numberKey(id)}`;

export type NoteKind = 'object' | 'lineage';

/** No `placeKey` begins like it. */
export const noteKey = (kind: NoteKind, id: number): string => `@${kind}:${numberKey(id)}`;

/** Undefined unless `key` is a `noteKey`. */
export function idInNoteKey(key: string): number | undefined {
  const colon = key.startsWith('@') ? key.indexOf(':') : -1;
  return colon < 0 ? undefined : numberOfKey(key, colon + 1);
}

export function savedKey(bucketId: number, epoch: number, key: string): string {
  return pairKey(bucketId, epoch) + key;
}

export async function snapshotIdsOf(reader: Reader, bucketId: number): Promise<readonly number[]> {
  return (await reader.load(SNAPSHOT_IDS, numberKey(bucketId))) ?? [];
}

export function snapshotCountsOf(reader: Pick<Reader, 'get'>): SnapshotCounts {
  return reader.get(SNAPSHOT_COUNTS, '') ?? { snapshots: 0, schedules: 0, restores: 0 };
}
