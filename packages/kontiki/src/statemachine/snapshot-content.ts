import { SnapshotNotSupportedError } from './errors.js';

/** The content of a snapshot file, in chunks. */
export type SnapshotContent = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

const BLOCK_BYTES = 1 << 20;

/**
 * Regroups the content into blocks of up to 1 MB: one write per small chunk could take minutes, and
 * Node cannot write or hash 2 GiB in one call. A block is valid only until the next one is
 * requested.
 */
export async function* inBlocks(content: SnapshotContent): AsyncGenerator<Uint8Array> {
  const block = new Uint8Array(BLOCK_BYTES);
  let used = 0;
  for await (const chunk of content) {
    for (let at = 0; at < chunk.length; ) {
      const part = chunk.subarray(at, at + BLOCK_BYTES - used);
      at += part.length;
      if (part.length === BLOCK_BYTES) {
        yield part;
        continue;
      }
      block.set(part, used);
      used += part.length;
      if (used < BLOCK_BYTES) continue;
      yield block;
      used = 0;
    }
  }
  if (used > 0) yield block.subarray(0, used);
}

/** Starts and abandons the iteration of unwanted content, so that it releases its resources. */
export async function discardContent(content: SnapshotContent): Promise<void> {
  for await (const _ of content) return;
}

/**
 * Passes the content through for a state machine that reads it back into a single buffer. Throws
 * SnapshotNotSupportedError at the first chunk that exceeds `maxBytes` in total.
 */
export async function* readableAtOnce(
  content: SnapshotContent,
  maxBytes: number,
): AsyncGenerator<Uint8Array> {
  let sizeBytes = 0;
  for await (const chunk of content) {
    sizeBytes += chunk.length;
    requireReadable(sizeBytes, maxBytes);
    yield chunk;
  }
}

/** Throws SnapshotNotSupportedError when `sizeBytes` does not fit in a single buffer. */
export function requireReadable(sizeBytes: number, maxBytes: number): void {
  if (sizeBytes <= maxBytes) return;
  throw new SnapshotNotSupportedError(
    `restore takes a snapshot of ${maxBytes} bytes at most, and this one has at least ` +
      `${sizeBytes}: override loadSnapshot to read the file in parts`,
  );
}
