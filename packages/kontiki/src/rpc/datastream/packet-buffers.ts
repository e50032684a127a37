import type { Timers } from '../../common/runtime.js';
import { ALIGNED_BYTES_MIN, allocatePageAligned } from '../../runtime/page-aligned.js';
import { BufferPool } from '../buffer-pool.js';

const SMALLEST_CLASS = 10;
/** Memory that a pool keeps for reuse while nobody needs it. */
const IDLE_BYTES_MAX = 64 * 1024 * 1024;

function sizeClassOf(sizeBytes: number): number {
  return sizeBytes <= 1 ? SMALLEST_CLASS : Math.max(SMALLEST_CLASS, 32 - Math.clz32(sizeBytes - 1));
}

/** The size of the buffer that a pool hands out for `sizeBytes`. */
export function capacityFor(sizeBytes: number): number {
  return 2 ** sizeClassOf(sizeBytes);
}

/**
 * A pool of buffers whose sizes are powers of two, so that packets cause no garbage collection.
 * `isShared`: other threads can see the buffers. With `timers`, idle buffers are given back.
 */
export function packetBuffers(isShared = false, timers?: Timers): BufferPool {
  const allocate = (capacity: number): Uint8Array => {
    if (capacity >= ALIGNED_BYTES_MIN) return allocatePageAligned(capacity, isShared);
    return Buffer.from(isShared ? new SharedArrayBuffer(capacity) : new ArrayBuffer(capacity));
  };
  return new BufferPool({
    capacityFor,
    allocate,
    idleBytesMax: IDLE_BYTES_MAX,
    ...(timers && { timers }),
  });
}
