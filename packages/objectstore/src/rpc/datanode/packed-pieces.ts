/** Which pieces go into a pack, and not into a file of their own (spec: O-52f). */
import { SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import { storedSizeOf } from '../../model/segments.js';
import type { DatanodeRequest } from '../../proto/datanode-types.js';

/** The level from which a piece above `SMALL_BLOCK_BYTES` may go into a pack. */
export const LARGER_PIECES_LEVEL = 5;
/** An object of 1 MiB, also if it is encrypted. */
const MAX_BLOCK_OF_PACKED_PIECE = storedSizeOf(1024 * 1024);
/** Compaction moves whole records, so a pack must have room for several. */
const MIN_RECORDS_IN_PACK = 8;

/**
 * Whether a WriteChunk has all of a piece that suits packs of `packBytes`. With 0, only the pieces
 * do that every release puts into a pack.
 */
export function isPackedPiece(
  { data, whole, chunks }: DatanodeRequest,
  packBytes: number,
): boolean {
  if (whole === undefined || chunks.length > 1) return false;
  const { length = 0 } = data ?? {};
  if (length <= SMALL_BLOCK_BYTES) return true;
  return whole.length <= MAX_BLOCK_OF_PACKED_PIECE && length * MIN_RECORDS_IN_PACK <= packBytes;
}
