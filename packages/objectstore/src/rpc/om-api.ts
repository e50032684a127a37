/**
 * The methods of the object manager (OM). Commands go through its Raft log, and their arguments
 * are therefore a stored format. Queries are linearizable.
 *
 * Names are ordered by their UTF-8 bytes. Every `after` is exclusive, and need not exist.
 */

import type { AllocatedBlock, BlockId, BlockRef, Exclusions, Pipeline } from '../model/blocks.js';
import type { ErrorRecord } from '../model/errors.js';
import type { InlineBytes } from '../model/inline.js';
import type {
  AccessKey,
  BucketInfo,
  BucketLayout,
  BucketSettings,
  ChecksumAlgorithm,
  ChecksumType,
  Grant,
  KeyAttributes,
  KeyInfo,
  KeySummary,
  MultipartUploadInfo,
  ObjectChecksum,
  ObjectLock,
  Pairs,
  PartInfo,
  Quota,
  VolumeInfo,
} from '../model/namespace.js';
import type { Redundancy } from '../model/redundancy.js';
import type { WriteWish } from './coding-api.js';
import type { OzoneCommands, OzoneQueries } from './ozone-api.js';
import type { Cipher, ProtectionCommands, ProtectionQueries } from './protection-api.js';
import type { OmRecovery } from './recovery-api.js';
import type { Empty, ServiceClient } from './service.js';
import type { SnapshotCommands, SnapshotQueries } from './snapshot-api.js';

/** The access key that a call was authorized with. Once it is revoked: `NoSuchAccessKey`. */
export interface Caller {
  readonly accessKeyId?: string;
  /** Tells the key from a later one with the same id. 0 for a key without a `serial`. */
  readonly accessKeySerial?: number;
  /** The client's address, for events. */
  readonly sourceIp?: string;
}

export function callerOf({ id, serial = 0 }: AccessKey): Caller {
  return { accessKeyId: id, accessKeySerial: serial };
}

export interface BucketRef extends Caller {
  readonly volume: string;
  readonly bucket: string;
  /** If given, a bucket with this name and another id counts as `NoSuchBucket`. */
  readonly bucketId?: number;
}

export interface KeyRef extends BucketRef {
  readonly key: string;
}

export interface VersionRef extends KeyRef {
  /** Default: the current version. */
  readonly versionId?: string;
}

export interface UploadRef extends KeyRef {
  readonly uploadId: string;
}

/** Entity tags without quotes, or `*`. Decided in the state machine, with the write. */
export interface Conditions {
  readonly ifMatch?: readonly string[];
  readonly ifNoneMatch?: readonly string[];
  /** The `objectId` that the key must still have. */
  readonly ifObjectId?: number;
}

/** What a writer says when it opens a key, and does not repeat when it commits. */
export interface WriteIntent {
  readonly owner: string;
  readonly etag?: string;
  readonly attributes?: KeyAttributes;
  readonly conditions?: Conditions;
}

/**
 * Blocks that are on the datanodes and belong to no key yet. They come from one open key, which
 * the commit closes, freeing its other blocks; or they are one block of a lease. An empty key
 * needs neither. A refused commit frees the blocks too.
 */
export interface WrittenData {
  readonly size: number;
  readonly blocks: readonly BlockRef[];
  readonly openId?: number;
  readonly leaseId?: number;
  /**
   * For `commitKey` from level 2, in place of blocks. If the leader declines them, it logs nothing,
   * and its error has the detail `needsBlock`.
   */
  readonly inline?: InlineBytes;
}

/** Consecutive block ids in one container, for small keys. Each can be committed once. */
export interface BlockLease {
  readonly leaseId: number;
  readonly containerId: number;
  readonly pipeline: Pipeline;
  readonly firstLocalId: number;
  readonly count: number;
  /** Commits are accepted for at least this long. */
  readonly validMs: number;
}

export interface Written {
  readonly etag: string;
  readonly size: number;
  readonly modifiedMs: number;
  readonly versionId: string;
  readonly checksum?: ObjectChecksum;
}

export interface KeyToDelete {
  readonly key: string;
  /** Removes this version permanently. Without it, a versioned bucket gets a delete marker. */
  readonly versionId?: string;
  readonly ifMatch?: readonly string[];
  /** Allows a directory that is not empty. */
  readonly recursive?: boolean;
  readonly bypassesGovernance?: boolean;
}

/** The bytes of a key that a reader wants. Default: all. */
export interface Selection {
  readonly start?: number;
  /** Exclusive. */
  readonly end?: number;
  /** This many bytes at the end. */
  readonly suffix?: number;
  /** Counted from 1, whatever gaps the upload had. */
  readonly partNumber?: number;
  /** With another entity tag or time, all bytes are wanted. */
  readonly ifEtag?: string;
  readonly ifModifiedSeconds?: number;
}

export interface ReadOptions {
  readonly withBlocks?: boolean;
  /** Limits `blocks` and `parts` to what these bytes need. The first release ignores it. */
  readonly select?: Selection;
  /**
   * The level that the caller knows. Without it, the caller is taken to know neither policies nor
   * encryption, and is refused what has them. It also gets a block in place of inline bytes.
   */
  readonly knownLevel?: number;
}

export const CURRENT = { knownLevel: 2 } as const;

export interface FoundKey extends KeyInfo {
  /** That of the store comes only with the blocks. */
  readonly cipher?: Cipher;
  /** Present if `blocks` and `parts` are a selection: where they begin. */
  readonly extent?: {
    /** Of the whole key. 0 if it was not uploaded in parts. */
    readonly partCount: number;
    readonly blocksOffset: number;
    readonly partsOffset: number;
    readonly partsStoredOffset: number;
  };
}

export interface FoundUpload extends MultipartUploadInfo {
  readonly cipher?: Cipher;
  /** The headers that started it, as far as policies ask about them. */
  readonly values?: Pairs;
}

/** What protects a new version. The first release would ignore these, so check the level first. */
export interface Protection {
  readonly lock?: ObjectLock;
  readonly cipher?: Cipher;
}

export interface Deleted {
  /** False if there was nothing to delete, which is no error. */
  readonly existed: boolean;
  /** The version that was removed, or the marker that was added. */
  readonly versionId?: string;
  readonly isDeleteMarker?: true;
  readonly error?: ErrorRecord;
}

export interface ListArgs extends BucketRef {
  readonly prefix?: string;
  readonly delimiter?: string;
  readonly after?: string;
  /** Entries and common prefixes together; 0 to 1,024. */
  readonly limit: number;
}

export interface Page<Item> {
  readonly items: readonly Item[];
  /** True exactly if more follows. */
  readonly isTruncated: boolean;
}

export interface Listing<Item> extends Page<Item> {
  readonly prefixes: readonly string[];
}

export interface OmCommands
  extends SnapshotCommands,
    OmRecovery,
    ProtectionCommands,
    OzoneCommands {
  createVolume(args: { volume: string; owner: string; metadata?: Pairs; quota?: Quota }): Empty;
  deleteVolume(args: { volume: string }): Empty;
  /** `BucketExists` has the `owner` in its details, and for a link `isLink`. */
  createBucket(
    args: Caller & {
      volume: string;
      bucket: string;
      owner: string;
      layout: BucketLayout;
      location?: string;
      metadata?: Pairs;
      settings?: BucketSettings;
    },
  ): BucketInfo;
  /** Open multipart uploads go with the bucket. Of a link, only the link is removed. */
  deleteBucket(args: BucketRef): Empty;
  updateBucket(
    args: BucketRef & { set?: BucketSettings; unset?: readonly (keyof BucketSettings)[] },
  ): Empty;

  /**
   * Starts an upload, and allocates its first blocks. Unless it is renewed, it expires after
   * `validMs` and its blocks are freed. Fails with `ClusterFull`, or waits for a pipeline.
   */
  openKey(args: {
    blockCount: number;
    exclude?: Exclusions;
    wish?: WriteWish;
    /** Checked now, to fail early. With `file`, by the rules of Hadoop's `create`. */
    target?: KeyRef & { uploadId?: string; file?: { overwrite: boolean; parents: boolean } };
    /**
     * For Ozone's clients, which cannot renew: the upload is valid for a week. The parents of its
     * `target` are created at once, and the commit fails if the path leads elsewhere by then.
     */
    isLongLived?: boolean;
    /** `commitKey` takes its owner, and what it lacks itself. The metadata of both are joined. */
    intent?: WriteIntent;
  }): { openId: number; blocks: readonly AllocatedBlock[]; validMs: number };
  /** Also renews the upload; `blockCount` may be 0. Fails with `UploadExpired`. */
  allocateBlocks(args: {
    openId: number;
    blockCount: number;
    exclude?: Exclusions;
    wish?: WriteWish;
  }): {
    blocks: readonly AllocatedBlock[];
  };
  /** Frees the blocks of an upload; does nothing if it was committed or has expired. */
  abortKey(args: { openId: number }): Empty;
  /** When the lease expires, the ids that were not committed are freed. */
  leaseBlocks(args: { count: number; exclude?: Exclusions; wish?: WriteWish }): BlockLease;

  /**
   * Makes a key visible, creating its parents in a bucket of directories. Repeating it with the
   * same `openId` returns the same result and changes nothing.
   */
  commitKey(
    args: KeyRef &
      Protection & {
        isForm?: boolean;
        /** For the event of a copy whose bytes were written anew. */
        isCopy?: boolean;
        data: WrittenData;
        /** That of a lookup. If a bucket has changed since: `PreconditionFailed`. From level 2. */
        ifRevision?: number;
        owner: string;
        etag?: string;
        checksum?: ObjectChecksum;
        attributes?: KeyAttributes;
        conditions?: Conditions;
      },
  ): Written;
  /**
   * Replaces inline bytes by leased blocks with the same bytes. A block is `spare`, and is freed,
   * if those are gone; `expired` means that its lease no longer holds it.
   */
  commitInline(args: { moves: readonly { id: number; leaseId: number; block: BlockRef }[] }): {
    results: readonly ('used' | 'spare' | 'expired')[];
  };
  /**
   * Shares the blocks of `source`, which is resolved in the same entry. `PreconditionFailed` has
   * the detail `sourceChanged` if the source is no longer `sourceObjectId`. A copy is
   * encrypted as its source is; `cipher` only brings the same key under another client's key.
   */
  copyKey(
    args: KeyRef &
      Protection & {
        source: VersionRef;
        sourceObjectId?: number;
        owner: string;
        /** Default: those of the source. */
        attributes?: KeyAttributes;
        checksum?: ObjectChecksum;
        conditions?: Conditions;
      },
  ): Written;
  /**
   * Changes tags, the ACL or the modification time, without making a new version. `isPublic`
   * without `grants` removes those. It fails if the version is no longer `ifObjectId`.
   */
  updateKey(
    args: VersionRef & {
      tags?: Pairs;
      isPublic?: boolean;
      grants?: readonly Grant[];
      modifiedMs?: number;
      ifObjectId?: number;
    },
  ): {
    versionId: string;
  };
  /** Up to 1,000 keys, with a result for each. */
  deleteKeys(args: BucketRef & { keys: readonly KeyToDelete[]; owner?: string }): {
    results: readonly Deleted[];
  };
  /**
   * Atomic, also for a directory of any size. Fails with `KeyExists` unless `overwrite`. With
   * `intoDirectory`, a `to` that is a directory receives the key, as in Hadoop.
   */
  renameKey(args: KeyRef & { to: string; overwrite?: boolean; intoDirectory?: boolean }): Empty;
  /** With its parents; succeeds if it exists. Fails with `KeyExists` on a file. */
  createDirectory(args: KeyRef & { owner: string }): Empty;

  createMultipartUpload(
    args: KeyRef &
      Protection & {
        values?: Pairs;
        owner: string;
        attributes?: KeyAttributes;
        checksumAlgorithm?: ChecksumAlgorithm;
        checksumType?: ChecksumType;
        redundancy?: Redundancy;
      },
  ): MultipartUploadInfo;
  commitPart(
    args: UploadRef & {
      partNumber: number;
      data: WrittenData;
      isEncrypted?: boolean;
      etag?: string;
      checksum?: ObjectChecksum;
    },
  ): PartInfo;
  /**
   * Validates the parts, and computes the entity tag and the checksum from them. `checksum` and
   * `size`, if given, must match (`ChecksumMismatch`, `InvalidArgument`).
   */
  completeMultipartUpload(
    args: UploadRef & {
      parts: readonly {
        partNumber: number;
        etag: string;
        checksum?: { algorithm: ChecksumAlgorithm; value: string };
      }[];
      checksum?: { algorithm: ChecksumAlgorithm; value: string; type?: ChecksumType };
      /** `ChecksumMismatch` if the upload was started with the other type. */
      checksumType?: ChecksumType;
      /** The caller has read the named parts, and found this checksum of all their bytes. */
      verifiedChecksum?: ObjectChecksum;
      size?: number;
      conditions?: Conditions;
    },
  ): Written;
  abortMultipartUpload(args: UploadRef): Empty;

  /**
   * With `ifNone`, it does nothing once the store has had any key: for the first start. With
   * `replaces`, it takes the place of a key with its id, whose requests in flight commit nothing.
   */
  createAccessKey(
    args: Caller & { key: Omit<AccessKey, 'createdMs'>; ifNone?: boolean; replaces?: boolean },
  ): {
    isCreated: boolean;
  };
  revokeAccessKey(args: Caller & { id: string }): Empty;
}

/** `bucketCount` is present if the query asked for it. */
export type CountedVolume = VolumeInfo & { readonly bucketCount?: number };

export interface OmQueries extends SnapshotQueries, ProtectionQueries, OzoneQueries {
  getVolume(args: { volume: string; countBuckets?: boolean }): CountedVolume;
  listVolumes(args: {
    owner?: string;
    prefix?: string;
    after?: string;
    limit: number;
    countBuckets?: boolean;
  }): Page<CountedVolume>;
  getBucket(args: BucketRef): BucketInfo;
  listBuckets(args: {
    volume: string;
    owner?: string;
    prefix?: string;
    after?: string;
    limit: number;
  }): Page<BucketInfo>;

  /**
   * Fails with `NoSuchKey` or `NoSuchVersion`; for a delete marker the details have
   * `isDeleteMarker`, `versionId` and `modifiedMs`. The empty key is the root directory.
   */
  getKey(args: VersionRef & ReadOptions & { withBlocks: boolean }): FoundKey;
  /**
   * All that an S3 request needs, in one read. What is missing is absent, and no error; `key` may
   * be a delete marker. With `uploadId`, the upload comes in its place. The first release gives
   * neither that nor a `level`.
   */
  lookup(
    args: ReadOptions & {
      accessKeyId?: string;
      volume: string;
      bucket?: string;
      key?: string;
      versionId?: string;
      uploadId?: string;
    },
  ): {
    level?: number;
    /** From level 2. It changes with every change of a bucket's settings. */
    revision?: number;
    accessKey?: AccessKey;
    bucket?: BucketInfo;
    key?: FoundKey;
    upload?: FoundUpload;
  };
  /** Current keys, in either layout. Directories are not keys. */
  listKeys(args: ListArgs): Listing<KeySummary>;
  /** By key, newest first. With `afterVersionId`, it continues inside the key `after`. */
  listVersions(
    args: ListArgs & { afterVersionId?: string },
  ): Listing<KeySummary & { isLatest: boolean }>;
  /** The children of a directory, from `from` (a full path, inclusive). A file lists itself. */
  listDirectory(
    args: KeyRef & { from?: string; limit: number; withBlocks: boolean },
  ): Page<KeyInfo>;

  getMultipartUpload(args: UploadRef): MultipartUploadInfo;
  listMultipartUploads(args: ListArgs & { afterUploadId?: string }): Listing<MultipartUploadInfo>;
  listParts(
    args: UploadRef & { after?: number; limit: number; withBlocks?: boolean },
  ): Page<PartInfo & { blocks?: readonly BlockRef[] }> & { upload: MultipartUploadInfo };

  listAccessKeys(args: { after?: string; limit: number }): Page<Omit<AccessKey, 'secret'>>;

  /**
   * For `fsck`: every block of a container that the OM accounts for, by local id. `used`: a key or
   * a part refers to it. `allocated`: an open key or a lease holds it. `deleting`: it is freed, and
   * not yet handed to the SCM. Without `containerId`, the blocks of all containers.
   */
  listBlocks(args: {
    containerId?: number;
    after?: { containerId: number; localId: number };
    limit: number;
  }): Page<{
    containerId: number;
    localId: number;
    state: 'used' | 'allocated' | 'deleting';
    /** Of a used block. */
    length?: number;
  }>;
  /** The ids of the containers in which a key or a part has a block. */
  listUsedContainers(args: { after: number; limit: number }): Page<number>;
  /**
   * Examines up to `limit` versions of a bucket's keys, and returns those with blocks in the given
   * containers, or in any, with these blocks. `next` is absent at the end. The keys that only
   * snapshots have come last, each under the prefix of the newest snapshot that has it.
   */
  listKeyBlocks(
    args: BucketRef & {
      containerIds?: readonly number[];
      after?: { key: string; id: number; saved?: string };
      limit: number;
    },
  ): {
    items: readonly { key: string; versionId: string; blocks: readonly BlockId[] }[];
    next?: { key: string; id: number; saved?: string };
  };
  getStatistics(args: Empty): OmStatistics;
}

export interface OmStatistics {
  readonly volumes: number;
  readonly buckets: number;
  readonly keys: number;
  readonly usedBytes: number;
  readonly openKeys: number;
  readonly leases: number;
  readonly multipartUploads: number;
  /** Freed blocks, and deleted directories whose contents are not yet freed. */
  readonly pendingDeletions: number;
  /** No lifecycle rule is applied and no space is freed until `unfreeze`. */
  readonly isFrozen?: boolean;
}

/** Why the OM holds back deletion by time. */
export interface ClockDoubt {
  /** `noMajority`: too few clocks agree. `jump`: the only voter's clock has jumped. */
  readonly kind: 'noMajority' | 'jump';
  /** How long it has lasted. */
  readonly ageMs: number;
  /** Of a jump; negative if the clock went back. */
  readonly jumpMs?: number;
  /** When the new time will be trusted. Absent if that takes an operator. */
  readonly endsInMs?: number;
}

/** What the OM's leader answers without its log. */
export interface OmClock {
  /** `isShared`: a majority of several voters has this time. */
  getTime(args: Empty): {
    timeMs: number;
    toleranceMs: number;
    isShared: boolean;
    doubt?: ClockDoubt;
  };
  /** Trusts the clock of a single voter after it has jumped. */
  acceptClock(args: Empty): ReturnType<OmClock['getTime']>;
}

export type OmApi = OmCommands & OmQueries;
export type OmClient = ServiceClient<OmApi>;
