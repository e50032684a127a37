/** Small copies share a slab: allocating each one separately is several times slower. */
const SLAB_BYTES = 8_192;
const SHARED_BYTES = 1_024;

let slab = new ArrayBuffer(0);
let slabBytes = 0;

/**
 * Returns bytes that are safe to retain. A small view of a large buffer is copied, so that it does
 * not keep the whole buffer alive; anything else is returned unchanged.
 */
export function unpinned(bytes: Uint8Array): Uint8Array {
  const wholeBytes = bytes.buffer.byteLength;
  return wholeBytes <= SLAB_BYTES || 4 * bytes.length >= wholeBytes ? bytes : copyOf(bytes);
}

/** A small copy shares its buffer with other small copies. */
export function copyOf(bytes: Uint8Array): Uint8Array {
  const { length } = bytes;
  if (length > SHARED_BYTES) return new Uint8Array(bytes);
  if (slabBytes + length > slab.byteLength) {
    slab = new ArrayBuffer(SLAB_BYTES);
    slabBytes = 0;
  }
  const copy = new Uint8Array(slab, slabBytes, length);
  copy.set(bytes);
  slabBytes += length;
  return copy;
}

/** Whether `bytes` contains `expected` at offset `start`. Creates no view; meant for short ids. */
export function equalAt(bytes: Uint8Array, start: number, expected: Uint8Array): boolean {
  const { length } = expected;
  let i = 0;
  // Unrolled: V8 rechecks both arrays on each iteration, which costs more than comparing a byte.
  for (; i + 4 <= length; i += 4) {
    const at = start + i;
    if (bytes[at] !== expected[i] || bytes[at + 1] !== expected[i + 1]) return false;
    if (bytes[at + 2] !== expected[i + 2] || bytes[at + 3] !== expected[i + 3]) return false;
  }
  for (; i < length; i++) if (bytes[start + i] !== expected[i]) return false;
  return true;
}

/** Whether both have the same length and content. */
export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a === b || (a.length === b.length && equalAt(a, 0, b));
}
