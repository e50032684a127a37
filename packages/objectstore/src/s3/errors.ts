import { KontikiError } from 'kontiki';
import { isStoreError, type Reason } from '../model/errors.js';

const STATUSES = {
  AccessControlListNotSupported: 400,
  AuthorizationHeaderMalformed: 400,
  AuthorizationQueryParametersError: 400,
  BadDigest: 400,
  BadRequest: 400,
  EntityTooLarge: 400,
  EntityTooSmall: 400,
  ExpiredToken: 400,
  ExpiredTokenException: 400,
  IDPCommunicationError: 400,
  InvalidIdentityToken: 400,
  InvalidToken: 400,
  IllegalVersioningConfigurationException: 400,
  IncompleteBody: 400,
  InvalidArgument: 400,
  InvalidBucketAclWithObjectOwnership: 400,
  InvalidBucketName: 400,
  InvalidDigest: 400,
  InvalidEncryptionAlgorithmError: 400,
  InvalidPart: 400,
  InvalidPartOrder: 400,
  InvalidPolicyDocument: 400,
  InvalidRequest: 400,
  InvalidRetentionPeriod: 400,
  InvalidStorageClass: 400,
  InvalidTag: 400,
  InvalidURI: 400,
  KeyTooLongError: 400,
  'KMS.NotFoundException': 400,
  MalformedACLError: 400,
  MalformedPolicy: 400,
  MalformedPolicyDocument: 400,
  MalformedPOSTRequest: 400,
  MalformedTrailerError: 400,
  MalformedXML: 400,
  MaxMessageLengthExceeded: 400,
  MaxPostPreDataLengthExceededError: 400,
  MetadataTooLarge: 400,
  MissingSecurityHeader: 400,
  PackedPolicyTooLarge: 400,
  RequestHeaderSectionTooLarge: 400,
  RequestTimeout: 400,
  UnexpectedContent: 400,
  UnresolvableGrantByEmailAddress: 400,
  ValidationError: 400,
  XAmzContentSHA256Mismatch: 400,
  AccessDenied: 403,
  AccessForbidden: 403,
  InvalidAccessKeyId: 403,
  QuotaExceeded: 403,
  RequestTimeTooSkewed: 403,
  SignatureDoesNotMatch: 403,
  NoSuchBucket: 404,
  NoSuchBucketPolicy: 404,
  NoSuchCORSConfiguration: 404,
  NoSuchKey: 404,
  NoSuchLifecycleConfiguration: 404,
  NoSuchObjectLockConfiguration: 404,
  NoSuchPublicAccessBlockConfiguration: 404,
  NoSuchTagSet: 404,
  NoSuchUpload: 404,
  NoSuchVersion: 404,
  NoSuchWebsiteConfiguration: 404,
  ObjectLockConfigurationNotFoundError: 404,
  OwnershipControlsNotFoundError: 404,
  ReplicationConfigurationNotFoundError: 404,
  ServerSideEncryptionConfigurationNotFoundError: 404,
  MethodNotAllowed: 405,
  BucketAlreadyExists: 409,
  BucketAlreadyOwnedByYou: 409,
  BucketNotEmpty: 409,
  InvalidBucketState: 409,
  PathConflict: 409,
  MissingContentLength: 411,
  PreconditionFailed: 412,
  InvalidRange: 416,
  InternalError: 500,
  NotImplemented: 501,
  ServiceUnavailable: 503,
  SlowDown: 503,
  InsufficientStorage: 507,
} as const;

export type S3Code = keyof typeof STATUSES;

export interface S3ErrorOptions {
  /** More elements for the error document. */
  readonly fields?: Readonly<Record<string, string | number>>;
  /** More response headers: names and values, alternating. */
  readonly headers?: readonly string[];
  readonly cause?: unknown;
}

/** A refusal as an S3 client sees it. It never leaves the gateway as an exception. */
export class S3Error extends KontikiError {
  readonly code: S3Code;
  readonly status: number;
  readonly fields: Readonly<Record<string, string | number>>;
  readonly headers: readonly string[];

  constructor(code: S3Code, message: string, options: S3ErrorOptions = {}) {
    super(message, options);
    this.code = code;
    this.status = STATUSES[code];
    this.fields = options.fields ?? {};
    this.headers = options.headers ?? [];
  }
}

export function invalidArgument(name: string, message: string): S3Error {
  return new S3Error('InvalidArgument', message, { fields: { ArgumentName: name } });
}

/** What `notImplemented` says to a client that sets up replication. */
export const REPLICATION =
  'replication. `kontiki-objectstore site set` copies the whole store to another site';

export function notImplemented(what: string): S3Error {
  return new S3Error('NotImplemented', `This store does not support ${what}.`);
}

/** Reasons without an entry are faults of the store: a lost block is not a missing key. */
const CODES: Partial<Record<Reason, S3Code>> = {
  InvalidArgument: 'InvalidArgument',
  InvalidName: 'InvalidArgument',
  NotSupported: 'NotImplemented',
  LimitExceeded: 'InvalidRequest',
  AccessDenied: 'AccessDenied',
  NoSuchBucket: 'NoSuchBucket',
  BucketExists: 'BucketAlreadyExists',
  BucketNotEmpty: 'BucketNotEmpty',
  LinkLoop: 'NoSuchBucket',
  NoSuchSnapshot: 'NoSuchKey',
  SnapshotExists: 'InvalidRequest',
  BucketHasSnapshots: 'BucketNotEmpty',
  ReadOnlySnapshot: 'AccessDenied',
  RestoreInProgress: 'InvalidRequest',
  NoSuchKey: 'NoSuchKey',
  NoSuchVersion: 'NoSuchVersion',
  KeyExists: 'PathConflict',
  NotAFile: 'PathConflict',
  NotADirectory: 'PathConflict',
  DirectoryNotEmpty: 'PathConflict',
  PreconditionFailed: 'PreconditionFailed',
  QuotaExceeded: 'QuotaExceeded',
  NoSuchAccessKey: 'InvalidAccessKeyId',
  UploadExpired: 'RequestTimeout',
  NoSuchUpload: 'NoSuchUpload',
  InvalidPart: 'InvalidPart',
  InvalidPartOrder: 'InvalidPartOrder',
  PartTooSmall: 'EntityTooSmall',
  ChecksumMismatch: 'BadDigest',
  InvalidRange: 'InvalidRange',
  ClusterFull: 'InsufficientStorage',
};

/** The details of a fault name nodes and paths, so they go to the log and not to the client. */
export function toS3Error(error: unknown): S3Error {
  if (error instanceof S3Error) return error;
  const options = { cause: error };
  if (isStoreError(error, 'Unavailable', 'ContainerClosed', 'Closed')) {
    return new S3Error('ServiceUnavailable', 'The store is unavailable. Try again.', options);
  }
  if (isStoreError(error) && error.details['lacksMasterKey']) {
    const message = 'The store lacks the master key that protects this object or access key.';
    return new S3Error('InternalError', `${message} Its operator must supply it.`, options);
  }
  if (isStoreError(error) && error.details['needsEncryption']) {
    // The gateway would have encrypted the bytes if it had known, so a retry succeeds.
    const message = 'The bucket got a default encryption during this request. Send it again.';
    return new S3Error('SlowDown', message);
  }
  if (isStoreError(error)) {
    const named = `${error.details['s3Code']}`;
    const code = Object.hasOwn(STATUSES, named) ? (named as S3Code) : CODES[error.reason];
    if (code !== undefined) return new S3Error(code, error.message, options);
  }
  const message = "The request failed. The gateway's log has the cause, under this request id.";
  return new S3Error('InternalError', message, options);
}
