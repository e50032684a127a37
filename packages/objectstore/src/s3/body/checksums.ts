/** S3's checksums, as headers and documents name them. */
import { ALGORITHMS } from '../../model/multipart-checksums.js';
import type { ChecksumAlgorithm, ChecksumType, ObjectChecksum } from '../../model/namespace.js';
import { S3Error } from '../errors.js';
import type { Headers } from '../http/request.js';
import { leaf } from '../xml/write.js';
import type { Digests } from './digests.js';

export const SDK_ALGORITHM = 'x-amz-sdk-checksum-algorithm';
const PREFIX = 'x-amz-checksum-';
const NOT_VALUES = new Set(['algorithm', 'type', 'mode'].map((name) => PREFIX + name));

export interface ClaimedChecksum {
  readonly algorithm: ChecksumAlgorithm;
  readonly value: string;
}

export function parseAlgorithm(text: string): ChecksumAlgorithm {
  const name = text.toUpperCase();
  const algorithm = ALGORITHMS.find((known) => known === name);
  if (algorithm !== undefined) return algorithm;
  const supported = ALGORITHMS.join(', ');
  throw new S3Error('InvalidRequest', `The checksum algorithm must be one of ${supported}.`);
}

/** The algorithm that `x-amz-checksum-algorithm` asks for. */
export function requestedAlgorithm(headers: Headers): ChecksumAlgorithm | undefined {
  const text = headers.get('x-amz-checksum-algorithm');
  return text === undefined ? undefined : parseAlgorithm(text);
}

/** A presigned URL announces the checksum of the empty body, which is ignored. */
export function announcedAlgorithm(headers: Headers): ChecksumAlgorithm | undefined {
  const text = headers.has('authorization') ? headers.get(SDK_ALGORITHM) : undefined;
  return text === undefined ? undefined : parseAlgorithm(text);
}

export function requestedType(headers: Headers): ChecksumType | undefined {
  const type = headers.get('x-amz-checksum-type')?.toUpperCase();
  if (type === undefined || type === 'COMPOSITE' || type === 'FULL_OBJECT') return type;
  throw new S3Error('InvalidRequest', 'x-amz-checksum-type must be COMPOSITE or FULL_OBJECT.');
}

/** The algorithm whose value a header of this name carries, if it carries one. */
export function algorithmOfHeader(name: string): ChecksumAlgorithm | undefined {
  if (!name.startsWith(PREFIX) || NOT_VALUES.has(name)) return undefined;
  return parseAlgorithm(name.slice(PREFIX.length));
}

export function severalChecksums(): S3Error {
  return new S3Error('InvalidRequest', 'A request may have only one x-amz-checksum- value.');
}

export function claimedChecksum(headers: Headers): ClaimedChecksum | undefined {
  let claimed: ClaimedChecksum | undefined;
  for (const name of headers.keys()) {
    const algorithm = algorithmOfHeader(name);
    if (algorithm === undefined) continue;
    if (claimed !== undefined) throw severalChecksums();
    claimed = { algorithm, value: headers.get(name) ?? '' };
  }
  return claimed;
}

export function checksumOf(
  digests: Digests,
  algorithm: ChecksumAlgorithm | undefined,
): ObjectChecksum | undefined {
  if (algorithm === undefined) return undefined;
  return { algorithm, type: 'FULL_OBJECT', value: digests[algorithm]?.toString('base64') ?? '' };
}

export function checksumHeaderName(algorithm: ChecksumAlgorithm): string {
  return PREFIX + algorithm.toLowerCase();
}

export function checksumHeaders(checksum: ObjectChecksum | undefined): string[] {
  if (checksum === undefined) return [];
  const { algorithm, value, type } = checksum;
  return [checksumHeaderName(algorithm), value, 'x-amz-checksum-type', type];
}

export function checksumValueXml(checksum: ObjectChecksum | undefined): string {
  return checksum === undefined ? '' : leaf(`Checksum${checksum.algorithm}`, checksum.value);
}

export function checksumXml(checksum: ObjectChecksum | undefined): string {
  return checksumValueXml(checksum) + leaf('ChecksumType', checksum?.type);
}
