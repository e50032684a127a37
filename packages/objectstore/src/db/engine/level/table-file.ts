/** Verifies a table of LevelDB: its data blocks, its filter, and the two indexes that list them. */
import type { VirtualFile } from 'kontiki';
import { ByteReader, checksumOf, MalformedFile } from './bytes.js';

export const FOOTER_BYTES = 48;
const MAGIC = Buffer.from('57fb808b247547db', 'hex');
/** The compression type and the checksum. */
export const TRAILER_BYTES = 5;

/** It reads so much at a time, which bounds its memory and its turns on the thread. */
const WINDOW_BYTES = 1024 * 1024;

type TableFile = Pick<VirtualFile, 'read'>;
export type Handle = readonly [start: number, end: number];

export async function verifyTable(file: TableFile, sizeBytes: number): Promise<void> {
  const window = new Window(file, sizeBytes);
  const ending = await window.load([Math.max(0, sizeBytes - FOOTER_BYTES), sizeBytes]);
  for (const handle of indexesOf(ending)) {
    for (const [, value] of entriesOf(handle, window.get(handle) ?? (await window.load(handle)))) {
      const listed = handleOf(new ByteReader(value));
      verified(listed, window.get(listed) ?? (await window.load(listed)));
    }
  }
}

/** Where the two indexes lie, by the last `FOOTER_BYTES` of a table. */
export function indexesOf(ending: Buffer): readonly [ofFilter: Handle, ofData: Handle] {
  if (ending.length < FOOTER_BYTES || !ending.subarray(-MAGIC.length).equals(MAGIC)) {
    throw new MalformedFile('has no footer');
  }
  const footer = new ByteReader(ending);
  return [handleOf(footer), handleOf(footer)];
}

/** The entries of a block. `bytes` are verified and copied before the first entry is returned. */
export function* entriesOf(handle: Handle, bytes: Buffer): Generator<[key: Buffer, value: Buffer]> {
  const stored = verified(handle, bytes);
  const content = stored.subarray(0, -1);
  const block = stored.at(-1) === 0 ? Buffer.from(content) : uncompress(content);
  const restarts = new ByteReader(block.subarray(-4)).integer(4);
  const entries = new ByteReader(block.subarray(0, -4 * (restarts + 1)));
  for (let key: Buffer = Buffer.alloc(0); !entries.isAtEnd; ) {
    // A key begins with so many bytes of the key before.
    const [shared, own, valueBytes] = [entries.varint(), entries.varint(), entries.varint()];
    const rest = entries.bytes(own);
    key = shared === 0 ? rest : Buffer.concat([key.subarray(0, shared), rest]);
    yield [key, entries.bytes(valueBytes)];
  }
}

/** The part of a file that was read last. Each load overwrites the bytes that it gave before. */
class Window {
  readonly #file: TableFile;
  readonly #sizeBytes: number;
  #start = 0;
  #memory = Buffer.alloc(0);
  #bytes: Buffer = Buffer.alloc(0);

  constructor(file: TableFile, sizeBytes: number) {
    this.#file = file;
    this.#sizeBytes = sizeBytes;
  }

  get([start, end]: Handle): Buffer | undefined {
    const isInside = start >= this.#start && end <= this.#start + this.#bytes.length;
    return isInside ? this.#bytes.subarray(start - this.#start, end - this.#start) : undefined;
  }

  /** Empty if the file ends before. */
  async load(handle: Handle): Promise<Buffer> {
    const [start, end] = handle;
    if (end <= this.#sizeBytes) {
      this.#start = Math.max(0, Math.min(start, this.#sizeBytes - WINDOW_BYTES));
      const length = Math.max(end - this.#start, Math.min(WINDOW_BYTES, this.#sizeBytes));
      if (length > this.#memory.length) this.#memory = Buffer.allocUnsafe(length);
      const bytes = this.#memory.subarray(0, length);
      this.#bytes = bytes.subarray(0, await this.#file.read(bytes, this.#start));
    }
    return this.get(handle) ?? Buffer.alloc(0);
  }
}

/** Where a block lies, with its trailer. */
export function handleOf(input: ByteReader): Handle {
  const start = input.varint();
  return [start, start + input.varint() + TRAILER_BYTES];
}

/** The block, followed by its compression type. */
function verified([start]: Handle, bytes: Buffer): Buffer {
  const block = bytes.subarray(0, -4);
  if (block.length > 0 && checksumOf(block) === bytes.readUInt32LE(block.length)) return block;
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
