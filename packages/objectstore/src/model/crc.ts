/** The two checksums, also where `@node-rs/crc32` has no binary. A text counts as its UTF-8. */
import zlib from 'node:zlib';
import { nativeCrc, crc32c as ofRange } from 'kontiki/internal';

type Checksum = (input: Uint8Array | string, initial?: number) => number;

export const PORTABLE: Readonly<Record<'crc32' | 'crc32c', Checksum>> = {
  // zlib starts again at 0 if an empty input has no memory.
  crc32: (input, initial = 0) => (input.length === 0 ? initial : zlib.crc32(input, initial)),
  crc32c: (input, initial) =>
    ofRange(typeof input === 'string' ? Buffer.from(input) : input, 0, undefined, initial),
};

export const crc32: Checksum = (nativeCrc() ?? PORTABLE).crc32;
export const crc32c: Checksum = (nativeCrc() ?? PORTABLE).crc32c;
