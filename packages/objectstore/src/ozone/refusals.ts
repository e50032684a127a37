/** How the store's errors reach Ozone's clients. */

import { isStoreError, type Reason, StoreError } from '../model/errors.js';
import { Status } from '../proto/gen/om_pb.js';
import type { LeaseRefusal } from '../rpc/api/ozone-api.js';

/** Some commands have their own status for a reason, and their clients depend on it. */
export type Statuses = Readonly<Partial<Record<Reason, Status>>>;

const STATUSES: Statuses = {
  InvalidArgument: Status.INVALID_REQUEST,
  InvalidName: Status.INVALID_KEY_NAME,
  NotSupported: Status.NOT_SUPPORTED_OPERATION,
  LimitExceeded: Status.INVALID_REQUEST,
  AccessDenied: Status.PERMISSION_DENIED,
  NoSuchVolume: Status.VOLUME_NOT_FOUND,
  VolumeExists: Status.VOLUME_ALREADY_EXISTS,
  VolumeNotEmpty: Status.VOLUME_NOT_EMPTY,
  NoSuchBucket: Status.BUCKET_NOT_FOUND,
  BucketExists: Status.BUCKET_ALREADY_EXISTS,
  BucketNotEmpty: Status.BUCKET_NOT_EMPTY,
  LinkLoop: Status.DETECTED_LOOP_IN_BUCKET_LINKS,
  NoSuchKey: Status.KEY_NOT_FOUND,
  KeyExists: Status.KEY_ALREADY_EXISTS,
  NoSuchDirectory: Status.DIRECTORY_NOT_FOUND,
  NotAFile: Status.NOT_A_FILE,
  NotADirectory: Status.NOT_A_FILE,
  DirectoryNotEmpty: Status.DIRECTORY_NOT_EMPTY,
  PreconditionFailed: Status.ATOMIC_WRITE_CONFLICT,
  QuotaExceeded: Status.QUOTA_EXCEEDED,
  NoSuchSnapshot: Status.FILE_NOT_FOUND,
  SnapshotExists: Status.FILE_ALREADY_EXISTS,
  BucketHasSnapshots: Status.CONTAINS_SNAPSHOT,
  ReadOnlySnapshot: Status.INVALID_KEY_NAME,
  RestoreInProgress: Status.INVALID_REQUEST,
  UploadExpired: Status.KEY_NOT_FOUND,
  NoSuchUpload: Status.NO_SUCH_MULTIPART_UPLOAD_ERROR,
  InvalidPart: Status.INVALID_PART,
  InvalidPartOrder: Status.INVALID_PART_ORDER,
  PartTooSmall: Status.ENTITY_TOO_SMALL,
  ClusterFull: Status.KEY_ALLOCATION_ERROR,
};

export function statusOf(reason: Reason, own: Statuses = {}): Status {
  return own[reason] ?? STATUSES[reason] ?? Status.INTERNAL_ERROR;
}

const LEASE_STATUSES: Readonly<Record<LeaseRefusal, Status>> = {
  open: Status.RENAME_OPEN_FILE,
  fresh: Status.KEY_UNDER_LEASE_SOFT_LIMIT_PERIOD,
  recovering: Status.KEY_UNDER_LEASE_RECOVERY,
};

export function leaseStatusOf(error: unknown): Status | undefined {
  return isStoreError(error) ? LEASE_STATUSES[error.details['lease'] as LeaseRefusal] : undefined;
}

export function unsupported(what: string, next: string): StoreError {
  return new StoreError('NotSupported', `this store does not support ${what}: ${next}`);
}

/** The name of a value of a generated enumeration. */
export function nameOf(values: Readonly<Record<string, number>>, value: number): string {
  return Object.keys(values).find((name) => values[name] === value) ?? String(value);
}

export function required<Message>(message: Message | undefined, name: string): Message {
  if (message !== undefined) return message;
  throw new StoreError('InvalidArgument', `the request has no ${name}: use Ozone's client`);
}
