/** Turns MinIO's metadata of a version into ours. */

import type { MasterKey } from '../model/master-keys.js';
import { CHECKSUM_BYTES } from '../model/multipart-checksums.js';
import {
  type ChecksumAlgorithm,
  type KeyAttributes,
  type ObjectChecksum,
  type ObjectLock,
  type Pairs,
  STORAGE_CLASS,
} from '../model/namespace.js';
import { MAX_KEY_BYTES, MAX_PAIRS_CHARACTERS } from '../om/state/limits.js';
import { parsePairs } from '../s3/http/encoding.js';
import { STORED_HEADERS } from '../s3/operations/object-headers.js';
import { type ObjectName, plainVersion } from './decode/plain-version.js';
import type { SourceVersion } from './drives/source.js';
import { millisecondsOf, timeOf } from './drives/values.js';
import { COPY_IT, unreadable } from './report.js';

export interface ObjectFields {
  readonly etag?: string;
  readonly checksum?: ObjectChecksum;
  readonly attributes?: KeyAttributes;
  readonly lock?: ObjectLock;
}

export interface Described {
  /** As MinIO serves it: decrypted and decompressed. */
  readonly version: SourceVersion;
  readonly fields: ObjectFields;
  /** One for each part, or none. */
  readonly partChecksums: readonly ObjectChecksum[];
  /** The names of the metadata that this store cannot keep. */
  readonly dropped: readonly string[];
}

const INTERNAL = 'x-minio-internal-';
const USER = 'x-amz-meta-';
/** What is read elsewhere, or says how MinIO has handled the object. */
const CONSUMED = [
  /^(etag$|md5sum$|x-amz-(tagging|restore|replication-status))/,
  /^x-amz-object-lock-(mode|legal-hold|retain-until-date)$/,
  /^x-minio-internal-(actual-(object-)?size|crc|inline-data|healing|data-mov|erasure-upgraded)$/,
  /^x-minio-internal-(replica|transition|tier-|purgestatus$|.*timestamp$)/,
  /^x-minio-multipart-checksum/,
];
/** The bits of MinIO's kind of checksum. */
const ALGORITHM_BITS: readonly (readonly [ChecksumAlgorithm, number])[] = [
  ['SHA256', 2],
  ['SHA1', 4],
  ['CRC32', 8],
  ['CRC32C', 16],
  ['CRC64NVME', 256],
];
const IS_MULTIPART = 64;
const HAS_PARTS = 128;
const IS_FULL_OBJECT = 512;

const HTTP_DATE = /^[a-z]{3}, +(\d\d?) ([a-z]{3}) (\d\d|\d{4}) (\d\d?:\d\d:\d\d)(?:\.\d+)? GMT$/i;

/** MinIO sends `Expires` only if it is a date in one of these forms, and then in the usual one. */
function servedExpiry(stored: string): string {
  const [, day, month, year = '', time] = HTTP_DATE.exec(stored) ?? [];
  const century = year.length === 4 ? '' : Number(year) < 69 ? '20' : '19';
  const date = new Date(`${day} ${month} ${century}${year} ${time} GMT`);
  return date.getUTCDate() === Number(day) ? date.toUTCString() : '';
}

/** The stored headers as MinIO's replies have them. */
export function asServed(stored: Pairs): Pairs {
  return stored
    .map(([name, value]) => [name, name === 'expires' ? servedExpiry(value) : value] as const)
    .filter(([name, value]) => value !== '' && (name !== STORAGE_CLASS || value !== 'STANDARD'));
}

/** Throws `unreadable` if the version cannot be imported as it is. */
export function describeVersion(
  name: ObjectName,
  stored: SourceVersion,
  masterKeys: readonly MasterKey[],
): Described {
  const version = plainVersion(name, stored, masterKeys);
  const obstacle = obstacleOf(name.key, version);
  if (obstacle !== undefined) throw unreadable(obstacle);
  if (version.isMarker) return { version, fields: {}, partChecksums: [], dropped: [] };
  const { metadata } = version;
  const headers: Pairs[number][] = [];
  const own: [string, string][] = [];
  const dropped: string[] = [];
  for (const [name, value] of [...metadata].sort(([a], [b]) => (a < b ? -1 : 1))) {
    if (name.startsWith(USER)) own.push([name.slice(USER.length), value]);
    else if (STORED_HEADERS.has(name) || name === STORAGE_CLASS) {
      headers.push(...asServed([[name, value]]));
    } else if (!CONSUMED.some((one) => one.test(name)) && value !== '') dropped.push(name);
  }
  const tags = tagsOf(metadata.get('x-amz-tagging') ?? '');
  if ([headers, own, tags].some((pairs) => pairs.flat().join('').length > MAX_PAIRS_CHARACTERS)) {
    throw unreadable(`its metadata has more than ${MAX_PAIRS_CHARACTERS} bytes. ${COPY_IT}`);
  }
  const etag = metadata.get('etag') || metadata.get('md5sum');
  if (etag !== undefined && !/^[!#-~]{1,256}$/.test(etag)) {
    throw unreadable(`its ETag is invalid. ${COPY_IT}`);
  }
  const lock = lockOf(metadata);
  const sums = checksumsOf(version);
  if (sums === undefined) dropped.push('x-amz-checksum');
  const [checksum, ...partChecksums] = sums ?? [];
  const attributes = { headers, metadata: own, tags };
  const fields = { attributes, ...(etag && { etag }), ...(lock && { lock }) };
  return { version, fields: { ...fields, ...(checksum && { checksum }) }, partChecksums, dropped };
}

function obstacleOf(key: string, version: SourceVersion): string | undefined {
  const { metadata, problem, parts, size } = version;
  if (problem !== undefined)
    return `${problem}. Add any missing drive, or restore it from a backup`;
  if (Buffer.byteLength(key) > MAX_KEY_BYTES) {
    return `its key has more than ${MAX_KEY_BYTES} bytes. ${COPY_IT} under another name`;
  }
  if (version.isMarker) return undefined;
  if (metadata.get(`${INTERNAL}transition-status`) === 'complete') {
    return `it was moved to a tier. ${COPY_IT}`;
  }
  const plainSize = Number(metadata.get(`${INTERNAL}actual-size`) ?? size);
  const isOrdered = parts.every((part, at) => part.number > (parts[at - 1]?.number ?? 0));
  const isWhole = parts.reduce((sum, part) => sum + part.size, 0) === size && plainSize === size;
  return isOrdered && isWhole ? undefined : `its parts do not add up to its size. ${COPY_IT}`;
}

function tagsOf(text: string): Pairs {
  try {
    return parsePairs(text);
  } catch (cause) {
    throw unreadable(`its tags are not encoded like a URL's query. ${COPY_IT}`, cause);
  }
}

/** A lock that is not understood must not be dropped. MinIO stores a removed one as empty text. */
function lockOf(metadata: SourceVersion['metadata']): ObjectLock | undefined {
  const mode = metadata.get('x-amz-object-lock-mode')?.toUpperCase() || undefined;
  const hold = metadata.get('x-amz-object-lock-legal-hold')?.toUpperCase() || undefined;
  if (hold !== undefined && hold !== 'ON' && hold !== 'OFF') {
    throw unreadable(`its legal hold is neither ON nor OFF. ${COPY_IT}`);
  }
  const held = hold === undefined ? undefined : { hasLegalHold: hold === 'ON' };
  if (mode === undefined) return held;
  if (mode !== 'GOVERNANCE' && mode !== 'COMPLIANCE') {
    throw unreadable(`its retention has an unknown mode. ${COPY_IT}`);
  }
  const until = timeOf(metadata.get('x-amz-object-lock-retain-until-date'), 'its retention date');
  return { retention: { mode, untilMs: millisecondsOf(until) }, ...held };
}

/**
 * That of the object, and then those of its parts. MinIO stores their kind, the object's checksum,
 * and for an upload in parts their number and checksums. Undefined if that is not understood.
 */
function checksumsOf({ metadata, parts }: SourceVersion): ObjectChecksum[] | undefined {
  const bytes = Buffer.from(metadata.get(`${INTERNAL}crc`) ?? '', 'latin1');
  if (bytes.length === 0) return [];
  let at = 0;
  const varint = (): number => {
    const low = bytes[at++] ?? 0;
    return low < 128 ? low : (low & 127) + 128 * (bytes[at++] ?? 0);
  };
  const kind = varint();
  const algorithm = ALGORITHM_BITS.find(([, bit]) => kind & bit)?.[0];
  if (algorithm === undefined) return undefined;
  const next = (): ObjectChecksum => {
    const start = at;
    at += CHECKSUM_BYTES[algorithm];
    return { algorithm, type: 'FULL_OBJECT', value: bytes.toString('base64', start, at) };
  };
  const whole = next();
  if ((kind & IS_MULTIPART) === 0) return at === bytes.length ? [whole] : undefined;
  const count = varint();
  const ofParts = kind & HAS_PARTS ? parts.map(next) : [];
  if (at !== bytes.length || count !== parts.length) return undefined;
  if (kind & IS_FULL_OBJECT || algorithm === 'CRC64NVME') return [whole, ...ofParts];
  return [{ algorithm, type: 'COMPOSITE', value: `${whole.value}-${count}` }, ...ofParts];
}
