/** How S3 writes documents, times and checksums. */
import { hash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { crc32c } from '@node-rs/crc32';
import { type Checksum, type Fields, sortedFields } from './state.js';

/**
 * Writes each field as an element, and an array as one element for each item. It leaves out a field
 * that is undefined, and writes only the content of a field whose name is empty.
 */
export function xml(content: unknown): string {
  if (typeof content !== 'object' || content === null) {
    return `${content}`.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
  }
  let text = '';
  for (const [name, value] of Object.entries(content)) {
    for (const item of Array.isArray(value) ? value : [value]) {
      if (item !== undefined) text += name === '' ? xml(item) : `<${name}>${xml(item)}</${name}>`;
    }
  }
  return text;
}

export const httpDate = (timeMs: number): string => new Date(timeMs).toUTCString();
export const isoDate = (timeMs: number): string => new Date(timeMs).toISOString();
export const isoSeconds = (timeMs: number): string => isoDate(timeMs - (timeMs % 1000));
export const quoted = (etag: string): string => `"${etag}"`;
export const md5Of = (bytes: Buffer): string => hash('md5', bytes);
export const userOf = (user: string): object => ({ ID: user, DisplayName: user });

export const encodePath = (key: string): string => key.split('/').map(encodeURIComponent).join('/');

export function taggingXml(tags: Fields): string {
  const Tag = sortedFields(tags).map(([Key, Value]) => ({ Key, Value }));
  return xml({ Tagging: { TagSet: { Tag } } });
}

const CRCS: Readonly<Record<string, (bytes: Buffer) => number>> = { CRC32: crc32, CRC32C: crc32c };

export function checksumOf(algorithm: string, bytes: Buffer): Checksum {
  const crc = CRCS[algorithm]?.(bytes).toString(16).padStart(8, '0');
  const digest = crc === undefined ? hash(algorithm, bytes, 'buffer') : Buffer.from(crc, 'hex');
  return { algorithm, type: 'FULL_OBJECT', value: digest.toString('base64') };
}

export const checksumHeader = (algorithm: string): string =>
  `x-amz-checksum-${algorithm.toLowerCase()}`;

export function checksumHeaders(checksum: Checksum | undefined): Fields {
  if (checksum === undefined) return {};
  const { algorithm, value, type } = checksum;
  return { [checksumHeader(algorithm)]: value, 'x-amz-checksum-type': type };
}

export function checksumField(checksum: Checksum | undefined): Fields {
  return checksum === undefined ? {} : { [`Checksum${checksum.algorithm}`]: checksum.value };
}

export function checksumFields(checksum: Checksum | undefined): object {
  return { ...checksumField(checksum), ChecksumType: checksum?.type };
}
