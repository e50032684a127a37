/** Recognises the trailers of pieces in files, by a plain reading of their format (O-50c). */
import { crc32c } from '@node-rs/crc32';

const HEADER_BYTES = 32;
/** How the row in each trailer begins. */
const OPENING = '[1,[';
/** The rows of the pieces of a larger block rely on their trailers. */
export const SMALL_BYTES = 256 * 1024;

export interface Trailer {
  readonly localId: number;
  readonly start: number;
  readonly end: number;
}

/** The intact trailer that begins at an offset. */
export function trailerAt(bytes: Buffer, start: number): Trailer | undefined {
  const header = bytes.subarray(start, start + HEADER_BYTES);
  if (start < 0 || header.length < HEADER_BYTES || header.readDoubleBE(0) !== 0) return undefined;
  const end = start + HEADER_BYTES + header.readUInt32BE(20);
  const isIntact =
    crc32c(header.subarray(0, 28)) === header.readUInt32BE(28) &&
    crc32c(bytes.subarray(start + HEADER_BYTES, end)) === header.readUInt32BE(24);
  return isIntact ? { localId: header.readDoubleBE(8), start, end } : undefined;
}

/** A piece from before the upgrade has no trailer, which is no fault. */
export function hasBrokenTrailer(bytes: Buffer, start: number): boolean {
  const rest = bytes.subarray(start);
  const isTrailer =
    (rest.length > 0 && rest.subarray(0, 8).every((byte) => byte === 0)) ||
    rest.toString('latin1', HEADER_BYTES, HEADER_BYTES + OPENING.length) === OPENING;
  return isTrailer && trailerAt(bytes, start) === undefined;
}

/** The intact trailers of a file or a pack. */
export function trailersIn(content: Uint8Array): Trailer[] {
  const bytes = Buffer.from(content.buffer, content.byteOffset, content.length);
  const trailers: Trailer[] = [];
  for (let at = bytes.indexOf(OPENING); at >= 0; at = bytes.indexOf(OPENING, at + 1)) {
    const trailer = trailerAt(bytes, at - HEADER_BYTES);
    if (trailer !== undefined) trailers.push(trailer);
  }
  return trailers;
}
