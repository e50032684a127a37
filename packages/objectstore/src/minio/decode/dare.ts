/**
 * DARE 2.0, the format of MinIO's encrypted objects: packages of a header, up to 64 KiB and a tag.
 * The header has the version, the cipher, the length less one, and a nonce whose first bit marks
 * the last package. The number of a package is mixed into the end of that nonce.
 */
import { createDecipheriv } from 'node:crypto';
import { unreadable } from '../report.js';
import { ByteReader } from './byte-reader.js';

const VERSION = 0x20;
const HEADER_BYTES = 16;
const TAG_BYTES = 16;
const OVERHEAD_BYTES = HEADER_BYTES + TAG_BYTES;
const PACKAGE_BYTES = 64 * 1024 + OVERHEAD_BYTES;

const isLast = (header: Buffer): boolean => header.readUInt8(4) >= 0x80;
const bodyLength = (header: Buffer): number => header.readUInt16LE(2) + 1 + TAG_BYTES;
const notAuthentic = (cause?: unknown): Error =>
  unreadable('its encrypted bytes fail their authentication. Restore it from a backup', cause);

export const decryptedSize = (size: number): number =>
  size - OVERHEAD_BYTES * Math.ceil(size / PACKAGE_BYTES);

function openPackage(key: Buffer, header: Buffer, body: Buffer, number: number): Buffer {
  if (header[0] !== VERSION || header.readUInt8(1) > 1) throw notAuthentic();
  const nonce = Buffer.from(header.subarray(4));
  nonce.writeInt32LE(nonce.readInt32LE(8) ^ number, 8);
  const decipher =
    header[1] === 0
      ? createDecipheriv('aes-256-gcm', key, nonce)
      : createDecipheriv('chacha20-poly1305', key, nonce, { authTagLength: TAG_BYTES });
  decipher.setAAD(header.subarray(0, 4), { plaintextLength: body.length - TAG_BYTES });
  decipher.setAuthTag(body.subarray(-TAG_BYTES));
  const plain = decipher.update(body.subarray(0, -TAG_BYTES));
  try {
    decipher.final();
  } catch (cause) {
    throw notAuthentic(cause);
  }
  return plain;
}

/** For a sealed key, ETag or list of checksums. */
export function decryptValue(key: Buffer, sealed: Buffer): Buffer {
  const plain: Buffer[] = [];
  for (let at = 0; at < sealed.length; at += PACKAGE_BYTES) {
    const header = sealed.subarray(at, at + HEADER_BYTES);
    const body = sealed.subarray(at + HEADER_BYTES, at + PACKAGE_BYTES);
    const isAtEnd = at + PACKAGE_BYTES >= sealed.length;
    if (body.length <= TAG_BYTES || isLast(header) !== isAtEnd) throw notAuthentic();
    plain.push(openPackage(key, header, body, plain.length));
  }
  return Buffer.concat(plain);
}

export async function* decrypt(
  key: Buffer,
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  await using reader = new ByteReader(chunks);
  let first: Buffer | undefined;
  for (let number = 0; await reader.hasMore(); number++) {
    const header = await reader.take(HEADER_BYTES);
    const body = await reader.take(bodyLength(header));
    first ??= header;
    // A part that was uploaded twice has the same key, and another nonce.
    const isOfStream = first.subarray(5).equals(header.subarray(5));
    if (!isOfStream || isLast(header) === (await reader.hasMore())) throw notAuthentic();
    yield openPackage(key, header, body, number);
  }
}
