import { isMarkedAsUntransferable, markAsUntransferable } from 'node:worker_threads';

/**
 * Call this for the server's own bytes before a state machine sees them. Their buffer also holds
 * the ids of the request, and often other requests or entries, which a transfer to a worker thread
 * would empty. Never call it for the application's bytes. They may lie in WebAssembly memory, and
 * V8 ends the process when marked memory grows.
 */
export function forbidTransfer({ buffer }: Uint8Array): void {
  // Many messages share a buffer, and the check costs a thirtieth of the marking.
  if (!isMarkedAsUntransferable(buffer)) markAsUntransferable(buffer);
}
