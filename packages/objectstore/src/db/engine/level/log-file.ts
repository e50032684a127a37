/** Reads the format of LevelDB's logs and manifests: records in fragments, in blocks of 32 KiB. */
import { crc32c } from '../../../model/crc.js';
import { checksumOf, MalformedFile, masked } from './bytes.js';

export interface LogContent {
  readonly records: readonly Buffer[];
  /**
   * The records are followed by wrong bytes, not just by the beginning of a record or by zeros.
   * That is either corruption, or a write that a power failure tore.
   */
  readonly endsBadly: boolean;
}

const BLOCK_BYTES = 32 * 1024;
/** The checksum (4), the length (2) and the type (1). */
const HEADER_BYTES = 7;
const WHOLE = 1;
const FIRST = 2;
const LAST = 4;

/** Throws if a record begins after wrong bytes: only the last write can be torn. */
export function readLog(file: Buffer): LogContent {
  const records: Buffer[] = [];
  let fragments: Buffer[] = [];
  let badAt: number | undefined;
  for (let at = 0; at + HEADER_BYTES <= file.length; ) {
    const blockEnd = at - (at % BLOCK_BYTES) + BLOCK_BYTES;
    if (at + HEADER_BYTES > blockEnd) {
      at = blockEnd;
      continue;
    }
    const end = at + HEADER_BYTES + file.readUInt16LE(at + 4);
    const fits = end <= Math.min(blockEnd, file.length);
    if (!fits || checksumOf(file.subarray(at + 6, end)) !== file.readUInt32LE(at)) {
      const rest = file.subarray(at);
      if (end > file.length && end <= blockEnd && !hasWrongLength(rest)) break;
      if (rest.every((byte) => byte === 0)) break;
      badAt ??= at;
      at = blockEnd;
      continue;
    }
    const type = file[at + 6];
    if (type === WHOLE || type === FIRST) {
      if (badAt !== undefined) throw new MalformedFile(`fails the checksum at byte ${badAt}`);
      fragments = [];
    }
    fragments.push(file.subarray(at + HEADER_BYTES, end));
    const isComplete = type === WHOLE || type === LAST;
    if (isComplete && badAt === undefined) records.push(Buffer.concat(fragments));
    at = end;
  }
  return { records, endsBadly: badAt !== undefined };
}

/** All records that pass their checksums, also after wrong bytes. */
export function salvageRecords(file: Buffer): LogContent {
  const records: Buffer[] = [];
  /** Undefined between two records, and after wrong bytes. */
  let fragments: Buffer[] | undefined;
  let wholeEnd = 0;
  for (let at = 0; at + HEADER_BYTES <= file.length; ) {
    const blockEnd = at - (at % BLOCK_BYTES) + BLOCK_BYTES;
    const end = at + HEADER_BYTES + file.readUInt16LE(at + 4);
    const type = file[at + 6] as number;
    const isPlausible = type >= WHOLE && type <= LAST && end <= Math.min(blockEnd, file.length);
    if (!isPlausible || checksumOf(file.subarray(at + 6, end)) !== file.readUInt32LE(at)) {
      // Zeros fill the end of a block in which no header fits.
      if (at + HEADER_BYTES <= blockEnd) fragments = undefined;
      at++;
      continue;
    }
    if (type === WHOLE || type === FIRST) fragments = [];
    fragments?.push(file.subarray(at + HEADER_BYTES, end));
    if (fragments !== undefined && (type === WHOLE || type === LAST)) {
      records.push(Buffer.concat(fragments));
      [fragments, wholeEnd] = [undefined, end];
    }
    at = end;
  }
  return { records, endsBadly: file.length - wholeEnd >= HEADER_BYTES };
}

/** Whether a fragment that seems to be truncated passes its checksum with a smaller length. */
function hasWrongLength(fragment: Buffer): boolean {
  const expected = fragment.readUInt32LE(0);
  let crc = 0;
  for (let at = 6; at < fragment.length; at++) {
    crc = crc32c(fragment.subarray(at, at + 1), crc);
    if (masked(crc) === expected) return true;
  }
  return false;
}
