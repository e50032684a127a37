import type { Chunk, RunningChecksums } from '../../model/checksums.js';

/** The bytes of a block. They may still arrive, and each iteration yields all of them. */
export type Parts = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/** The data in slices of `size` bytes, each a list of views. */
export async function* slicesOf(data: Parts, size: number): AsyncGenerator<Uint8Array[]> {
  let slice: Uint8Array[] = [];
  let left = size;
  for await (const part of data) {
    for (let start = 0; start < part.length; ) {
      const view = part.subarray(start, start + left);
      slice.push(view);
      start += view.length;
      left -= view.length;
      if (left > 0) continue;
      yield slice;
      slice = [];
      left = size;
    }
  }
  if (slice.length > 0) yield slice;
}

/** The rest of the checksummed bytes, from `offset` on, as a chunk of at most `size` bytes. */
export function chunkAt(running: RunningChecksums, offset: number, size: number): Chunk {
  return running.chunk(offset, Math.min(size, running.length - offset)) as Chunk;
}
