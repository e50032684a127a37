/**
 * The bytes of a tiny object may come in the OM entry that commits its key, so that it is durable
 * after one round. They are *inline* until the OM's leader has moved them to a block.
 */
import type { BlockRef } from './blocks.js';
import { chunkOf, digestOf } from './checksums.js';
import { StoreError } from './errors.js';

/** Of one object, as it is stored. */
export const MAX_INLINE_BYTES = 64 * 1024;

export interface InlineBytes {
  readonly base64: string;
  /** That of a block with these bytes. */
  readonly digest: number;
}

const digestOfBytes = (bytes: Uint8Array): number => digestOf([chunkOf(0, bytes)]);

export function inlineOf(bytes: Buffer): InlineBytes {
  return { base64: bytes.toString('base64'), digest: digestOfBytes(bytes) };
}

/** Undefined if they fail their digest. */
export function decodeInline({ base64, digest }: InlineBytes): Buffer | undefined {
  const bytes = Buffer.from(base64, 'base64');
  return digestOfBytes(bytes) === digest ? bytes : undefined;
}

export function bytesOfInline(inline: InlineBytes): Buffer {
  const bytes = decodeInline(inline);
  if (bytes !== undefined) return bytes;
  throw new StoreError('Corrupt', 'the bytes of a new object fail their checksum: try again');
}

/** Stands for a block in the reply to a read. No container has the id 0. */
export function inlineRef(id: number, length: number, inline: InlineBytes): BlockRef {
  return { containerId: 0, localId: id, length, commitSequenceId: 0, inline };
}
