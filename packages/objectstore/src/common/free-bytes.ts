/** Freeing a smaller buffer costs more than leaving it to the collector. */
const MIN_BYTES = 16 * 1024;

/**
 * Frees a buffer that Node has allocated for its caller alone, such as a cipher's output. All views
 * of it become empty. Left to the collector, each such buffer takes new pages from the kernel, and
 * V8 marks its whole heap for every 64 MB of them. A view of a larger buffer is left alone.
 */
export function freeBytes(bytes: Uint8Array): void {
  if (bytes.length < MIN_BYTES) return;
  const buffer = bytes.buffer as ArrayBuffer;
  if (buffer.byteLength === bytes.length) buffer.transfer(0);
}
