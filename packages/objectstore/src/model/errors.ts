import { KontikiError } from 'kontiki';

/** Why the store refused or failed a request. Stable across versions. */
export type Reason =
  // The request is wrong.
  | 'InvalidArgument'
  | 'InvalidName'
  | 'NotSupported'
  | 'LimitExceeded'
  | 'AccessDenied'
  // The namespace.
  | 'NoSuchVolume'
  | 'VolumeExists'
  | 'VolumeNotEmpty'
  | 'NoSuchBucket'
  | 'BucketExists'
  | 'BucketNotEmpty'
  | 'LinkLoop'
  | 'NoSuchKey'
  | 'NoSuchVersion'
  | 'KeyExists'
  | 'NoSuchDirectory'
  | 'NotAFile'
  | 'NotADirectory'
  | 'DirectoryNotEmpty'
  | 'PreconditionFailed'
  | 'QuotaExceeded'
  | 'NoSuchAccessKey'
  | 'AccessKeyExists'
  // Snapshots of buckets.
  | 'NoSuchSnapshot'
  | 'SnapshotExists'
  | 'BucketHasSnapshots'
  | 'ReadOnlySnapshot'
  | 'RestoreInProgress'
  // Uploads.
  | 'UploadExpired'
  | 'NoSuchUpload'
  | 'InvalidPart'
  | 'InvalidPartOrder'
  | 'PartTooSmall'
  | 'ChecksumMismatch'
  | 'InvalidRange'
  // Data and the cluster.
  | 'ContainerClosed'
  | 'NoSuchBlock'
  | 'NoSuchNode'
  | 'ClusterFull'
  | 'WrongCluster'
  /** A retry may succeed, and a write may or may not have taken effect. */
  | 'Unavailable'
  /** Stored bytes fail their checksum. */
  | 'Corrupt'
  /** Stored data has a format version that this release does not know. */
  | 'UnsupportedFormat'
  | 'InvalidConfiguration'
  | 'Closed'
  | 'Internal';

/** Facts about a failure for programs, such as the owner of the bucket that exists. */
export type ErrorDetails = Readonly<Record<string, string | number | boolean>>;

/**
 * Every deliberate error of the object store. Check `reason`, never the message. The message names
 * the cause and the next step.
 */
export class StoreError extends KontikiError {
  /** `KONTIKI_STORE_` and the reason in upper case, such as `KONTIKI_STORE_NO_SUCH_KEY`. */
  readonly code: string;
  /** What has failed, such as `NoSuchKey`. Test it with `isStoreError`. */
  readonly reason: Reason;
  /** Further facts about the failure, for programs. */
  readonly details: ErrorDetails;

  constructor(
    reason: Reason,
    message: string,
    options: { readonly cause?: unknown; readonly details?: ErrorDetails } = {},
  ) {
    super(message, options);
    this.reason = reason;
    this.code = `KONTIKI_STORE_${reason.replace(/\B[A-Z]/g, '_$&').toUpperCase()}`;
    this.details = options.details ?? {};
  }
}

/** Whether `error` is a StoreError with one of these reasons; with none given, of any reason. */
export function isStoreError(error: unknown): error is StoreError;
/** Whether `error` is a StoreError with one of these reasons, to which its type is narrowed. */
export function isStoreError<R extends Reason>(
  error: unknown,
  ...reasons: readonly R[]
): error is StoreError & { readonly reason: R };
export function isStoreError(error: unknown, ...reasons: readonly Reason[]): boolean {
  return error instanceof StoreError && (reasons.length === 0 || reasons.includes(error.reason));
}

/** A StoreError as it is sent and stored. */
export interface ErrorRecord {
  readonly reason: Reason;
  readonly message: string;
  readonly details?: ErrorDetails;
}

export function toErrorRecord(error: unknown): ErrorRecord {
  if (!isStoreError(error)) return { reason: 'Internal', message: messageOf(error) };
  const { reason, message, details } = error;
  return Object.keys(details).length === 0 ? { reason, message } : { reason, message, details };
}

export function fromErrorRecord({ reason, message, details = {} }: ErrorRecord): StoreError {
  return new StoreError(reason, message, { details });
}

export function messageOf(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown);
}

/** An error whose problem and next step stay apart, for callers that need only one of them. */
export function withNextStep(
  reason: Reason,
  problem: string,
  next: string,
  options: { readonly cause?: unknown; readonly details?: ErrorDetails } = {},
): StoreError {
  const details = { ...options.details, problem, next };
  return new StoreError(reason, `${problem}. ${next}`, { ...options, details });
}

/**
 * A setting that fails now, and may work later by itself: a port that is taken, an address, a name
 * or a mount that is not there yet. The command ends with status 1, so that a supervisor retries.
 */
export function notYetUsable(message: string, cause?: unknown): StoreError {
  return new StoreError('InvalidConfiguration', message, { cause, details: { mayPass: true } });
}

/** The message of an error, without the next step if it keeps one apart. */
export function problemOf(thrown: unknown): string {
  return textDetailOf(thrown, 'problem') ?? messageOf(thrown);
}

export function textDetailOf(thrown: unknown, name: string): string | undefined {
  const value = isStoreError(thrown) ? thrown.details[name] : undefined;
  return typeof value === 'string' ? value : undefined;
}
