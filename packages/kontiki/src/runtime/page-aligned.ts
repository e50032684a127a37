/**
 * Memory that starts at a page boundary, as direct I/O needs. JavaScript cannot ask for that, but
 * V8 maps whole pages for a buffer that can be resized. Were that to change, direct writes would be
 * refused, and the data would go through the page cache.
 */

/** A multiple of the sector size of common disks. */
export const ALIGNMENT_BYTES = 4096;
/** Buffers of this size and more suit direct I/O. Smaller writes are faster through the cache. */
export const ALIGNED_BYTES_MIN = 512 * 1024;

type Resizable = new (sizeBytes: number, options: { maxByteLength: number }) => ArrayBufferLike;

/** `isShared`: other threads can see it. */
export function allocatePageAligned(sizeBytes: number, isShared = false): Buffer {
  const Memory: Resizable = isShared ? SharedArrayBuffer : ArrayBuffer;
  return Buffer.from(new Memory(sizeBytes, { maxByteLength: sizeBytes }), 0, sizeBytes);
}

/** Whether `bytes` are whole pages, both in memory and at this `position` of a file. */
export function isPageAligned(bytes: Uint8Array, position: number): boolean {
  const { resizable, growable } = bytes.buffer as { resizable?: boolean; growable?: boolean };
  if (resizable !== true && growable !== true) return false;
  return [bytes.byteOffset, bytes.length, position].every((one) => one % ALIGNMENT_BYTES === 0);
}

/** Smaller buffers are too many to get a mapping each. */
const MAPPED_BYTES_MIN = 128 * 1024;

/**
 * Memory for a pool. A large buffer gets a mapping of its own, which returns to the system when the
 * buffer is collected. The C library would keep the freed memory of a burst for good.
 */
export function allocateMapped(sizeBytes: number): Uint8Array {
  if (sizeBytes >= MAPPED_BYTES_MIN) return allocatePageAligned(sizeBytes);
  return Buffer.allocUnsafeSlow(sizeBytes);
}

/** The same in shared memory. */
export function allocateShared(sizeBytes: number): Uint8Array {
  if (sizeBytes >= MAPPED_BYTES_MIN) return allocatePageAligned(sizeBytes, true);
  return new Uint8Array(new SharedArrayBuffer(sizeBytes));
}
