import { createHash } from 'node:crypto';
import type { Timers } from '../common/runtime.js';

/** The digest of a captured state. Other work runs between its chunks. */
export async function digestChunks(
  method: string,
  chunks: Iterable<Uint8Array | string>,
  timers: Pick<Timers, 'defer'>,
  signal: AbortSignal,
): Promise<string> {
  const hash = createHash('sha256');
  for (const chunk of chunks) {
    hash.update(chunk);
    await new Promise<void>((resolve) => timers.defer(resolve));
    signal.throwIfAborted();
  }
  return `${method}:${hash.digest('base64')}`;
}
