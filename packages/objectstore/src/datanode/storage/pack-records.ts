/**
 * The format of a pack. It is a series of records, each of which is a header and a block's bytes:
 *
 *     0 local id (f64)   8 log index (f64)   16 term (u32)   20 length (u32)
 *     24 CRC-32C of the bytes                28 CRC-32C of the header up to here
 *
 * The log index is 0 for a block that was compacted or copied. A record with the local id 0 is no
 * block, but the trailer of a piece; see `trailers.ts`.
 */

import type { TermIndex } from 'kontiki';
import { crc32c as crc32cOfRange } from 'kontiki/internal';
import { crc32c } from '../../model/crc.js';
import type { PackPosition } from './rows.js';

export const RECORD_HEADER_BYTES = 32;
export const TRAILER_ID = 0;
/** The search for a flipped bit takes the square of the length. */
const MAX_CORRECTED_BYTES = 2048;
const LENGTH_AT = 20;
const DATA_CRC_AT = 24;
const HEADER_CRC_AT = 28;

export interface FoundRecord extends TermIndex {
  readonly localId: number;
  readonly position: PackPosition;
  /** It follows a broken header, so it may be a part of another block that only looks like one. */
  readonly isDoubtful: boolean;
}

/** For so few bytes, a call of the native checksum costs more than the work. */
const crcOfHeader = (header: Buffer): number => crc32cOfRange(header, 0, HEADER_CRC_AT);

export function headerOf(
  localId: number,
  data: Uint8Array,
  entry?: TermIndex,
  dataCrc = crc32c(data),
): Buffer {
  const header = Buffer.allocUnsafe(RECORD_HEADER_BYTES);
  header.writeDoubleBE(localId, 0);
  header.writeDoubleBE(entry?.index ?? 0, 8);
  header.writeUInt32BE((entry?.term ?? 0) >>> 0, 16);
  header.writeUInt32BE(data.length, LENGTH_AT);
  header.writeUInt32BE(dataCrc, DATA_CRC_AT);
  header.writeUInt32BE(crcOfHeader(header), HEADER_CRC_AT);
  return header;
}

/**
 * The records of a pack from an offset on whose bytes are intact. A header with one flipped bit is
 * corrected. After a header with more damage, the next record is searched for, and `onBroken` is
 * told: the bytes behind it may be intact, which only the checksums of a block's row can show.
 */
export function* recordsIn(
  bytes: Buffer,
  [pack, start]: PackPosition,
  onBroken?: (position: PackPosition) => void,
): Generator<FoundRecord> {
  let isDoubtful = false;
  let isSearching = false;
  for (let at = start; at + RECORD_HEADER_BYTES <= bytes.length; ) {
    const header: Buffer | undefined = isSearching ? plausibleAt(bytes, at) : corrected(bytes, at);
    const end: number = at + RECORD_HEADER_BYTES + (header?.readUInt32BE(LENGTH_AT) ?? 0);
    const isIntact: boolean =
      header !== undefined &&
      end <= bytes.length &&
      crc32c(bytes.subarray(at + RECORD_HEADER_BYTES, end)) === header.readUInt32BE(DATA_CRC_AT);
    if (header !== undefined && isIntact) {
      const [localId, index] = [header.readDoubleBE(0), header.readDoubleBE(8)];
      yield { localId, index, term: header.readUInt32BE(16), position: [pack, at], isDoubtful };
    }
    if (header === undefined && !isSearching) onBroken?.([pack, at]);
    isDoubtful ||= header === undefined;
    // The length of a doubtful record is believed only if its bytes bear it out.
    isSearching = isDoubtful && !isIntact;
    at = isSearching ? at + 1 : end;
  }
}

/** The length of the record that begins with these bytes. Undefined unless its header is intact. */
export function recordBytesOf(start: Buffer): number | undefined {
  if (start.length < RECORD_HEADER_BYTES || !matchesCrc(start)) return undefined;
  return RECORD_HEADER_BYTES + start.readUInt32BE(LENGTH_AT);
}

const matchesCrc = (header: Buffer): boolean =>
  crcOfHeader(header) === header.readUInt32BE(HEADER_CRC_AT);

/** Two valid headers differ in at least six bits, so this cannot turn one into another. */
function corrected(bytes: Buffer, at: number): Buffer | undefined {
  const stored = bytes.subarray(at, at + RECORD_HEADER_BYTES);
  if (matchesCrc(stored)) return stored;
  const header = Buffer.from(stored);
  return flipUntil(header, () => matchesCrc(header)) ? header : undefined;
}

/** Flips the one bit that makes the bytes valid. False, and no change, if there is none. */
function flipUntil(bytes: Buffer, isValid: () => boolean): boolean {
  const flip = (bit: number): number =>
    bytes.writeUInt8(bytes.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3);
  for (let bit = 0; bit < 8 * bytes.length; bit++) {
    flip(bit);
    if (isValid()) return true;
    flip(bit);
  }
  return false;
}

/**
 * Corrects, in memory, one flipped bit in the header of the record at an offset, and one in its
 * content if it is a short trailer. Returns where the record ends.
 */
export function correctRecord(bytes: Buffer, at: number): number | undefined {
  const start = at + RECORD_HEADER_BYTES;
  const header = start <= bytes.length ? corrected(bytes, at) : undefined;
  if (header === undefined) return undefined;
  header.copy(bytes, at);
  const content = bytes.subarray(start, start + header.readUInt32BE(LENGTH_AT));
  const isValid = (): boolean => crc32c(content) === header.readUInt32BE(DATA_CRC_AT);
  const isShort = header.readDoubleBE(0) === TRAILER_ID && content.length <= MAX_CORRECTED_BYTES;
  if (isShort && !isValid()) flipUntil(content, isValid);
  return start + content.length;
}

/** Nearly all offsets are ruled out before a checksum is computed. */
function plausibleAt(bytes: Buffer, at: number): Buffer | undefined {
  const length = bytes.readUInt32BE(at + LENGTH_AT);
  if (length === 0 || length > bytes.length - at) return undefined;
  if (!Number.isSafeInteger(bytes.readDoubleBE(at))) return undefined;
  const header = bytes.subarray(at, at + RECORD_HEADER_BYTES);
  return matchesCrc(header) ? header : undefined;
}
