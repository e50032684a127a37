/** Reads a range of a block from whichever encoding of its container can supply it. */
import type { BlockRef } from '../../model/blocks.js';
import { type Chunk, matchesChunk, sliceChunk } from '../../model/checksums.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import type { Sources } from '../api/coding-api.js';
import { gather, type PieceAccess, type Range, readCoded } from './coded-reads.js';
import { nameOf, readBlock } from './reads.js';

/** The bytes may be lent. A failure has `details.isUnreachable` if a holder did not reply. */
export async function readFromEncodings(
  access: PieceAccess,
  { replicas, layouts }: Sources,
  block: BlockRef,
  range: Range,
): Promise<Uint8Array> {
  const { connect, signal } = access;
  const attempts = [
    ...replicas.map((node) => ({
      read: () => readBlock(() => connect(node), block, range, signal),
    })),
    ...layouts.map((layout) => ({ layout, read: () => readCoded(access, layout, block, range) })),
  ];
  const failures: StoreError[] = [];
  let isUnreachable = false;
  for (const attempt of attempts) {
    try {
      return await gather(attempt.read(), range.end - range.start);
    } catch (error) {
      signal?.throwIfAborted();
      if (!isStoreError(error) || error.reason === 'Closed') throw error;
      failures.push(error);
      isUnreachable ||=
        'layout' in attempt
          ? error.details['isUnreachable'] === true
          : error.reason === 'Unavailable';
    }
  }
  const worst = failures.find(({ reason }) => reason === 'Unavailable') ?? failures[0];
  const why = failures.map(({ message }) => message).join('; ') || `nothing holds ${nameOf(block)}`;
  throw new StoreError(worst?.reason ?? 'Unavailable', why, { details: { isUnreachable } });
}

/** Whether the bytes at `start` of a block match each checksum that lies wholly within them. */
export function matchesWriter(chunks: readonly Chunk[], start: number, bytes: Uint8Array): boolean {
  const end = start + bytes.length;
  return chunks.every((chunk) => {
    const { offset, length, bytesPerChecksum: unit } = chunk;
    if (chunk.checksums.length === 0) return true;
    const from = offset + Math.ceil(Math.max(0, start - offset) / unit) * unit;
    const to =
      end >= offset + length ? offset + length : offset + Math.floor((end - offset) / unit) * unit;
    if (to <= from) return true;
    return matchesChunk(sliceChunk(chunk, from, to), bytes.subarray(from - start, to - start));
  });
}
