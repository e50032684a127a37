/** The S3 operations that read one object. */
import { hash } from 'node:crypto';
import { actionOn, authorizeRead, isGroup, may, meetsDenial, privateAcl } from './access.js';
import { type BucketCall, type Handlers, Refusal, type Reply, refuse } from './calls.js';
import { hasEtag } from './change.js';
import {
  checksumField,
  checksumFields,
  checksumHeaders,
  httpDate,
  isoDate,
  quoted,
  taggingXml,
  userOf,
  xml,
} from './formats.js';
import { expirationHeaders } from './lifecycle.js';
import {
  type Bucket,
  type Checksum,
  type Description,
  type Fields,
  readObject,
  type Version,
} from './state.js';

export const SSE = 'x-amz-server-side-encryption';
export const KMS_KEY_ID = `${SSE}-aws-kms-key-id`;

export function etagsOf(header: string | undefined): string[] | undefined {
  return header?.split(',').map((one) => one.trim().replaceAll('"', ''));
}

export function versionHeaders({ settings }: Bucket, versionId: string | undefined): Fields {
  const isShown = versionId !== undefined && (settings.versioning || versionId !== 'null');
  return isShown ? { 'x-amz-version-id': versionId } : {};
}

export function encryptionHeaders({ encryption, customerKey, kmsKeyId }: Description): Fields {
  if (kmsKeyId !== undefined) return { [SSE]: 'aws:kms', [KMS_KEY_ID]: kmsKeyId };
  if (customerKey === undefined) return encryption ? { [SSE]: 'AES256' } : {};
  return {
    [`${SSE}-customer-algorithm`]: 'AES256',
    [`${SSE}-customer-key-md5`]: hash('md5', Buffer.from(customerKey, 'base64'), 'base64'),
  };
}

/** A request brings a client's key exactly if the object has one, and then the same. */
export function checkCustomerKey(
  { customerKey }: Description,
  given: string | undefined,
  ifOther = '403 AccessDenied',
): void {
  if (customerKey === given) return;
  refuse(customerKey && given ? ifOther : '400 InvalidRequest');
}

/** The object that the request names, unless that is missing or a delete marker. */
export function namedObject({ found, key, query }: BucketCall): Version | undefined {
  const version = readObject(found, key, query['versionId']);
  return version?.kind === 'object' ? version : undefined;
}

export function requireObject({ found, key, query, operation }: BucketCall): Version {
  const { versionId } = query;
  const version = readObject(found, key, versionId);
  if (version?.kind === 'object') return version;
  if (version === undefined && versionId !== undefined) refuse('404 NoSuchVersion');
  const headers = {
    'x-amz-delete-marker': `${version !== undefined}`,
    'x-amz-version-id': version?.versionId,
  };
  const isRefused = versionId !== undefined || (version && /Tagging|PutObjectAcl/.test(operation));
  if (!isRefused) throw new Refusal({ status: '404 NoSuchKey', headers });
  const more = { 'last-modified': httpDate(version!.timeMs), allow: 'DELETE' };
  throw new Refusal({ status: '405 MethodNotAllowed', headers: { ...headers, ...more } });
}

/** Whoever may download a key without credentials may also name its current version (S3-71g). */
function namesPublicVersion(call: BucketCall): boolean {
  const object = namedObject(call);
  const later = call.second.get(call.found.name);
  if (call.principal || !call.query['versionId'] || !object || !later) return false;
  if (readObject(later, call.key)?.versionId !== object.versionId) return false;
  return may(call, 'GetObject', { object }) && !meetsDenial(call, 'GetObjectVersion', { object });
}

function readable(call: BucketCall, action: string): Version {
  if (action === 'GetObject' && namesPublicVersion(call)) return requireObject(call);
  authorizeRead(call, actionOn(action, call.query['versionId']), { object: namedObject(call) });
  return requireObject(call);
}

/** Refuses with 412, or returns whether the object counts as not modified (S3-38). */
export function isUnmodified(headers: Fields, object: Version, prefix = ''): boolean {
  const timeMs = Date.parse(httpDate(object.timeMs));
  const dateOf = (name: string): number => Date.parse(headers[prefix + name] ?? '');
  const ifMatch = etagsOf(headers[`${prefix}if-match`]);
  const ifNoneMatch = etagsOf(headers[`${prefix}if-none-match`]);
  if (ifMatch ? !hasEtag(object, ifMatch) : timeMs > dateOf('if-unmodified-since')) {
    refuse('412 PreconditionFailed');
  }
  return ifNoneMatch ? hasEtag(object, ifNoneMatch) : timeMs <= dateOf('if-modified-since');
}

interface Selection {
  /** The first byte and the last. Undefined for the whole object, with the status 200. */
  readonly range?: readonly [first: number, last: number] | undefined;
  readonly bytes: Buffer;
  readonly checksum: Checksum | undefined;
}

function selectPart(object: Version, partNumber: number): Selection {
  const parts = object.parts ?? [object];
  const { bytes, checksum } = parts[partNumber - 1] ?? refuse('400 InvalidPart');
  const first = parts.slice(0, partNumber - 1).reduce((sum, one) => sum + one.bytes.length, 0);
  return {
    range: bytes.length === 0 ? undefined : [first, first + bytes.length - 1],
    bytes,
    checksum: object.checksum && checksum && { ...checksum, type: object.checksum.type },
  };
}

function select({ query, headers }: BucketCall, object: Version): Selection {
  const { bytes, checksum } = object;
  const size = bytes.length;
  const whole = { bytes, checksum };
  if (query['partNumber']) return selectPart(object, Number(query['partNumber']));
  const validators = [undefined, quoted(object.etag), httpDate(object.timeMs)];
  const [text, from, to] = /^bytes=(\d*)-(\d*)$/.exec(headers['range'] ?? '') ?? [];
  if (text === undefined || !validators.includes(headers['if-range'])) return whole;
  if (from && to ? Number(to) < Number(from) : !from && size === 0 && to !== '0') return whole;
  const first = from ? Number(from) : Math.max(0, size - Number(to));
  const last = from && to ? Math.min(Number(to), size - 1) : size - 1;
  if (first >= size) {
    const range = { 'content-range': `bytes */${size}` };
    throw new Refusal({ status: '416 InvalidRange', headers: range });
  }
  const part = bytes.subarray(first, last + 1);
  return {
    range: [first, last],
    bytes: part,
    checksum: part.length === size ? checksum : undefined,
  };
}

/** The headers that need rights of their own. */
function guardedHeaders(call: BucketCall, object: Version): Reply['headers'] {
  const mayGet = (action: string): boolean => may(call, action, { object });
  const { length } = Object.keys(object.tags);
  const showsTags = length > 0 && mayGet(actionOn('GetObjectTagging', call.query['versionId']));
  const retention = object.retention && mayGet('GetObjectRetention') ? object.retention : undefined;
  const showsHold = object.legalHold && mayGet('GetObjectLegalHold');
  return {
    'x-amz-tagging-count': showsTags ? length : undefined,
    'x-amz-object-lock-mode': retention?.mode,
    'x-amz-object-lock-retain-until-date': retention && isoDate(retention.untilMs),
    'x-amz-object-lock-legal-hold': showsHold ? object.legalHold : undefined,
  };
}

function getObject(call: BucketCall): Reply {
  const { found, key, query, headers } = call;
  const object = readable(call, 'GetObject');
  checkCustomerKey(object, headers[`${SSE}-customer-key`]);
  const common = {
    ...versionHeaders(found, object.versionId),
    etag: quoted(object.etag),
    'last-modified': httpDate(object.timeMs),
    'cache-control': object.headers['cache-control'],
    expires: object.headers['expires'],
  };
  if (isUnmodified(headers, object)) return { status: '304', headers: common };
  const { range, bytes, checksum } = select(call, object);
  const overrides = Object.entries(query).filter(([name]) => name.startsWith('response-'));
  if (overrides.length > 0 && call.principal === undefined) refuse('400 InvalidRequest');
  return {
    status: range ? '206' : '200',
    headers: {
      ...common,
      'content-type': 'binary/octet-stream',
      ...object.headers,
      ...Object.fromEntries(
        overrides.map(([name, text]) => [name.slice('response-'.length), text]),
      ),
      'accept-ranges': 'bytes',
      'content-length': bytes.length,
      'content-range': range && `bytes ${range.join('-')}/${object.bytes.length}`,
      'x-amz-mp-parts-count': query['partNumber'] && object.parts?.length,
      ...guardedHeaders(call, object),
      ...encryptionHeaders(object),
      ...(headers['x-amz-checksum-mode'] && checksumHeaders(checksum)),
      ...(query['versionId'] === undefined && expirationHeaders(found, { ...object, key })),
    },
    body: call.method === 'GET' ? bytes : undefined,
  };
}

function partsField({ parts }: Version, headers: Fields): object | undefined {
  if (parts === undefined) return undefined;
  const marker = Number(headers['x-amz-part-number-marker'] ?? 0);
  const most = Number(headers['x-amz-max-parts'] ?? 1000);
  const page = parts.slice(marker, marker + most).map(({ bytes, checksum }, at) => ({
    PartNumber: marker + at + 1,
    Size: bytes.length,
    ...checksumField(checksum),
  }));
  return {
    PartsCount: parts.length,
    PartNumberMarker: marker,
    NextPartNumberMarker: page.at(-1)?.PartNumber,
    MaxParts: most,
    IsTruncated: marker + most < parts.length,
    Part: page,
  };
}

function getAttributes(call: BucketCall): Reply {
  const { found, headers } = call;
  const object = readable(call, 'GetObjectAttributes');
  checkCustomerKey(object, headers[`${SSE}-customer-key`]);
  const { checksum } = object;
  const all = {
    ETag: object.etag,
    Checksum: checksum && checksumFields({ ...checksum, value: checksum.value.split('-')[0]! }),
    ObjectParts: partsField(object, headers),
    StorageClass: object.headers['x-amz-storage-class'] ?? 'STANDARD',
    ObjectSize: object.bytes.length,
  };
  const names = headers['x-amz-object-attributes']?.split(',');
  const asked = Object.entries(all).filter(([name]) => names?.includes(name));
  return {
    status: '200',
    headers: {
      ...versionHeaders(found, object.versionId),
      'last-modified': httpDate(object.timeMs),
    },
    body: xml({ GetObjectAttributesResponse: Object.fromEntries(asked) }),
  };
}

export function aclXml(bucket: Bucket, holder: Pick<Version, 'owner' | 'acl'>): string {
  const isEnforced = bucket.settings.ownership === 'BucketOwnerEnforced';
  const { owner, acl } = isEnforced ? { ...bucket, acl: privateAcl(bucket.owner) } : holder;
  const Grant = acl.grants.map(([grantee, Permission]) => {
    const URI = `http://acs.amazonaws.com/groups/global/${grantee}`;
    return { Grantee: isGroup(grantee) ? { URI } : userOf(grantee), Permission };
  });
  return xml({ AccessControlPolicy: { Owner: userOf(owner), AccessControlList: { Grant } } });
}

function documentOf(call: BucketCall, action: string, write: (object: Version) => string): Reply {
  const object = readable(call, action);
  const headers = versionHeaders(call.found, object.versionId);
  return { status: '200', headers, body: write(object) };
}

function lockOf(call: BucketCall, action: string, fieldOf: (object: Version) => unknown): Reply {
  authorizeRead(call, action, { object: namedObject(call) });
  if (!call.found.settings.lock) refuse('400 InvalidRequest');
  const field = fieldOf(requireObject(call)) ?? refuse('404 NoSuchObjectLockConfiguration');
  return { status: '200', body: xml(field) };
}

export const OBJECT_READS: Handlers = {
  GetObject: getObject,
  HeadObject: getObject,
  GetObjectAttributes: getAttributes,
  GetObjectTagging: (call) => documentOf(call, 'GetObjectTagging', ({ tags }) => taggingXml(tags)),
  GetObjectAcl: (call) => documentOf(call, 'GetObjectAcl', (object) => aclXml(call.found, object)),
  GetObjectRetention: (call) =>
    lockOf(call, 'GetObjectRetention', ({ retention }) => {
      if (retention === undefined) return undefined;
      return { Retention: { Mode: retention.mode, RetainUntilDate: isoDate(retention.untilMs) } };
    }),
  GetObjectLegalHold: (call) =>
    lockOf(
      call,
      'GetObjectLegalHold',
      ({ legalHold: Status }) => Status && { LegalHold: { Status } },
    ),
};
