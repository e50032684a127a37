/**
 * S2, the format of MinIO's compressed objects. It is Snappy's framed format with larger blocks,
 * and with copies that repeat the last offset, which the libraries for Snappy refuse.
 */
import { crc32c } from 'kontiki/internal';
import { unreadable } from '../report.js';
import { ByteReader } from './byte-reader.js';

const MAX_BLOCK_BYTES = 4 * 1024 * 1024;
const COMPRESSED = 0;
const UNCOMPRESSED = 1;
/** From this type on, a frame is the stream's name, an index or padding. */
const FIRST_SKIPPED = 0x80;
/** What the length of a repeated copy starts at, by the number of its extra bytes. */
const REPEAT_BASES = [0, 8, 260, 65_540] as const;

const corrupt = (): Error =>
  unreadable('its compressed bytes are corrupt. Restore it from a backup');

export async function* decompress(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  await using reader = new ByteReader(chunks);
  while (await reader.hasMore()) {
    const header = await reader.take(4);
    const type = header.readUInt8();
    const frame = await reader.take(header.readUIntLE(1, 3));
    if (type >= FIRST_SKIPPED) continue;
    if (type > UNCOMPRESSED || frame.length < 4) throw corrupt();
    const block = type === COMPRESSED ? expandBlock(frame.subarray(4)) : frame.subarray(4);
    const sum = crc32c(block);
    const masked = (((sum >>> 15) | (sum << 17)) + 0xa282_ead8) >>> 0;
    if (masked !== frame.readUInt32LE()) throw corrupt();
    yield block;
  }
}

/** A block has its plain size, and then literals and copies of earlier bytes. */
export function expandBlock(input: Buffer): Buffer {
  let at = 0;
  const number = (bytes: number): number => {
    at += bytes;
    if (at > input.length) throw corrupt();
    return input.readUIntLE(at - bytes, bytes);
  };
  let size = 0;
  for (let byte = 0x80, weight = 1; byte >= 0x80; weight *= 0x80) {
    byte = number(1);
    size += (byte & 0x7f) * weight;
  }
  if (!(size <= MAX_BLOCK_BYTES)) throw corrupt();
  const output = Buffer.allocUnsafe(size);
  let filled = 0;
  let offset = 0;
  const literal = (code: number): number => {
    const length = 1 + (code < 60 ? code : number(code - 59));
    if (at + length > input.length) throw corrupt();
    input.copy(output, filled, at, at + length);
    at += length;
    return length;
  };
  const shortCopy = (code: number): number => {
    const given = (code >> 3) * 256 + number(1);
    const extra = (code & 7) - 4;
    offset = given || offset;
    return given === 0 && extra > 0 ? (REPEAT_BASES[extra] as number) + number(extra) : extra + 8;
  };
  while (at < input.length) {
    const tag = number(1);
    const kind = tag & 3;
    if (kind === 0) {
      filled += literal(tag >> 2);
      continue;
    }
    if (kind > 1) offset = number(2 * kind - 2);
    const end = filled + (kind === 1 ? shortCopy(tag >> 2) : (tag >> 2) + 1);
    if (offset === 0 || offset > filled || end > size) throw corrupt();
    for (; filled < end; filled++) output[filled] = output[filled - offset] as number;
  }
  if (filled !== size) throw corrupt();
  return output;
}
