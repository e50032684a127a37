import { crc32c } from '@node-rs/crc32';
import { checksumOf } from './echo.js';

/** The header of a large value: a marker byte, three unused bytes, and the CRC-32C of the rest. */
export const HEADER_BYTES = 8;
const CRC_OFFSET = 4;

/** A large value with its header. */
export function encodeLargeValue(content: Uint8Array): Uint8Array {
  const value = new Uint8Array(HEADER_BYTES + content.length);
  value[0] = 1;
  new DataView(value.buffer).setUint32(CRC_OFFSET, crc32c(content));
  value.set(content, HEADER_BYTES);
  return value;
}

/** What a value adds to the state's checksum. */
export function checksumOfValue(value: Uint8Array): number {
  return isLarge(value) ? crcIn(value) : checksumOf(value);
}

/** Whether a value's content is stored as state machine data. */
export function isLarge(value: Uint8Array): boolean {
  return value[0] === 1 && value.length >= HEADER_BYTES;
}

/** The checksum that a header carries. */
export function crcIn(header: Uint8Array): number {
  return new DataView(header.buffer, header.byteOffset).getUint32(CRC_OFFSET);
}
