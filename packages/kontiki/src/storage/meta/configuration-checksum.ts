/**
 * Ratis stores a configuration without a checksum. A flipped bit would change a member's id or
 * address, and as the next leader this server would commit that for the whole group. So the entry
 * ends in a further field, which Ratis skips (spec: storage 3).
 */
import { crc32c } from '../crc32c.js';

/** The tag of field 1001, its length, and the first six of its bytes. The checksum follows. */
const MARK = Buffer.concat([Uint8Array.of(0xca, 0x3e, 10), Buffer.from('crc32c')]);
const TRAILER_BYTES = MARK.length + 4;

export function withChecksum(entry: Uint8Array): Uint8Array {
  const content = Buffer.concat([entry, MARK], entry.length + TRAILER_BYTES);
  content.writeUInt32BE(crc32c(entry), entry.length + MARK.length);
  return content;
}

/** The entry in a file, which need not have a checksum. Throws if it has a wrong one. */
export function checkedEntryOf(content: Uint8Array): Uint8Array {
  const end = content.length - TRAILER_BYTES;
  if (end <= 0) return content;
  const trailer = Buffer.from(content.subarray(end));
  if (trailer.readUInt32BE(MARK.length) === crc32c(content, 0, end))
    return content.subarray(0, end);
  if (trailer.subarray(0, MARK.length).equals(MARK)) throw new Error('it fails its checksum');
  return content;
}
