import { isMarkedAsUntransferable, markAsUntransferable } from 'node:worker_threads';

/** Smaller buffers are too many to remember, and cheap to copy. */
const REMEMBERED_BYTES_MIN = 64 * 1_024;

/** Node's own mark is not enough: an addon may set it on memory that the addon frees. */
const fixed = new WeakSet<ArrayBufferLike>();

/**
 * Call this for the server's own bytes before a state machine sees them. Their buffer also holds
 * the ids of the request, and often other requests or entries, which a transfer to a worker thread
 * would empty. Never call it for the application's bytes. They may lie in WebAssembly memory, and
 * V8 ends the process when marked memory grows.
 */
export function forbidTransfer({ buffer }: Uint8Array): void {
  // Many messages share a buffer, and the check costs a thirtieth of the marking.
  if (isMarkedAsUntransferable(buffer)) return;
  markAsUntransferable(buffer);
  const keepsSize = buffer instanceof ArrayBuffer && !buffer.resizable;
  if (keepsSize && buffer.byteLength >= REMEMBERED_BYTES_MIN) fixed.add(buffer);
}

export function isTransferForbidden({ buffer }: Uint8Array): boolean {
  return isMarkedAsUntransferable(buffer);
}

/** Whether this is a large buffer of the server, which stays in place until it is collected. */
export function isFixed(buffer: ArrayBufferLike): buffer is ArrayBuffer {
  return fixed.has(buffer);
}
