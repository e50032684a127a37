/** What the headers of a request say about an object, and those of a response. */

import { isHeaderName } from '../../model/header-names.js';
import { expirationOf, type LifecycleSubject } from '../../model/lifecycle.js';
import {
  type BucketInfo,
  type KeyAttributes,
  type KeyInfo,
  NULL_VERSION,
  STORAGE_CLASS,
} from '../../model/namespace.js';
import type { FoundKey, Written } from '../../rpc/api/om-api.js';
import type { BucketCall } from '../call.js';
import { S3Error } from '../errors.js';
import { httpDate, isHeaderValue, toHeaderBytes } from '../http/encoding.js';
import { type Headers, versionIdOf } from '../http/request.js';

const META_PREFIX = 'x-amz-meta-';
const MAX_METADATA_BYTES = 2048;
/** The store serves no websites, so this header is only stored and shown. */
export const REDIRECT = 'x-amz-website-redirect-location';

/** The headers that are stored with an object, and how responses spell them. */
export const STORED_HEADERS: ReadonlyMap<string, string> = new Map(
  [
    'Content-Type',
    'Cache-Control',
    'Content-Disposition',
    'Content-Encoding',
    'Content-Language',
    'Expires',
    REDIRECT,
  ].map((name) => [name.toLowerCase(), name]),
);

/** The standard headers and the user's metadata in a request. */
export function metadataOf(request: Headers): Pick<KeyAttributes, 'headers' | 'metadata'> {
  const headers: [string, string][] = [];
  const metadata: [string, string][] = [];
  let size = 0;
  for (const [name, value] of request) {
    if (name.startsWith(META_PREFIX)) {
      metadata.push([name.slice(META_PREFIX.length), value]);
      size += name.length - META_PREFIX.length + value.length;
    } else if (STORED_HEADERS.has(name) || (name === STORAGE_CLASS && value !== 'STANDARD')) {
      const kept = name === 'content-encoding' ? withoutAwsChunked(value) : value;
      if (kept !== '') headers.push([name, kept]);
    }
  }
  if (size > MAX_METADATA_BYTES) {
    const message = `User metadata may have at most ${MAX_METADATA_BYTES} bytes.`;
    throw new S3Error('MetadataTooLarge', message, {
      fields: { Size: size, MaxSizeAllowed: MAX_METADATA_BYTES },
    });
  }
  return { headers, metadata };
}

function withoutAwsChunked(encodings: string): string {
  const all = encodings.split(',');
  const kept = all.filter((encoding) => encoding.trim().toLowerCase() !== 'aws-chunked');
  return kept.length === all.length ? encodings : kept.join(',').trim();
}

/** Other clients store text, where S3 stores bytes. Undefined if no header can carry it. */
function headerValue(stored: string): string | undefined {
  if (isHeaderValue(stored)) return stored;
  const bytes = toHeaderBytes(stored);
  return isHeaderValue(bytes) ? bytes : undefined;
}

/** The stored headers that a 304 repeats. */
export function cachingHeaders({ headers = [] }: KeyInfo): string[] {
  return headers.flatMap(([name, stored]) => {
    const value = name === 'cache-control' || name === 'expires' ? headerValue(stored) : undefined;
    return value === undefined ? [] : [name, value];
  });
}

/** Adds the stored headers and the metadata. `overrides` is by lower-case name. */
export function addMetadata(headers: string[], object: KeyInfo, overrides?: Headers): void {
  for (const [name, spelling] of STORED_HEADERS) {
    const stored = overrides?.get(name) ?? object.headers?.find((pair) => pair[0] === name)?.[1];
    const value = stored === undefined ? undefined : headerValue(stored);
    if (value !== undefined) headers.push(spelling, value);
    else if (name === 'content-type') headers.push(spelling, 'binary/octet-stream');
  }
  let missing = 0;
  for (const [name, stored] of object.metadata ?? []) {
    const value = headerValue(stored);
    if (value === undefined || !isHeaderName(META_PREFIX + name)) missing++;
    else headers.push(META_PREFIX + name.toLowerCase(), value);
  }
  if (missing > 0) headers.push('x-amz-missing-meta', String(missing));
}

export function versionHeaders(bucket: BucketInfo, versionId: string | undefined): string[] {
  const isShown = versionId !== undefined && (bucket.versioning || versionId !== NULL_VERSION);
  return isShown ? ['x-amz-version-id', versionId] : [];
}

/** The id of a lifecycle rule as headers show it. */
export function ruleIdText(id: string): string {
  return id.replace(/[^ !#$&-[\]-~]+/g, encodeURIComponent);
}

export function expirationHeaders(bucket: BucketInfo, subject: LifecycleSubject): string[] {
  const expiration = expirationOf(bucket.lifecycle, subject);
  if (expiration === undefined) return [];
  const { dueMs, ruleId } = expiration;
  return ['x-amz-expiration', `expiry-date="${httpDate(dueMs)}", rule-id="${ruleIdText(ruleId)}"`];
}

/** The headers that answer any write of an object. */
export function writtenHeaders(
  bucket: BucketInfo,
  key: string,
  { size, modifiedMs, versionId }: Written,
  attributes?: KeyAttributes,
): string[] {
  const headers = expirationHeaders(bucket, { key, size, modifiedMs, tags: attributes?.tags });
  if (versionId !== NULL_VERSION) headers.push('x-amz-version-id', versionId);
  return headers;
}

export function missingObject(key: string, versionId?: string, headers: string[] = []): S3Error {
  if (versionId === undefined) {
    const options = { fields: { Key: key }, headers };
    return new S3Error('NoSuchKey', 'The specified key does not exist.', options);
  }
  const fields = { Key: key, VersionId: versionId };
  return new S3Error('NoSuchVersion', 'The specified version does not exist.', { fields });
}

/**
 * The object that the request names. Throws if it is missing or a delete marker. `marker` says how
 * the operation treats a key whose latest version is one.
 */
export function objectOf(
  { object, request }: BucketCall,
  marker: 'missing' | 'refused' = 'missing',
): FoundKey {
  if (object !== undefined && !object.isDeleteMarker) return object;
  const versionId = versionIdOf(request.query);
  if (object === undefined) {
    throw missingObject(request.key, versionId, ['x-amz-delete-marker', 'false']);
  }
  const headers = ['x-amz-delete-marker', 'true', 'x-amz-version-id', object.versionId];
  if (versionId === undefined && marker === 'missing') {
    throw missingObject(request.key, undefined, headers);
  }
  headers.push('Last-Modified', httpDate(object.modifiedMs), 'Allow', 'DELETE');
  throw new S3Error('MethodNotAllowed', 'This version is a delete marker.', {
    fields: { Method: request.method, ResourceType: 'DeleteMarker' },
    headers,
  });
}
