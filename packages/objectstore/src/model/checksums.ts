import { createHash } from 'node:crypto';
import { BYTES_PER_CHECKSUM } from './blocks.js';
import { crc32, crc32c } from './crc.js';

/** Numbered as on the wire. */
export const ChecksumType = { NONE: 1, CRC32: 2, CRC32C: 3, SHA256: 4, MD5: 5 } as const;
export type ChecksumType = (typeof ChecksumType)[keyof typeof ChecksumType];

/** The length of one checksum. */
export const CHECKSUM_BYTES: Readonly<Record<ChecksumType, number>> = {
  [ChecksumType.NONE]: 0,
  [ChecksumType.CRC32]: 4,
  [ChecksumType.CRC32C]: 4,
  [ChecksumType.SHA256]: 32,
  [ChecksumType.MD5]: 16,
};

/** A range of a block, with a checksum for each `bytesPerChecksum` from the range's start. */
export interface Chunk {
  readonly offset: number;
  readonly length: number;
  readonly checksumType: ChecksumType;
  readonly bytesPerChecksum: number;
  /** One after the other. A CRC is big-endian. */
  readonly checksums: Buffer;
}

/** The CRC-32 of each 16 KiB of bytes that arrive in parts of any size. */
export class RunningChecksums {
  /** The last one covers fewer bytes, unless `length` is a multiple of 16 KiB. */
  readonly #values: number[] = [];
  #length = 0;

  get length(): number {
    return this.#length;
  }

  add(data: Uint8Array): void {
    for (let start = 0; start < data.length; ) {
      const used = this.#length % BYTES_PER_CHECKSUM;
      const part = data.subarray(start, start + BYTES_PER_CHECKSUM - used);
      this.#values.push(used === 0 ? crc32(part) : crc32(part, this.#values.pop()));
      start += part.length;
      this.#length += part.length;
    }
  }

  /** Goes on with bytes that another thread has checksummed. False unless the chunk follows. */
  append({ offset, length, checksumType, bytesPerChecksum, checksums }: Chunk): boolean {
    const isOwnKind =
      checksumType === ChecksumType.CRC32 && bytesPerChecksum === BYTES_PER_CHECKSUM;
    if (!isOwnKind || offset !== this.#length || offset % BYTES_PER_CHECKSUM !== 0) return false;
    if (checksums.length !== 4 * Math.ceil(length / BYTES_PER_CHECKSUM)) return false;
    for (let at = 0; at < checksums.length; at += 4) this.#values.push(checksums.readUInt32BE(at));
    this.#length += length;
    return true;
  }

  /** Undefined if the range does not start and end where checksums do. */
  chunk(offset: number, length: number): Chunk | undefined {
    const end = offset + length;
    if (offset % BYTES_PER_CHECKSUM !== 0 || end > this.#length) return undefined;
    if (end % BYTES_PER_CHECKSUM !== 0 && end !== this.#length) return undefined;
    const first = offset / BYTES_PER_CHECKSUM;
    const count = Math.ceil(length / BYTES_PER_CHECKSUM);
    const checksums = Buffer.allocUnsafe(4 * count);
    for (let n = 0; n < count; n++) checksums.writeUInt32BE(this.#values[first + n] ?? 0, 4 * n);
    const checksumType = ChecksumType.CRC32;
    return { offset, length, checksumType, bytesPerChecksum: BYTES_PER_CHECKSUM, checksums };
  }
}

/** Describes bytes at `offset` of a block with our own checksums. */
export function chunkOf(offset: number, data: Uint8Array): Chunk {
  const running = new RunningChecksums();
  running.add(data);
  return { ...(running.chunk(0, data.length) as Chunk), offset };
}

/** The length that `checksums` must have. */
export function checksumBytesOf({ length, checksumType, bytesPerChecksum }: Chunk): number {
  if (checksumType === ChecksumType.NONE) return 0;
  return Math.ceil(length / bytesPerChecksum) * CHECKSUM_BYTES[checksumType];
}

/** Whether `data` is the whole of the chunk. */
export function matchesChunk(chunk: Chunk, data: Uint8Array): boolean {
  const { checksumType: type, bytesPerChecksum, checksums } = chunk;
  if (data.length !== chunk.length || checksums.length !== checksumBytesOf(chunk)) return false;
  const width = CHECKSUM_BYTES[type];
  for (let at = 0, start = 0; at < checksums.length; at += width, start += bytesPerChecksum) {
    const part =
      data.length <= bytesPerChecksum ? data : data.subarray(start, start + bytesPerChecksum);
    if (width === 4) {
      const crc = type === ChecksumType.CRC32 ? crc32(part) : crc32c(part);
      if (crc !== checksums.readUInt32BE(at)) return false;
    } else {
      const hash = createHash(type === ChecksumType.MD5 ? 'md5' : 'sha256').update(part);
      if (!hash.digest().equals(checksums.subarray(at, at + width))) return false;
    }
  }
  return true;
}

/** The part of a chunk from `start` to `end` of the block, widened to checksum boundaries. */
export function sliceChunk(chunk: Chunk, start: number, end: number): Chunk {
  const { offset, length, checksumType } = chunk;
  if (start <= offset && end >= offset + length) return chunk;
  const unit = checksumType === ChecksumType.NONE ? 1 : chunk.bytesPerChecksum;
  const first = Math.floor(Math.max(0, start - offset) / unit);
  const last = Math.ceil(Math.min(length, end - offset) / unit);
  const width = CHECKSUM_BYTES[checksumType];
  return {
    ...chunk,
    offset: offset + first * unit,
    length: Math.min(length, last * unit) - first * unit,
    checksums: chunk.checksums.subarray(first * width, last * width),
  };
}

export function sameChunk(a: Chunk, b: Chunk | undefined): boolean {
  return (
    a.offset === b?.offset &&
    a.length === b.length &&
    a.checksumType === b.checksumType &&
    a.bytesPerChecksum === b.bytesPerChecksum &&
    a.checksums.equals(b.checksums)
  );
}

/** Whether the shorter list is the start of the longer one. */
export function chunksAgree(a: readonly Chunk[], b: readonly Chunk[]): boolean {
  return a.every((chunk, n) => n >= b.length || sameChunk(chunk, b[n]));
}

/** The length of a block, whose chunks follow each other without gaps. */
export function lengthOf(chunks: readonly Chunk[]): number {
  const last = chunks.at(-1);
  return last === undefined ? 0 : last.offset + last.length;
}

/** A digest of a block's content, from its checksums. It is never 0, which stands for none. */
export function digestOf(chunks: readonly Chunk[]): number {
  let digest = 0;
  for (const { checksums } of chunks) digest = crc32c(checksums, digest);
  return digest || 1;
}
