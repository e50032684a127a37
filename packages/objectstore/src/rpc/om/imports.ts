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

/** It outlives what was imported, so that nothing comes back that was deleted since. */
export interface ImportRecord {
  readonly finishedMs: number;
  readonly fingerprint?: string;
  /** The versions whose bytes turned out to be unreadable. */
  readonly lost?: LostVersions;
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
  importVersion(
    args: ImportRef & {
      key: string;
      versionId?: string;
      modifiedMs: number;
      content: ImportedContent;
      etag?: string;
      checksum?: ObjectChecksum;
      attributes?: KeyAttributes;
      lock?: ObjectLock;
    },
  ): Empty;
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
}

export interface ImportQueries {
  listImports(args: { after?: string; limit: number }): Page<UnfinishedImport>;
  /** The subject of a bucket is its name. */
  getImportRecord(args: { source: string; subject: string }): { record?: ImportRecord };
}
