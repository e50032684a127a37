/** Computes a stripe of a new piece from unverified inputs, and checks the result. */
import { loanOf } from 'kontiki/internal';
import { type Chunk, digestOf, matchesChunk } from '../../model/checksums.js';
import { computePieces } from '../../model/codec/reed-solomon.js';
import { CELL_UNIT_BYTES, cellBytesOf, pieceBytesOf } from '../../model/pieces.js';
import type { Code } from '../../model/redundancy.js';
import { bufferOf, type PieceAccess } from '../../rpc/datanode/coded-reads.js';
import { matchesWriter } from '../../rpc/datanode/decoded-reads.js';
import { withTrailer } from '../storage/trailer-reads.js';
import { trailerSliceOf } from '../storage/trailers.js';
import { encode } from './piece-parts.js';
import type { ReadStripe } from './stripe-reads.js';

const NO_BYTES = new Uint8Array(0);

/** Then no checksum reaches across the end of a stripe, so that they cover every byte of each. */
const isAligned = ({ offset, bytesPerChecksum, checksums }: Chunk): boolean =>
  checksums.length > 0 &&
  CELL_UNIT_BYTES % bytesPerChecksum === 0 &&
  offset % bytesPerChecksum === 0;

/** For the first stripe of a piece. Undefined if they are corrupt, or cannot verify stripes. */
export function writerChecksumsOf({ planned, trailer }: ReadStripe): readonly Chunk[] | undefined {
  const { keeper, whole } = planned;
  if (keeper === undefined) return planned.length === 0 ? [] : undefined;
  const slice = trailerSliceOf(keeper.row);
  const isIntact = slice !== undefined && trailer !== undefined && matchesChunk(slice, trailer);
  const { chunks } = (isIntact ? withTrailer(keeper.row, trailer) : keeper.row).whole ?? {};
  return chunks?.every(isAligned) && digestOf(chunks) === whole.digest ? chunks : undefined;
}

/**
 * The bytes of the new piece, which may be lent. Undefined if an input is corrupt. A data piece is
 * verified itself. Parity is computed from all data pieces, each of which is verified first.
 */
export function decodeStripe(
  code: Code,
  { planned: { whole, piece }, start, end, known }: ReadStripe,
  chunks: readonly Chunk[],
  buffers: PieceAccess['buffers'],
): Uint8Array | undefined {
  const all = Array.from({ length: code.k }, (_, n) => n);
  for (const n of all) if (pieceBytesOf(code, whole.length, n) === 0) known.set(n, NO_BYTES);
  if (known.size !== code.k) return undefined;
  const isParity = piece >= code.k && code.k > 1;
  const needed = isParity ? all : [piece % code.k];
  // The result must not be a view of the reader's buffer.
  const missing = isParity ? needed.filter((n) => !known.has(n)) : needed;
  const into = missing.map(() => bufferOf(end - start, buffers));
  const decoded = computePieces(code, known, missing, end - start, into);
  const data = needed.map((n) => {
    const bytes = decoded[missing.indexOf(n)] ?? known.get(n) ?? NO_BYTES;
    const length = Math.max(0, Math.min(end, pieceBytesOf(code, whole.length, n)) - start);
    const own = bytes.subarray(0, length);
    const at = n * cellBytesOf(code, whole.length) + start;
    return own.length === length && matchesWriter(chunks, at, own) ? own : undefined;
  });
  if (!data.every((bytes) => bytes !== undefined)) return undefined;
  if (!isParity) return decoded[0];
  const parity = encode(code, data, piece, buffers);
  for (const bytes of into) loanOf(bytes)?.release();
  return parity;
}
