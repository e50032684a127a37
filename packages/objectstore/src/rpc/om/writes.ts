/** The methods of the OM that allocate blocks, and that write, change and delete keys. */
import type { AllocatedBlock, BlockRef, Exclusions, Pipeline } from '../../model/blocks.js';
import type { ErrorRecord } from '../../model/errors.js';
import type { InlineBytes } from '../../model/inline.js';
import type {
  Grant,
  KeyAttributes,
  KmsEncryption,
  ObjectChecksum,
  ObjectLock,
  Pairs,
} from '../../model/namespace.js';
import type { WriteWish } from '../api/coding-api.js';
import type { Cipher } from '../api/protection-api.js';
import type { Empty } from '../control/service.js';
import type { BucketRef, KeyRef, VersionRef } from './arguments.js';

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
   * For a key from level 2, in place of blocks. If the leader declines them, it does not log them,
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

/** The version of a key that a write has created. */
export interface Written {
  /** Identifies the content, as in listings. */
  readonly etag: string;
  /** In bytes. */
  readonly size: number;
  /** When it was written, in milliseconds since the epoch. */
  readonly modifiedMs: number;
  /** The text `null` unless versioning is enabled. */
  readonly versionId: string;
  /** S3's additional checksum, if it was stored with one. */
  readonly checksum?: ObjectChecksum;
}

export interface KeyCommit extends KeyRef, Protection {
  readonly isForm?: boolean;
  /** For the event of a copy whose bytes were written anew. */
  readonly isCopy?: boolean;
  /** As in `copyKey`, for a copy of the object `conditions.ifObjectId` onto itself. */
  readonly sourceTags?: Pairs;
  readonly data: WrittenData;
  /**
   * The revision that a lookup has returned. If a bucket has changed since, the write fails with
   * `PreconditionFailed`. From level 2.
   */
  readonly ifRevision?: number;
  readonly owner: string;
  readonly etag?: string;
  readonly checksum?: ObjectChecksum;
  readonly attributes?: KeyAttributes;
  readonly conditions?: Conditions;
}

export type CommitResult = Written | { readonly error: ErrorRecord };

/** The level that has brought `commitKeys`. */
export const GROUP_LEVEL = 5;
export const MAX_GROUP_KEYS = 128;

export interface KeyToDelete {
  readonly key: string;
  /** Removes this version permanently. Without it, a versioned bucket gets a delete marker. */
  readonly versionId?: string;
  readonly ifMatch?: readonly string[];
  /** From level 4: the version stays unless it is a delete marker. */
  readonly ifMarker?: boolean;
  /** Allows a directory that is not empty. */
  readonly recursive?: boolean;
  readonly bypassesGovernance?: boolean;
}

/** What protects a new version. Release 0.1.0 would ignore these, so check the level first. */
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

export interface WriteCommands {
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
  commitKey(args: KeyCommit): Written;
  /**
   * Commits up to `MAX_GROUP_KEYS` keys in one log entry, in the order of the list (spec: O-38).
   * Each has the result or the refusal that `commitKey` would give it. From level 5.
   * `abandoned` has the positions of the keys whose clients have left. Those keys are refused as
   * `Unavailable`, unless an earlier attempt has committed them. A leader of 0.5.0 ignores it.
   */
  commitKeys(args: { keys: readonly KeyCommit[]; abandoned?: readonly number[] }): {
    results: readonly CommitResult[];
  };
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
        /** From level 3, it is also `sourceChanged` if the source has other tags than these. */
        sourceTags?: Pairs;
        /** For a source under the store's key. Default: that of the source. From level 3. */
        kms?: KmsEncryption | null;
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
}
