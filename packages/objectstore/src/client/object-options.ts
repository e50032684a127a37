/** The options of `ObjectStore`'s methods, and their checks. */

import type { Logger, RaftOptions, TlsOptions } from 'kontiki';
import * as v from 'valibot';
import {
  anyObject,
  callback,
  filledText,
  flag,
  signal,
  text,
  texts,
  whole,
} from '../common/options.js';
import type { BucketLayout, BucketSettings } from '../model/namespace.js';
import type { Redundancy } from '../model/redundancy.js';
import { isEventPattern } from './keys/listening.js';
import type { TransferSettings } from './settings.js';

/** The options of a call that can be cancelled. */
export interface Abortable {
  /** Ends the call early. A change may have been made all the same. */
  readonly signal?: AbortSignal | undefined;
}
export const ABORTABLE = { signal };

/** The options of `ObjectStore.connect`. */
export interface ConnectOptions extends Abortable {
  /** A certificate from the cluster's CA, if the cluster uses mutual TLS. */
  readonly tls?: TlsOptions | undefined;
  /** Owns the buckets and keys that this client creates. Default: `admin`. */
  readonly user?: string | undefined;
  /** Default: 5,000. */
  readonly connectTimeoutMs?: number | undefined;
  /** For each call to the OM or the SCM, with its retries. Default: 45,000. */
  readonly timeoutMs?: number | undefined;
  /** Sizes, memory and retries of uploads and downloads. */
  readonly transfer?: Partial<TransferSettings> | undefined;
  /** Settings of the Raft clients that write to the datanodes. */
  readonly raft?: RaftOptions | undefined;
  /** Gets the client's log lines. */
  readonly logger?: Logger | undefined;
}
export const CONNECT_OPTIONS = {
  signal,
  tls: anyObject,
  user: filledText,
  connectTimeoutMs: whole,
  timeoutMs: whole,
  transfer: anyObject,
  raft: anyObject,
  logger: anyObject,
};

/** How a new bucket stores its keys, and whether it may exist already. */
export interface CreateBucketOptions extends Abortable {
  /** Default: `flat`. `directories` has atomic renames of directories, for `ofs://`. */
  readonly layout?: BucketLayout | undefined;
  /** The bucket's own policy, such as `rs-2-1`. Default: it follows that of the cluster. */
  readonly redundancy?: Redundancy | undefined;
  /** Succeeds if the bucket exists, unless it differs from a given `layout` or `redundancy`. */
  readonly ifMissing?: boolean | undefined;
}
export const CREATE_BUCKET_OPTIONS = {
  signal,
  layout: v.optional(v.picklist(['flat', 'directories'])),
  redundancy: text,
  ifMissing: flag,
};

/** How far an upload or a download has got. */
export interface Progress {
  /** Durable so far, for an upload; delivered so far, for a download. */
  readonly bytes: number;
  /** Undefined while the size of a stream is unknown. */
  readonly totalBytes: number | undefined;
}

/** What is stored with an object besides its bytes, and the conditions of the write. */
export interface PutOptions extends Abortable {
  /** S3 serves the object with this `Content-Type`. */
  readonly contentType?: string | undefined;
  /** S3's `x-amz-meta-*`, without that prefix. */
  readonly metadata?: Readonly<Record<string, string>> | undefined;
  /** S3's tags, which policies and lifecycle rules can read. */
  readonly tags?: Readonly<Record<string, string>> | undefined;
  /** Writes only if the key has this entity tag; otherwise `PreconditionFailed`. */
  readonly ifMatch?: string | undefined;
  /** With `*`, writes only if the key does not exist; otherwise `PreconditionFailed`. */
  readonly ifNoneMatch?: string | undefined;
  /** Encrypts the bytes under the store's master key. A bucket's default does so in any case. */
  readonly encrypt?: boolean | undefined;
  /** The size of a stream. It is shown in the progress, and a stream of another size fails. */
  readonly size?: number | undefined;
  /** Called as bytes are sent. */
  readonly onProgress?: ((progress: Progress) => void) | undefined;
}
/** The entries of a Map or of Headers are no properties, and would be lost. */
const isPlain = (value: unknown): boolean =>
  Object.prototype.toString.call(value) === '[object Object]' &&
  !(Symbol.iterator in (value as object));
const strings = v.optional(
  v.pipe(v.custom(isPlain, 'be a plain object'), v.any(), v.record(v.string(), v.string())),
);
const etag = v.optional(
  v.pipe(v.string(), v.regex(/^(W\/)?"?[^\s",]+"?$/, 'be one entity tag, or *')),
);
export const PUT_OPTIONS = {
  signal,
  contentType: text,
  metadata: strings,
  tags: strings,
  ifMatch: etag,
  ifNoneMatch: etag,
  encrypt: flag,
  size: whole,
  onProgress: callback,
};

/** The options of a call that can concern an earlier version of a key. */
export interface VersionOptions extends Abortable {
  /** One version of the key. Without it, the call concerns the current one. */
  readonly versionId?: string | undefined;
}
export const VERSION_OPTIONS = { signal, versionId: filledText };

/** Which version of a key is read, and which range of its bytes. */
export interface GetOptions extends VersionOptions {
  /** The first byte. Default: 0. */
  readonly start?: number | undefined;
  /** The last byte, inclusive as in `fs.createReadStream`. Default: the last of the key. */
  readonly end?: number | undefined;
  /** Called as bytes arrive. */
  readonly onProgress?: ((progress: Progress) => void) | undefined;
}
export const GET_OPTIONS = { ...VERSION_OPTIONS, start: whole, end: whole, onProgress: callback };

/** The options for deleting a key, one of its versions, or a directory. */
export interface DeleteOptions extends VersionOptions {
  /** In a bucket of directories, deletes a directory with all that it holds. */
  readonly recursive?: boolean | undefined;
  /** Removes a version whose retention is in governance mode. */
  readonly bypassGovernance?: boolean | undefined;
}
export const DELETE_OPTIONS = { ...VERSION_OPTIONS, recursive: flag, bypassGovernance: flag };

/** The options for giving a key a new name within its bucket. */
export interface RenameOptions extends Abortable {
  /** Replaces a key that has the new name. */
  readonly overwrite?: boolean | undefined;
}
export const RENAME_OPTIONS = { signal, overwrite: flag };

/** Which keys a listing has, and how they are grouped. */
export interface ListOptions extends Abortable {
  /** Only the keys that begin with this. */
  readonly prefix?: string | undefined;
  /** Keys that have it after the prefix are rolled up into one entry with `isPrefix`. */
  readonly delimiter?: string | undefined;
  /** Starts after this key. */
  readonly after?: string | undefined;
}
export const LIST_OPTIONS = { signal, prefix: text, delimiter: text, after: text };

/** A change to the settings of a bucket. */
export interface UpdateBucketOptions extends Abortable {
  /** The settings to replace. All others stay. */
  readonly set?: BucketSettings | undefined;
  /** The settings to remove. */
  readonly unset?: readonly (keyof BucketSettings)[] | undefined;
}
const SETTING_NAMES: readonly (keyof BucketSettings)[] = [
  'snapshotSchedule',
  'versioning',
  'isPublic',
  'grants',
  'tags',
  'cors',
  'lifecycle',
  'quota',
  'objectOwnership',
  'policy',
  'publicAccessBlock',
  'objectLock',
  'isEncrypted',
  'notifications',
  'redundancy',
];
export const UPDATE_BUCKET_OPTIONS = {
  signal,
  // The OM checks the values.
  set: v.optional(
    v.strictObject(Object.fromEntries(SETTING_NAMES.map((name) => [name, v.optional(v.any())]))),
  ),
  unset: texts,
};

/** Which events of a bucket a watcher gets. */
export interface WatchOptions extends Abortable {
  /** Names such as `s3:ObjectCreated:*`. Default: all. */
  readonly events?: readonly string[] | undefined;
  /** Only the keys that begin with this. */
  readonly prefix?: string | undefined;
  /** Only the keys that end with this. */
  readonly suffix?: string | undefined;
}
export const WATCH_OPTIONS = {
  signal,
  events: v.optional(
    v.array(v.pipe(v.string(), v.check(isEventPattern, 'be such as s3:ObjectCreated:*'))),
  ),
  prefix: text,
  suffix: text,
};
