/**
 * The stored format of the OM. In row keys, numbers have a fixed width and names are UTF-8 bytes.
 * Volumes, buckets, directories, versions, uploads, open keys, leases and block lists take their
 * ids from one counter.
 */

import { numberKey, textKey } from '../../db/keys.js';
import { residentTable, table } from '../../db/types.js';
import type { AccessKey } from '../../model/access/access-key.js';
import type { Group, NamedPolicy } from '../../model/access/identities.js';
import type { Provider } from '../../model/access/providers.js';
import type { BucketEvent } from '../../model/events.js';
import type { InlineBytes } from '../../model/inline.js';
import type {
  AclEntry,
  BucketInfo,
  BucketName,
  ChecksumAlgorithm,
  KeyAttributes,
  MultipartUploadInfo,
  ObjectLock,
  Pairs,
  PartInfo,
  VolumeInfo,
} from '../../model/namespace.js';
import type { WriteIntent } from '../../rpc/api/om-api.js';
import type { Cipher, Webhook } from '../../rpc/api/protection-api.js';
import type { ImportGap, ImportRecord } from '../../rpc/om/imports.js';

export const FORMAT_VERSION = 1;

export interface Counters {
  readonly lastId: number;
  readonly volumes: number;
  readonly buckets: number;
  readonly accessKeys: number;
  readonly accessKeysEver: number;
  readonly openKeys: number;
  readonly leases: number;
  readonly multipartUploads: number;
  /** The rows of `DEADLINES`. */
  readonly deadlines: number;
  /** The rows of `GARBAGE`. */
  readonly garbage: number;
  /** The blocks in `FREED`. */
  readonly freedBlocks: number;
}

export interface Usage {
  readonly bytes: number;
  readonly keys: number;
}

export interface Bucket extends Omit<BucketInfo, 'usedBytes' | 'keyCount' | 'link'> {
  readonly volumeId: number;
  /** Present in a link. */
  readonly source?: BucketName;
  readonly acl?: readonly AclEntry[];
  /** Its rows in `PREFIX_ACLS`. */
  readonly prefixAcls?: number;
  /** A directory may have default entries that the bucket lacks. */
  readonly hasDirectoryDefaults?: true;
  /** The id of its latest snapshot; 0 if all were deleted. Absent if it never had one. */
  readonly lastSnapshotId?: number;
  /** It may have rows in `IMPORTED_IDS`. */
  readonly hasImportedIds?: true;
  /** From level 4: the links through which rules were set, by their place in `notifications`. */
  readonly ruleLinks?: readonly (BucketName & { readonly rule: number })[];
}

export interface ImportRow {
  readonly source: string;
  readonly fingerprint: string;
  readonly bucket: Bucket;
}

/** A bucket's time between two snapshots, named by the id of the earlier one, or else by 0. */
export interface Epoch {
  readonly bucketId: number;
  readonly epoch: number;
}

export type StoredBlockId = readonly [containerId: number, localId: number];
export type StoredBlock = readonly [
  containerId: number,
  localId: number,
  length: number,
  commitSequenceId: number,
  digest?: number,
];
/** The bytes of a key or a part: its only block, or the id of a block list. */
export type Content = StoredBlock | number;

/** A version of a key, a delete marker or a directory. */
export interface KeyRow {
  /** Grows in commit order. */
  readonly id: number;
  /** When it was written. */
  readonly ms: number;
  readonly owner: string;
  readonly size: number;
  readonly etag?: string | undefined;
  readonly data?: Content | undefined;
  readonly sum?: readonly [ChecksumAlgorithm, value: string, type?: 'COMPOSITE'] | undefined;
  readonly attrs?: KeyAttributes | undefined;
  readonly kind?: 'marker' | 'directory';
  /** Absent in the null version. */
  readonly hasVersionId?: true | undefined;
  /** The version id that it had in another store, and has here too. From level 3. */
  readonly importedId?: string | undefined;
  /** Present if it was changed after the write. */
  readonly modifiedMs?: number | undefined;
  /** The multipart upload that made it. */
  readonly uploadId?: string;
  readonly lock?: ObjectLock | undefined;
  /** With it, `size` is that of the plaintext, and the blocks are longer. */
  readonly cipher?: Cipher | undefined;
  /** Ozone's. */
  readonly acl?: readonly AclEntry[];
  /** Of a checkpoint in the trash: when the OM made it, or first saw it. */
  readonly stampedMs?: number;
  /** The open key of a synced file. It counts only while that names this version. */
  readonly openId?: number | undefined;
  /** From level 3, in what a restore has written: the `id` of the write that it is a copy of. */
  readonly originalId?: number;
  /** From level 3: the `id` of the first object of its lineage; see `noted-rights.ts`. */
  readonly lineageId?: number;
}

export interface UploadRow {
  readonly id: number;
  readonly info: MultipartUploadInfo;
  readonly attrs?: KeyAttributes | undefined;
  /** Of all its parts. */
  readonly bytes: number;
  readonly lock?: ObjectLock | undefined;
  readonly cipher?: Cipher | undefined;
  readonly values?: Pairs | undefined;
}

/** Where the pages of a long list begin. */
export interface ListIndex {
  readonly blockPages: readonly number[];
  /** The second offset is the one that the page has if the key is encrypted. */
  readonly partPages: readonly (readonly [offset: number, storedOffset: number])[];
  readonly partCount: number;
}

/** Under a master key, `secret` is empty. */
export type AccessKeyRow = AccessKey & {
  readonly sealedSecret?: string;
  /** It has, or once had, a service account. */
  readonly isParent?: true;
};

export interface ProviderRow {
  /** Under a master key it has no `clientSecret`. */
  readonly provider: Provider;
  readonly sealedSecret?: string | undefined;
  /** Seals what a browser holds during a sign-in. It gives no right. */
  readonly stateKey: string;
  /** Changes with `provider`, apart from its secret. */
  readonly revision: number;
  /** The one that its users have come from. */
  readonly issuer?: string | undefined;
  readonly isOff?: boolean;
}

export interface StoreKeyRow {
  readonly masterKeyId: string;
  readonly sealed: string;
}

export interface WebhookRow extends Webhook {
  readonly id: number;
  readonly maxBacklog: number;
  readonly sealedToken?: string;
}

export interface QueueRow {
  readonly length: number;
  readonly dropped: number;
}

export interface EventRow {
  readonly event: BucketEvent;
  readonly ruleId: string;
  /** How its rule names the webhook. From level 3. */
  readonly hasMinioArn?: true;
}

export interface PartRow {
  readonly info: PartInfo;
  readonly data?: Content | undefined;
}

/** `isLost` is set from level 3 on, by `recordLostBlocks`. */
export type BlockRow =
  | readonly [length: number, references: number, isLost?: true]
  | { readonly openId: number }
  | 'freed';

export interface OpenKeyRow {
  readonly expiresMs: number;
  readonly validMs: number;
  /** Its rows in `ALLOCATIONS`. */
  readonly allocations: number;
  readonly blocks: number;
  readonly intent?: WriteIntent | undefined;
  /** The directory or bucket that the key was opened in, if it may be committed only there. */
  readonly parentId?: number;
  /** What one of Ozone's clients has opened, from level 2 on. */
  readonly file?: BucketName & {
    readonly bucketId: number;
    readonly key: string;
    readonly openedMs: number;
  };
  /** The version that its first sync has made, and its place in `KEYS`. */
  readonly synced?: { readonly id: number; readonly rowKey: string };
}

export interface LeaseRow {
  readonly containerId: number;
  readonly firstLocalId: number;
  readonly count: number;
  /** One bit for each id that was committed or freed, in words of 32. */
  readonly spent: readonly number[];
}

export interface InlineRow extends InlineBytes {
  readonly length: number;
  /** Where in `KEYS` its key was written. */
  readonly rowKey: string;
}

export interface GarbageRow {
  /**
   * The entries of a directory, a block list, the parts of an upload, a bucket's uploads, a
   * webhook's events, the rows that were saved for a snapshot.
   */
  readonly kind: 'directory' | 'list' | 'parts' | 'uploads' | 'events' | 'snapshot';
  /** Of a directory: when it was deleted. Of a snapshot: the first epoch that is not its own. */
  readonly at?: Epoch;
  /** The row key at which the next step continues. */
  readonly from?: string;
}

export const COUNTERS = residentTable<Counters>('count');
/** By the id of a volume, a bucket or a directory; 0 is the store. Absent if nothing is used. */
export const USAGE = table<Usage>('use');
/** The store's row of it, under the empty key. */
export const STORE_USAGE = residentTable<Usage>('use', numberKey(0));
/** By name. The S3 volume has no row until it is changed. */
export const VOLUMES = residentTable<VolumeInfo>('vol');
/** By volume id and name. */
export const BUCKETS = residentTable<Bucket>('bucket');
/** Under the empty key: how many changes of settings and rights there were, from level 2 on. */
export const REVISION = residentTable<number>('revision');
/** By bucket id and prefix. */
export const PREFIX_ACLS = table<readonly AclEntry[]>('acl');
export const ACCESS_KEYS = residentTable<AccessKeyRow>('access');
/** By name, from level 3 on. */
export const POLICIES = residentTable<NamedPolicy>('policy');
export const GROUPS = residentTable<Group>('group');
/** By name, from level 4 on. */
export const PROVIDERS = residentTable<ProviderRow>('idp');
/** From level 4. The user of each key that was revoked with its user (spec: O-120c). */
export const FORMER_ACCOUNTS = table<string>('fac');
/** How many there are of each kind of `MAX_NAMED`. */
export const NAMED_COUNTS = residentTable<number>('named');
/** The store keys, oldest first, under the empty key. */
export const KEYRING = residentTable<readonly StoreKeyRow[]>('ring');

/**
 * Current versions, never delete markers, by parent id and name. The parent is the bucket or a
 * directory. A directory has a second row, with a slash after its name: that is where its
 * contents belong in the order of whole keys.
 */
export const KEYS = table<KeyRow>('k');
/** Noncurrent versions and all delete markers, by `groupKey`, newest first. */
export const HISTORY = table<KeyRow>('h');
/**
 * By bucket id and key: the id of the null version, unless that is in `KEYS`. It outlives that
 * version for as long as the key has others, so that a listing can continue after it.
 */
export const NULL_VERSIONS = table<number>('null');
/** By `groupKey` and `importedId`: the id of that version, which it outlives in the same way. */
export const IMPORTED_IDS = table<number>('alias');
/** By name: the buckets of the S3 volume that are being imported. */
export const IMPORTS = residentTable<ImportRow>('import');
/** By the id of the other store, a NUL and the subject. */
export const IMPORT_RECORDS = table<ImportRecord>('imported');
/** By `groupKey` and version id, from level 4 on. Like the records, they outlive their bucket. */
export const IMPORT_GAPS = table<ImportGap>('gap');
/** By `groupKey` and upload id. */
export const UPLOADS = table<UploadRow>('upload');
/** By the id of the upload and the part number. */
export const PARTS = table<PartRow>('part');

/** By container id and local id. The unused ids of a lease have no row. */
export const BLOCKS = table<BlockRow>('b');
/** By id. A list holds one reference to each of its blocks; keys and parts refer to the list. */
export const LISTS = table<{ references: number; blocks: number }>('list');
/** By list id and page number. */
export const LIST_PAGES = table<readonly StoredBlock[]>('page');
/** By list id, for the lists that a multipart upload made and that have no index. */
export const LIST_PARTS = table<readonly PartInfo[]>('parts');
/** By list id, for the lists of several pages that were made from level 2 on. */
export const LIST_INDEXES = table<ListIndex>('index');
/** By list id and page number, for the lists with an index. */
export const PART_PAGES = table<readonly PartInfo[]>('partpage');
/** By list id: the bytes of a list that has no block yet. */
export const INLINE = table<InlineRow>('inline');
/** Their sum, under the empty key. Absent while it is 0. */
export const INLINE_TOTAL = residentTable<number>('inlined');
/** Blocks for the SCM, by the time they were freed (0: never committed) and the first of them. */
export const FREED = table<readonly StoredBlockId[]>('freed');
/** By id: what nothing refers to any more, and is taken apart in the background. */
export const GARBAGE = table<GarbageRow>('garbage');

export const OPEN_KEYS = table<OpenKeyRow>('open');
/** By open id: synced files that are being closed without their writer. They have no deadline. */
export const RECOVERING = table<true>('recover');
/** By open id and a running number. */
export const ALLOCATIONS = table<readonly StoredBlockId[]>('alloc');
/** By open id: the result of a recent commit, for a client that repeats it. */
export const RECEIPTS = table<{ target: string; result: unknown }>('receipt');
export const LEASES = table<LeaseRow>('lease');
/** By time and id. */
export const DEADLINES = table<'openKey' | 'lease' | 'receipt'>('due');

/** By name. */
export const WEBHOOKS = residentTable<WebhookRow>('hook');
/** By the id of the webhook. */
export const QUEUES = residentTable<QueueRow>('queue');
/** By the id of the webhook and the event's sequence. */
export const EVENTS = table<EventRow>('event');
/** By position: the latest events of the buckets that have listeners. */
export const FEED = table<{ bucketId: number; event: BucketEvent }>('feed');
/** Under the empty key: the feed's next position, and until when each bucket has a listener. */
export const FEED_STATE = residentTable<{
  end: number;
  watches: readonly (readonly [bucketId: number, untilMs: number])[];
}>('watch');

/** A recent time that the OM trusted, under the empty key. */
export const TRUSTED_TIME = residentTable<number>('time');

/** Present, under the empty key, while deletion and expiry are frozen. */
export const FROZEN = residentTable<true>('frozen');

/** The width of a number in a row key. */
export const ID_LENGTH = numberKey(0).length;

export function pairKey(first: number, second: number): string {
  return numberKey(first) + numberKey(second);
}

export function childKey(parentId: number, name: string): string {
  return numberKey(parentId) + textKey(name);
}

/**
 * The start of the row keys of all names that begin with `bytes`, in a table with several rows for
 * a name. There a NUL ends the name, so a NUL within it is followed by 0xFF, which UTF-8 never has.
 */
export function groupPrefix(bucketId: number, bytes: string): string {
  return numberKey(bucketId) + bytes.replaceAll('\0', '\0\xff');
}

/** The start of the row keys of one name. */
export function groupKey(bucketId: number, key: string): string {
  return `${groupPrefix(bucketId, textKey(key))}\0`;
}

/** The bytes of the name in a row key that consists of `groupKey` and a number. */
export function nameInGroup(rowKey: string): string {
  return rowKey.slice(ID_LENGTH, -ID_LENGTH - 1).replaceAll('\0\xff', '\0');
}

export function historyKey(bucketId: number, key: string, id: number): string {
  return groupKey(bucketId, key) + numberKey(Number.MAX_SAFE_INTEGER - id);
}

/** It ends where the next begins. All versions of a key are in one range. */
export interface KeyRange {
  /** The last name before it, as bytes. */
  readonly after: string | undefined;
  readonly readMs: number;
  dueMs: number;
}

export interface SweptRow {
  /** The hash of the bucket's lifecycle rules. */
  readonly rules: string;
  readonly ranges: readonly KeyRange[];
}

export const SWEPT_LEVEL = 4;
/** By the id of a bucket and a prefix of its lifecycle rules. */
export const SWEPT = table<SweptRow>('swept');
