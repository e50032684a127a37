/** How calls to the OM name their caller and their subject, and how lists come in pages. */
import type { AccessKey } from '../../model/access/access-key.js';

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
