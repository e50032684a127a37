import { parseStoredEntry } from '../../proto/wire/index.js';
import { crc32c } from '../../storage/crc32c.js';
import {
  CHECKSUM_BYTES,
  HEADER_BYTES,
  parseSegmentName,
  readChecksum,
  readLengthPrefix,
} from '../../storage/log/segment-format.js';
import { type StoredEntry, storedEntryOf } from './read-stored-log.js';

/**
 * The entries in the bytes of a log segment that pass their checksums, also those after damage.
 * None if `name` is not that of a segment. The search takes any valid record with a fitting index
 * for an entry, so use it only on a log whose entries cannot contain the raw bytes of a segment.
 */
export function salvageSegment(name: string, bytes: Uint8Array): StoredEntry[] {
  const segment = parseSegmentName(name);
  const entries: StoredEntry[] = [];
  for (let at = HEADER_BYTES; segment !== undefined && at < bytes.length; at++) {
    const prefix = bytes[at] === 0 ? undefined : readLengthPrefix(bytes, at);
    if (prefix?.kind !== 'ok' || prefix.value <= 0) continue;
    const end = at + prefix.sizeBytes + prefix.value;
    if (end + CHECKSUM_BYTES > bytes.length) continue;
    if (crc32c(bytes, at, end) !== readChecksum(bytes, end)) continue;
    const entry = storedEntryOf(parseStoredEntry(bytes.subarray(at + prefix.sizeBytes, end)));
    const least = (entries.at(-1)?.index ?? segment.startIndex - 1) + 1;
    if (entry.index >= least && entry.index <= (segment.endIndex ?? Infinity)) entries.push(entry);
    at = end + CHECKSUM_BYTES - 1;
  }
  return entries;
}
