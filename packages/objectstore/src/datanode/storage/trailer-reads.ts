/** Fetches from the trailer of a piece those checksums that a request needs and its row lacks. */
import { loanOf } from 'kontiki/internal';
import { sliceChunk } from '../../model/checksums.js';
import { isStoreError } from '../../model/errors.js';
import { keepsChunks, pieceAt } from '../../model/pieces.js';
import { assertRule } from '../../model/rules.js';
import type { Environment } from '../environment.js';
import { readSlice } from './block-reader.js';
import type { Container } from './container.js';
import type { Block } from './rows.js';
import { decodeTrailer, trailerSliceOf } from './trailers.js';

/** A read takes so many bytes that nobody has asked for, before it seeks to the trailer instead. */
const MAX_SURPLUS_BYTES = 256 * 1024;

/** The block with the checksums of its trailer, whose bytes match its row. */
export function withTrailer(block: Block, trailer: Buffer): Block {
  const full = decodeTrailer(block.localId, trailer);
  assertRule(full?.length === block.length, 'O-50c', 'a row names the trailer of another piece');
  return { ...block, chunks: full.chunks, whole: full.whole };
}

/**
 * The block with all its checksums, for a reader, and never to be stored as a row. If its trailer
 * is corrupt, the container is marked, and the block stays as it is. Throws `NoSuchBlock`.
 */
export async function detailed(
  environment: Environment,
  container: Container,
  block: Block,
): Promise<Block> {
  const slice = trailerSliceOf(block);
  if (slice === undefined) return block;
  try {
    const bytes = await readSlice(environment, container, block, slice);
    const full = withTrailer(block, bytes);
    loanOf(bytes)?.release();
    return full;
  } catch (error) {
    if (isStoreError(error, 'Corrupt')) return block;
    throw error;
  }
}

/** Whether the piece has the writer's checksums, and only in its trailer. */
export function lacksWriterChecksums({ id, row: { shard } }: Container, block: Block): boolean {
  if (shard === undefined || block.trailer === undefined) return false;
  const piece = pieceAt(shard, block.localId, id - shard.firstId);
  return block.whole?.chunks === undefined && keepsChunks(shard, piece);
}

/**
 * Whether the row's checksums cover too much beside a range. In a corrupt container any surplus is
 * too much, since it may be what keeps a rebuild from the intact bytes (spec: O-7c).
 */
export function isTooCoarse(container: Container, block: Block, start: number, end: number) {
  const [chunk] = block.chunks;
  if (block.trailer === undefined || chunk === undefined || start >= block.length) return false;
  const surplus = sliceChunk(chunk, start, end).length - (Math.min(end, block.length) - start);
  return surplus > (container.isCorrupt ? 0 : MAX_SURPLUS_BYTES);
}
