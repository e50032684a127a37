/**
 * Where the bytes of an encrypted object are. Each part is split into segments, and each segment is
 * stored as a nonce, its ciphertext and a tag. An object without parts is its own part 0.
 */

export const SEGMENT_BYTES = 64 * 1024;
export const NONCE_BYTES = 12;
export const TAG_BYTES = 16;
const OVERHEAD_BYTES = NONCE_BYTES + TAG_BYTES;
const STORED_SEGMENT_BYTES = SEGMENT_BYTES + OVERHEAD_BYTES;

export function storedSizeOf(size: number): number {
  return size + OVERHEAD_BYTES * Math.ceil(size / SEGMENT_BYTES);
}

export function plainSizeOf(storedSize: number): number {
  return storedSize - OVERHEAD_BYTES * Math.ceil(storedSize / STORED_SEGMENT_BYTES);
}

/** Consecutive parts, and where the first of them begins. */
export interface PartRun {
  readonly parts: readonly { readonly partNumber: number; readonly size: number }[];
  readonly offset: number;
  readonly storedOffset: number;
}

export interface Segment {
  readonly partNumber: number;
  /** In its part. */
  readonly index: number;
  /** Of its plaintext, in the object. */
  readonly offset: number;
  readonly storedOffset: number;
  readonly storedSize: number;
}

/** The segments that hold the bytes from `start` up to `end`. They are stored without gaps. */
export function* segmentsOf(run: PartRun, start: number, end: number): Generator<Segment, void> {
  let { offset, storedOffset } = run;
  for (const { partNumber, size } of run.parts) {
    const first = Math.floor(Math.max(0, start - offset) / SEGMENT_BYTES);
    const last = start < offset + size ? Math.min(size, end - offset) : 0;
    for (let index = first; index * SEGMENT_BYTES < last; index++) {
      yield {
        partNumber,
        index,
        offset: offset + index * SEGMENT_BYTES,
        storedOffset: storedOffset + index * STORED_SEGMENT_BYTES,
        storedSize: Math.min(SEGMENT_BYTES, size - index * SEGMENT_BYTES) + OVERHEAD_BYTES,
      };
    }
    offset += size;
    storedOffset += storedSizeOf(size);
  }
}

/** Where those segments are stored. The range must not be empty. */
export function storedRangeOf(run: PartRun, start: number, end: number): [number, number] {
  const [first] = segmentsOf(run, start, start + 1);
  const [last] = segmentsOf(run, end - 1, end);
  return first && last ? [first.storedOffset, last.storedOffset + last.storedSize] : [0, 0];
}
