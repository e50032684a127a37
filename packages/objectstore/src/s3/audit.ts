/** The audit event of a request to the gateway: S3, STS and `mc admin`. */
import { type AuditEvent, textsOf } from '../model/audit.js';
import { CLIENT_CLOSED, type Trace } from './telemetry.js';

/** Where MinIO's name differs from Amazon's. Receivers of MinIO's records look for these. */
export const MINIO_NAMES: Readonly<Record<string, string>> = {
  CreateBucket: 'PutBucket',
  DeleteObjects: 'DeleteMultipleObjects',
  ListObjects: 'ListObjectsV1',
  PostObject: 'PostPolicyBucket',
  CreateMultipartUpload: 'NewMultipartUpload',
  UploadPart: 'PutObjectPart',
  UploadPartCopy: 'CopyObjectPart',
  ListParts: 'ListObjectParts',
  GetBucketAcl: 'GetBucketACL',
  PutBucketAcl: 'PutBucketACL',
  GetObjectAcl: 'GetObjectACL',
  PutObjectAcl: 'PutObjectACL',
  GetObjectLockConfiguration: 'GetBucketObjectLockConfig',
  PutObjectLockConfiguration: 'PutBucketObjectLockConfig',
};

/** A write that is refused before its operation is known must not count as a read. */
const UNKNOWN_NAMES: Readonly<Record<string, string>> = {
  PUT: 'PutUnknown',
  POST: 'PostUnknown',
  DELETE: 'DeleteUnknown',
};

/** Only these parameters are recorded, because others hold signatures and tokens. */
const OF_S3 = ['versionId', 'uploadId', 'partNumber', 'prefix'];
const OF_ADMIN = 'accessKey user users group userOrGroup name policyName status'.split(' ');

/** Undefined for the requests of probes and browsers that ask for nothing of a user's. */
export function auditEventOf(trace: Trace, durationMs: number): AuditEvent | undefined {
  const { exchange, request, operation, caller, notes = {} } = trace;
  const error = trace.error ?? notes.error;
  if (operation === 'Health' || operation === 'Preflight' || (operation === 'Metrics' && !error))
    return undefined;
  const isAdmin = operation === 'Admin';
  const isOfS3 = !isAdmin && operation !== 'Sts' && operation !== 'Metrics';
  const query = request?.query.size ? request.query : undefined;
  const source = isOfS3 ? request?.headers.get('x-amz-copy-source') : undefined;
  const name =
    operation === 'Unknown' ? UNKNOWN_NAMES[exchange.message.method ?? ''] : MINIO_NAMES[operation];
  return {
    via: isOfS3 ? 's3' : operation === 'Sts' ? 'sts' : 'admin',
    name: notes.name ?? name ?? operation,
    bucket: isOfS3 ? request?.bucket : query?.get('bucket'),
    object: notes.key ?? ((isOfS3 && request?.key) || undefined),
    versionId: query?.get('versionId'),
    objects: notes.objects,
    statusCode: exchange.status || CLIENT_CLOSED,
    error,
    user: caller?.user,
    accessKey: caller?.id ?? notes.storedKeyId,
    remotehost: trace.remote,
    requestID: exchange.id,
    userAgent: request?.headers.get('user-agent'),
    requestPath: request?.rawPath,
    requestHost: request?.headers.get('host'),
    requestQuery: query && textsOf(query, isAdmin ? OF_ADMIN : OF_S3),
    tags: source === undefined ? notes.tags : textsOf({ source }, ['source']),
    rx: exchange.bytesIn,
    tx: exchange.bytesOut,
    durationMs,
  };
}
