import { crc32c } from '../crc32c.js';
import type { FileWindow } from './file-window.js';
import { CHECKSUM_BYTES, readChecksum, recordSize, writeVarint } from './segment-format.js';

/** The unit that a disk writes atomically. */
const SECTOR_BYTES = 512;
/** Maximum number of fields in an entry, allowing for unknown ones. */
const FIELDS_MAX = 16;
const LENGTH_BYTES_MAX = 5;

/** Position after the protobuf field at `at`, or undefined if the field is incomplete. */
function endOfField(bytes: Uint8Array, at: number): number | undefined {
  const readVarint = (from: number): { value: number; next: number } | undefined => {
    let value = 0;
    for (let i = 0; i < 10; i++) {
      const byte = bytes[from + i];
      if (byte === undefined) return undefined;
      value += (byte & 0x7f) * 2 ** (7 * i);
      if (byte < 0x80) return { value, next: from + i + 1 };
    }
    return undefined;
  };
  const tag = readVarint(at);
  if (tag === undefined || tag.value < 8) return undefined;
  const next = readVarint(tag.next);
  if (next === undefined) return undefined;
  const wireType = tag.value & 7;
  if (wireType === 0) return next.next;
  if (wireType !== 2) return undefined;
  const end = next.next + next.value;
  return end <= bytes.length ? end : undefined;
}

/**
 * Whether an intact record starts at bytes[0] with a different length than its prefix says. If so,
 * only the prefix is corrupt: the record was fully written and may have been acknowledged.
 */
export function isIntactUnderOtherLength(bytes: Uint8Array): boolean {
  for (let prefixBytes = 1; prefixBytes <= LENGTH_BYTES_MAX; prefixBytes++) {
    let end = prefixBytes;
    for (let field = 0; field < FIELDS_MAX; field++) {
      const next = endOfField(bytes, end);
      if (next === undefined || next + CHECKSUM_BYTES > bytes.length) break;
      end = next;
      const protoBytes = end - prefixBytes;
      if (recordSize(protoBytes) !== prefixBytes + protoBytes + CHECKSUM_BYTES) continue;
      const prefix = new Uint8Array(prefixBytes);
      writeVarint(prefix, 0, protoBytes);
      const crc = crc32c(bytes, prefixBytes, end, crc32c(prefix));
      if (crc === readChecksum(bytes, end)) return true;
    }
  }
  return false;
}

async function coversZeroSector(window: FileWindow, from: number, to: number): Promise<boolean> {
  for (let sector = from - (from % SECTOR_BYTES); sector < to; sector += SECTOR_BYTES) {
    const end = Math.min(sector + SECTOR_BYTES, window.sizeBytes);
    if (!window.holds(sector, end - sector)) await window.fill(sector, SECTOR_BYTES);
    if (
      window
        .bytesAt(sector)
        .subarray(0, end - sector)
        .every((byte) => byte === 0)
    )
      return true;
  }
  return false;
}

/**
 * Whether the invalid record at `position` is a torn write rather than corruption. It is torn if it
 * runs past the end of the file, or if a 512-byte sector that it covers is all zeros and only zeros
 * follow the record. The caller has checked that the segment is open and that no known commit index
 * reaches the record.
 *
 * A corrupt length can make a complete record look torn; such a record is recognized by its
 * checksum and counts as corruption.
 *
 * @param recordEnd position after the record according to its prefix; undefined when the file ends
 * inside the prefix
 */
export async function isTornRecord(
  window: FileWindow,
  position: number,
  recordEnd: number | undefined,
): Promise<boolean> {
  const reachBytes = window.sizeBytes - position;
  if (!window.holds(position, reachBytes)) await window.fill(position, reachBytes);
  if (isIntactUnderOtherLength(window.bytesAt(position))) return false;
  if (recordEnd === undefined || recordEnd > window.sizeBytes) return true;
  if ((await window.firstNonZero(recordEnd)) !== undefined) return false;
  return coversZeroSector(window, position, recordEnd);
}
