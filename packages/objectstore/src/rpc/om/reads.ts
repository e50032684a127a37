/** The methods of the OM that look up and list keys. */
import type { EffectiveKey } from '../../model/access/identities.js';
import type {
  BucketInfo,
  KeyInfo,
  KeySummary,
  MultipartUploadInfo,
  Pairs,
} from '../../model/namespace.js';
import type { Cipher } from '../api/protection-api.js';
import type { KeyRef, ListArgs, Listing, Page, VersionRef } from './arguments.js';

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
  /** Limits `blocks` and `parts` to what these bytes need. Release 0.1.0 ignores it. */
  readonly select?: Selection;
  /**
   * The level that the caller knows. Without it, the caller is taken to know neither policies nor
   * encryption, and is refused what has them. It also gets a block in place of inline bytes.
   */
  readonly knownLevel?: number;
}

export const CURRENT = { knownLevel: 4 } as const;

export interface FoundKey extends KeyInfo {
  /** That of the store comes only with the blocks. */
  readonly cipher?: Cipher;
  /** For a `lookup` in a snapshot: the tags that the object and its key were given since. */
  readonly laterTags?: readonly Pairs[];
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

export interface ReadQueries {
  /**
   * Fails with `NoSuchKey` or `NoSuchVersion`; for a delete marker the details have
   * `isDeleteMarker`, `versionId` and `modifiedMs`. The empty key is the root directory.
   */
  getKey(args: VersionRef & ReadOptions & { withBlocks: boolean }): FoundKey;
  /**
   * All that an S3 request needs, in one read. What is missing is absent, and no error; `key` may
   * be a delete marker. With `uploadId`, the upload comes in its place. Release 0.1.0 gives
   * neither that nor a `level`.
   */
  lookup(
    args: ReadOptions & {
      accessKeyId?: string;
      /** Leaves out what the access key has from its parent, its groups and named policies. */
      isAsStored?: boolean;
      /** The bucket may look empty. The reply then stays the same during uploads (spec: O-115). */
      withoutUsage?: boolean;
      /** The reply leaves the bucket out, because the caller has it (spec: O-115d). */
      withoutBucket?: boolean;
      volume: string;
      bucket?: string;
      key?: string;
      versionId?: string;
      uploadId?: string;
    },
  ): {
    level?: number;
    /** From level 2. It changes with every change of a bucket's settings or of a key's rights. */
    revision?: number;
    accessKey?: EffectiveKey;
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
}
