/** Which pieces go into a pack, and not into a file of their own (spec: O-52f). */
import { SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import { storedSizeOf } from '../../model/segments.js';
import type { DatanodeRequest } from '../../proto/datanode-types.js';

/** The level from which a piece above `SMALL_BLOCK_BYTES` may go into a pack. */
export const LARGER_PIECES_LEVEL = 5;
/** An object of 1 MiB, also if it is encrypted. */
const MAX_BLOCK_OF_PACKED_PIECE = storedSizeOf(1024 * 1024);
/**
 * A rebuild pays a seek on `k` drives for each file. With smaller files, the hard drives of a wide
 * code would spend most of their time on those seeks.
 */
const MAX_PACKED_PIECE_OF_WIDE_CODE = 512 * 1024;
/** A code counts as wide if a block is at least this many times as long as its piece. */
const WIDE_RATIO = 5;
/** Compaction moves whole records, so a pack must have room for several. */
const MIN_RECORDS_IN_PACK = 8;

/**
 * Whether a piece suits packs of `packBytes`. With 0, only the pieces do that every release puts
 * into a pack.
 */
export function suitsPack(pieceBytes: number, blockBytes: number, packBytes: number): boolean {
  if (pieceBytes <= SMALL_BLOCK_BYTES) return true;
  const mostOfWideCode = Math.min(MAX_PACKED_PIECE_OF_WIDE_CODE, blockBytes / WIDE_RATIO);
  const isSmall = blockBytes <= MAX_BLOCK_OF_PACKED_PIECE || pieceBytes <= mostOfWideCode;
  return isSmall && pieceBytes * MIN_RECORDS_IN_PACK <= packBytes;
}

/** Whether a WriteChunk has all of a piece that suits packs of `packBytes`. */
export function isPackedPiece(
  { data, whole, chunks }: DatanodeRequest,
  packBytes: number,
): boolean {
  if (whole === undefined || chunks.length > 1) return false;
  return suitsPack(data?.length ?? 0, whole.length, packBytes);
}
