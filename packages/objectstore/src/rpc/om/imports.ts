/**
 * The methods of the OM that bring in the buckets of another store, with the ids and times of their
 * versions. They exist from level 3 on, and no front end calls them.
 */
import type {
  BucketSettings,
  KeyAttributes,
  ObjectChecksum,
  ObjectLock,
} from '../../model/namespace.js';
import type { Cipher } from '../api/protection-api.js';
import type { Empty } from '../control/service.js';
import type { BucketRef, Page } from './arguments.js';
import type { WrittenData } from './writes.js';

/**
 * A bucket that is being imported. `createMultipartUpload`, `commitPart` and `listVersions` find it
 * by this too, and no other method does.
 */
export interface ImportRef extends BucketRef {
  readonly bucketId: number;
}

export interface UnfinishedImport {
  readonly bucket: string;
  readonly bucketId: number;
  /** The id of the other store. */
  readonly source: string;
  /** Changes when the bucket changes there. */
  readonly fingerprint: string;
}

/** The fingerprint of an import that only reserves the name of a bucket. */
export const DEFERRED = 'deferred';

/** It outlives what was imported, so that nothing comes back that was deleted since. */
export interface ImportRecord {
  readonly finishedMs: number;
  readonly fingerprint?: string;
  /** The versions that were left out. Release 0.3.0 lists only those with unreadable bytes. */
  readonly lost?: LostVersions;
  /** From level 4. */
  readonly bucketId?: number;
  readonly review?: ImportReview;
}

/** What the latest look at an import has found, or that the operator has accepted it as it is. */
export type ImportReview =
  | { readonly state: 'complete' | 'accepted' }
  | { readonly state: 'incomplete'; readonly lost: LostVersions };

/** Without `lost`, it is a bucket that was never compared with its source. */
export interface OpenImport {
  readonly source: string;
  readonly subject: string;
  readonly lost?: LostVersions;
}

/** A version that was left out. Once it was restored or superseded, it never comes again. */
export type ImportGap = 'open' | 'closed';

/** Whether a bucket is the one of this record, and not a later one with its name. */
export function isBucketOf(
  record: ImportRecord,
  bucket: { id: number; createdMs: number },
): boolean {
  const { bucketId, finishedMs } = record;
  return bucketId === undefined ? bucket.createdMs <= finishedMs : bucket.id === bucketId;
}

export interface LostVersions {
  readonly count: number;
  /** Of the first hundred. */
  readonly names: readonly string[];
}

export type ImportedContent =
  | { readonly kind: 'marker' }
  | { readonly kind: 'data'; readonly data: WrittenData }
  /** All parts of this upload. */
  | { readonly kind: 'parts'; readonly uploadId: string };

export interface ImportedBytes {
  readonly content: ImportedContent;
  /** From level 4. Parts have that of their upload. */
  readonly cipher?: Cipher;
}

export interface ImportedVersion extends ImportRef, ImportedBytes {
  readonly key: string;
  readonly versionId?: string;
  readonly modifiedMs: number;
  readonly etag?: string;
  readonly checksum?: ObjectChecksum;
  readonly attributes?: KeyAttributes;
  readonly lock?: ObjectLock;
}

type ImportVersionRef = ImportRef & { key: string; versionId: string };

/** Of a key into whose history a version is restored. */
export const MAX_RESTORE_HISTORY = 1000;

export interface ImportCommands {
  /**
   * Reserves the name of a bucket in the S3 volume, or continues its import with the same source
   * and fingerprint. Fails with `BucketExists`, and without `isAgain` with `PreconditionFailed` if
   * it was imported before.
   */
  beginImport(
    args: Omit<UnfinishedImport, 'bucketId'> & {
      owner: string;
      createdMs: number;
      hasVersions: boolean;
      isAgain?: boolean;
    },
  ): { bucketId: number; usedBytes: number; isNew: boolean };
  /**
   * Adds a version that is not older than the key's others, unless the key has one with this id.
   * `versionId` is a UUID or `null`; without it, the store chooses one.
   */
  importVersion(args: ImportedVersion): Empty;
  /** Removes some versions of `key`, or of all keys and at last the bucket. Repeat until done. */
  discardImport(args: ImportRef & { key?: string }): { isDone: boolean };
  /**
   * Makes the bucket appear with its settings, if it has `objects` versions that are no delete
   * markers. With `isCheck`, it only checks the settings.
   */
  finishImport(
    args: ImportRef & {
      settings: BucketSettings;
      objects: number;
      lost?: LostVersions;
      isCheck?: boolean;
    },
  ): Empty;
  /** Records that something other than a bucket was imported, such as `user/alice`. */
  recordImport(args: { source: string; subject: string }): Empty;
  /** This and the following exist from level 4 on. It creates a record that is missing. */
  reviewImport(args: { source: string; subject: string; review: ImportReview }): Empty;
  recordImportGap(args: ImportVersionRef & { state: ImportGap }): Empty;
  /**
   * Gives a version in an imported bucket other bytes of the same size, and keeps all else. Fails
   * with `PreconditionFailed` if it has a lock, or is no longer `ifObjectId`.
   */
  replaceImportedBytes(
    args: ImportVersionRef & ImportedBytes & { source: string; ifObjectId: number },
  ): Empty;
  /**
   * Adds a version that the import has left out, below the first `newer` versions of `history`, and
   * closes its gap. Fails with `PreconditionFailed` unless the key has just that history. With
   * `replacesMarker`, the newest version is a delete marker that stood in for this one.
   */
  restoreImportedVersion(
    args: ImportedVersion & {
      source: string;
      versionId: string;
      history: readonly { versionId: string; modifiedMs: number }[];
      newer: number;
      replacesMarker?: boolean;
    },
  ): Empty;
}

export interface ImportQueries {
  listImports(args: { after?: string; limit: number }): Page<UnfinishedImport>;
  /** The subject of a bucket is its name. */
  getImportRecord(args: { source: string; subject: string }): { record?: ImportRecord };
  getImportGap(args: ImportVersionRef): { state?: ImportGap };
  /** The imports that are unverified or incomplete, without those of deleted buckets. */
  listOpenImports(args: { after?: Omit<OpenImport, 'lost'>; limit: number }): Page<OpenImport>;
}
