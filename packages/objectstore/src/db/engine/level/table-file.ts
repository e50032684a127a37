/** Verifies a table of LevelDB: its data blocks, its filter, and the two indexes that list them. */
import { ByteReader, checksumOf, MalformedFile } from './bytes.js';

const FOOTER_BYTES = 48;
const MAGIC = Buffer.from('57fb808b247547db', 'hex');
/** The compression type and the checksum. */
const TRAILER_BYTES = 5;

export function verifyTable(file: Buffer): void {
  if (file.length < FOOTER_BYTES || !file.subarray(-MAGIC.length).equals(MAGIC)) {
    throw new MalformedFile('has no footer');
  }
  const footer = new ByteReader(file.subarray(-FOOTER_BYTES));
  for (const index of [verifiedBlock(file, footer), verifiedBlock(file, footer)]) {
    const content = index.subarray(0, -1);
    const block = index.at(-1) === 0 ? content : uncompress(content);
    const restarts = new ByteReader(block.subarray(-4)).integer(4);
    const entries = new ByteReader(block.subarray(0, -4 * (restarts + 1)));
    while (!entries.isAtEnd) {
      entries.varint();
      const keyBytes = entries.varint();
      const handleBytes = entries.varint();
      entries.bytes(keyBytes);
      verifiedBlock(file, new ByteReader(entries.bytes(handleBytes)));
    }
  }
}

/** The block at the offset and size that `handle` reads, followed by its compression type. */
function verifiedBlock(file: Buffer, handle: ByteReader): Buffer {
  const start = handle.varint();
  const end = start + handle.varint();
  if (end + TRAILER_BYTES <= file.length) {
    const block = file.subarray(start, end + 1);
    if (checksumOf(block) === file.readUInt32LE(end + 1)) return block;
  }
  throw new MalformedFile(`fails the checksum of the block at byte ${start}`);
}

/** Snappy's raw format, of a block that has passed its checksum. */
function uncompress(compressed: Buffer): Buffer {
  const input = new ByteReader(compressed);
  const output = Buffer.alloc(input.varint());
  for (let at = 0; !input.isAtEnd; ) {
    const tag = input.integer(1);
    const kind = tag & 3;
    const size = tag >> 2;
    if (kind === 0) {
      at += input.bytes((size < 60 ? size : input.integer(size - 59)) + 1).copy(output, at);
      continue;
    }
    const distance = kind === 1 ? (tag >> 5) * 256 + input.integer(1) : input.integer(2 * kind - 2);
    // The source may overlap the bytes that are being written.
    for (const end = at + (kind === 1 ? (size & 7) + 4 : size + 1); at < end; at++) {
      output[at] = output[at - distance] ?? 0;
    }
  }
  return output;
}
