/** The S3 operations that store an object at once: a PUT, a form and a copy. */
import { isDeepStrictEqual } from 'node:util';
import {
  actionOn,
  authorize,
  authorizeEarly,
  authorizeRead,
  cannedAcl,
  isPublicAcl,
  may,
  writesByAcl,
} from './access.js';
import {
  type BucketCall,
  bucketIn,
  type Handlers,
  type Logged,
  type Plan,
  type Reply,
  refuse,
} from './calls.js';
import { type Change, type Conditions, checkEncrypted, checkFileName, hasEtag } from './change.js';
import {
  checksumFields,
  checksumHeader,
  checksumHeaders,
  checksumOf,
  encodePath,
  isoSeconds,
  md5Of,
  quoted,
  xml,
} from './formats.js';
import { expirationHeaders } from './lifecycle.js';
import {
  checkCustomerKey,
  encryptionHeaders,
  etagsOf,
  isUnmodified,
  KMS_KEY_ID,
  namedObject,
  SSE,
  versionHeaders,
} from './object-reads.js';
import {
  type Acl,
  type Bucket,
  type Checksum,
  currentOf,
  type Description,
  type Fields,
  readObject,
  readVersion,
  type Version,
} from './state.js';

export const ALGORITHMS = ['CRC32', 'CRC32C', 'SHA1', 'SHA256'];
export const ORIGIN = 'https://127.0.0.1:9878';
const STORAGE_CLASS = 'x-amz-storage-class';
const STORED =
  /^(content-(type|disposition|encoding|language)|cache-control|expires|x-amz-meta-.*)$/;
const SOURCE_KEY = 'x-amz-copy-source-server-side-encryption-customer-key';

export function conditionsOf({ headers }: BucketCall): Conditions {
  return { ifMatch: etagsOf(headers['if-match']), ifNoneMatch: etagsOf(headers['if-none-match']) };
}

export function checkAclAllowed({ settings }: Bucket, acl: Acl): void {
  if (settings.ownership === 'BucketOwnerEnforced') refuse('400 AccessControlListNotSupported');
  if (settings.block?.BlockPublicAcls && isPublicAcl(acl)) refuse('403 AccessDenied');
}

const givenTags = ({ headers }: BucketCall): Fields =>
  Object.fromEntries(new URLSearchParams(headers['x-amz-tagging']));

export function checkTags(tags: Fields): void {
  if (Object.keys(tags).length > 10) refuse('400 InvalidTag');
}

/** A write that only a policy allows gives no further right, unless the ownership says so. */
function hasWriterRights({ found, principal }: BucketCall): boolean {
  const { user, isAdmin, policy } = principal!;
  const isByAcl = isAdmin || user === found.owner || writesByAcl(found);
  return found.settings.ownership !== undefined || (policy === undefined && isByAcl);
}

function ownerOf(call: BucketCall): string {
  const { found, principal, headers } = call;
  const { ownership } = found.settings;
  const isGiven = headers['x-amz-acl'] === 'bucket-owner-full-control';
  const isBuckets =
    ownership === 'BucketOwnerEnforced' || (ownership === 'BucketOwnerPreferred' && isGiven);
  return isBuckets || !hasWriterRights(call) ? found.owner : principal!.user;
}

function lockOf(call: BucketCall): Pick<Description, 'retention' | 'legalHold'> {
  const mode = call.headers['x-amz-object-lock-mode'];
  const legalHold = call.headers['x-amz-object-lock-legal-hold'];
  if ((mode || legalHold) && !call.found.settings.lock) refuse('400 InvalidRequest');
  if (legalHold) authorize(call, 'PutObjectLegalHold');
  if (mode === undefined) return { legalHold };
  authorize(call, 'PutObjectRetention');
  const untilMs = Date.parse(call.headers['x-amz-object-lock-retain-until-date']!);
  return { legalHold, retention: { mode, untilMs } };
}

/** What the headers of a write ask for, if the caller has the rights for it. */
export function describe(call: BucketCall, copiedTags?: Fields): Description {
  const { found, headers } = call;
  const { user, isAdmin, policy } = call.principal!;
  const tags = copiedTags ?? givenTags(call);
  checkTags(tags);
  const owner = ownerOf(call);
  const acl = cannedAcl(headers['x-amz-acl'] ?? 'private', owner, found.owner);
  const own: Acl = { grants: [[user, 'FULL_CONTROL']], isStored: hasWriterRights(call) };
  const subject = { object: { owner: user, acl: own, tags: {} } };
  if (isPublicAcl(acl)) checkAclAllowed(found, acl);
  if (isPublicAcl(acl)) authorize(call, 'PutObjectAcl', subject);
  if (Object.keys(tags).length > 0) authorize(call, 'PutObjectTagging', subject);
  const isGuest = owner !== found.owner && !isAdmin && policy === undefined;
  const stored = Object.entries(headers).filter(
    ([name, value]) => STORED.test(name) || (name === STORAGE_CLASS && value !== 'STANDARD'),
  );
  const metadata = stored.filter(([name]) => name.startsWith('x-amz-meta-'));
  if (metadata.flat().join('').replaceAll('x-amz-meta-', '').length > 2048)
    refuse('400 MetadataTooLarge');
  const customerKey = headers[`${SSE}-customer-key`];
  const isEncrypted = headers[SSE] !== undefined || found.settings.isEncrypted;
  return {
    owner,
    headers: Object.fromEntries(stored),
    tags,
    acl: { ...acl, isStored: acl.isStored || isGuest },
    ...lockOf(call),
    encryption: customerKey ? 'customer' : isEncrypted ? 'store' : undefined,
    customerKey,
    kmsKeyId: headers[KMS_KEY_ID],
  };
}

/** Whether a command stores an object as it is described here. */
export function isDescribed(args: Logged, { owner, tags, headers }: Description): boolean {
  const { headers: plain = [], metadata = [], tags: logged = [] } = args.attributes ?? {};
  const all = [...plain, ...metadata.map(([name, value]) => [`x-amz-meta-${name}`, value])];
  return (
    args.owner === owner &&
    isDeepStrictEqual(Object.fromEntries(logged), tags) &&
    isDeepStrictEqual(Object.fromEntries(all), headers)
  );
}

/** The checksum that comes with a body, once the body is found to have it. */
export function verifiedChecksum({ headers, body }: BucketCall): Checksum | undefined {
  const md5 = headers['content-md5'];
  if (md5 && Buffer.from(md5, 'base64').toString('hex') !== md5Of(body)) refuse('400 BadDigest');
  const algorithm = ALGORITHMS.find((one) => checksumHeader(one) in headers);
  if (algorithm === undefined) return undefined;
  const checksum = checksumOf(algorithm, body);
  return checksum.value === headers[checksumHeader(algorithm)] ? checksum : refuse('400 BadDigest');
}

/** Under a client's key the ETag is opaque, since an MD5 would tell what the object holds. */
export function etagOf({ entry }: Change, bytes: Buffer, { customerKey }: Description): string {
  const md5 = md5Of(bytes);
  if (customerKey === undefined) return md5;
  return entry.result.etag === md5 ? '(not the MD5)' : `${entry.result.etag}`;
}

export function writtenHeaders(bucket: Bucket, version: Version): Fields {
  const { versionId } = version;
  return {
    ...expirationHeaders(bucket, version),
    ...(versionId !== 'null' && { 'x-amz-version-id': versionId }),
  };
}

function put(call: BucketCall, how: 'Put' | 'Post'): Plan {
  const { found, key, body: bytes } = call;
  const conditions = conditionsOf(call);
  const { ifMatch = ['*'], ifNoneMatch = [] } = conditions;
  const current = conditions.ifMatch || conditions.ifNoneMatch ? namedObject(call) : undefined;
  authorize(call, 'PutObject', { object: current });
  const description = describe(call);
  if (current && (!hasEtag(current, ifMatch) || hasEtag(current, ifNoneMatch))) {
    refuse('412 PreconditionFailed');
  }
  const checksum = verifiedChecksum(call);
  return {
    method: 'commitKey',
    fits: (args) => isDescribed(args, description) && args.cipher?.kind === description.encryption,
    commit(change) {
      const bucket = change.open(found);
      checkEncrypted(bucket, description.encryption);
      const etag = etagOf(change, bytes, description);
      const object = { ...description, kind: 'object', key, bytes, etag, checksum } as const;
      const version = change.write(bucket, object, how, conditions);
      const headers = {
        ...writtenHeaders(found, version),
        etag: quoted(etag),
        ...checksumHeaders(checksum),
        ...encryptionHeaders(version),
        location: how === 'Post' ? `${ORIGIN}/${found.name}/${encodePath(key)}` : undefined,
      };
      return { status: how === 'Post' ? '204' : '200', headers };
    },
  };
}

export interface CopySource {
  readonly bucket: string;
  readonly key: string;
  readonly versionId: string | undefined;
}

/** Finds the source of a copy in the request's second read, and checks the conditions on it. */
export function sourceOf(call: BucketCall) {
  const { bucket: name, key, versionId } = call.meaning as CopySource;
  const existing = call.second.get(name);
  const version = existing && readObject(existing, key, versionId);
  const object = version?.kind === 'object' ? version : undefined;
  const action = actionOn('GetObject', versionId);
  if (object !== undefined) authorizeRead(call, action, { bucket: existing!, key, object });
  // The decision on the write reads the new tags, and comes before any word on a missing source.
  if (call.headers['x-amz-tagging-directive'] === 'REPLACE') checkTags(givenTags(call));
  authorize(call, 'PutObject');
  const bucket = bucketIn(call.second, name);
  const subject = { bucket, key, object };
  if (object === undefined) authorizeRead(call, action, subject);
  if (version && !object && versionId) refuse('400 InvalidRequest');
  if (object === undefined) refuse(versionId ? '404 NoSuchVersion' : '404 NoSuchKey');
  if (isUnmodified(call.headers, object, 'x-amz-copy-source-')) refuse('412 PreconditionFailed');
  checkCustomerKey(object, call.headers[SOURCE_KEY]);
  const shownId = versionHeaders(bucket, object.versionId)['x-amz-version-id'];
  return { ...subject, object, versionId, headers: { 'x-amz-copy-source-version-id': shownId } };
}

type Source = ReturnType<typeof sourceOf>;

function describeCopy(call: BucketCall, source: Source, isItself: boolean): Description {
  const { headers } = call;
  const { object, versionId } = source;
  const hasMetadata = headers['x-amz-metadata-directive'] === 'REPLACE';
  const hasTags = headers['x-amz-tagging-directive'] === 'REPLACE';
  const changes = [
    'x-amz-checksum-algorithm',
    STORAGE_CLASS,
    SSE,
    `${SSE}-customer-key`,
    SOURCE_KEY,
  ];
  const isChange = changes.some((name) => name in headers) || call.found.settings.isEncrypted;
  if (isItself && !hasMetadata && !hasTags && !isChange) {
    refuse('400 InvalidRequest');
  }
  const copiesTags = !hasTags && Object.keys(object.tags).length > 0;
  if (copiesTags && !may(call, actionOn('GetObjectTagging', versionId), source)) {
    refuse('403 AccessDenied');
  }
  const description = describe(call, hasTags ? undefined : object.tags);
  if (hasMetadata) return description;
  const inherited = Object.entries(object.headers).filter(([name]) => name !== STORAGE_CLASS);
  const own = Object.entries(description.headers).filter(([name]) => name === STORAGE_CLASS);
  return { ...description, headers: Object.fromEntries([...inherited, ...own]) };
}

/** A copy that is encrypted like its source keeps its ETag and parts. Any other is a new upload. */
function copyObject(call: BucketCall): Plan {
  const { found, key } = call;
  authorizeEarly(call, 'PutObject');
  const source = sourceOf(call);
  const { object } = source;
  const { bytes } = object;
  const isItself =
    source.bucket.identity === found.identity && source.key === key && !source.versionId;
  const description = describeCopy(call, source, isItself);
  const isShared = description.encryption === object.encryption;
  const algorithm = call.headers['x-amz-checksum-algorithm'] ?? object.checksum?.algorithm;
  const checksum = algorithm ? checksumOf(algorithm, bytes) : undefined;
  const hasBytes = (args: Logged): boolean =>
    args.cipher?.kind === description.encryption &&
    args.checksum?.value === checksum?.value &&
    (description.encryption === 'customer' || args.etag === md5Of(bytes));
  const hasOtherTags = ({ tags }: Description): boolean => !isDeepStrictEqual(tags, object.tags);
  const commit = (change: Change): Reply => {
    const bucket = change.open(found);
    if (isShared) {
      const now = readVersion(
        bucketIn(change.buckets, source.bucket),
        source.key,
        source.versionId,
      );
      if (now?.kind === 'directory') refuse('409 PathConflict');
      if (now?.kind !== 'object') refuse(source.versionId ? '404 NoSuchVersion' : '404 NoSuchKey');
      // The gateway begins again, and gives up only after many attempts.
      if (now.id !== object.id || hasOtherTags(now)) refuse('503 SlowDown');
    }
    checkEncrypted(bucket, description.encryption);
    checkFileName(bucket, key);
    if (!isShared && isItself) {
      const now = currentOf(bucket, key);
      if (now?.id !== object.id) refuse('412 PreconditionFailed');
      if (hasOtherTags(now)) refuse('503 SlowDown');
    }
    const etag = isShared ? object.etag : etagOf(change, bytes, description);
    const parts = isShared ? object.parts : undefined;
    const copy = { ...description, kind: 'object', key, bytes, etag, checksum, parts } as const;
    const version = change.write(bucket, copy, 'Copy', conditionsOf(call));
    const result = { LastModified: isoSeconds(version.timeMs), ETag: quoted(etag) };
    return {
      status: '200',
      headers: {
        ...source.headers,
        ...versionHeaders(found, version.versionId),
        ...writtenHeaders(found, version),
        ...encryptionHeaders(copy),
      },
      body: xml({ CopyObjectResult: { ...result, ...checksumFields(checksum) } }),
    };
  };
  return {
    method: isShared ? 'copyKey' : 'commitKey',
    fits: (args) => isDescribed(args, description) && (isShared || hasBytes(args)),
    commit,
  };
}

export const OBJECT_WRITES: Handlers = {
  PutObject: (call) => put(call, 'Put'),
  PostObject: (call) => put(call, 'Post'),
  CopyObject: copyObject,
};
