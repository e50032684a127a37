/** Computes what a shard or a replica must store of one block, from any other form of it. */
import { type Chunk, chunkOf } from '../../model/checksums.js';
import { computePieces } from '../../model/codec/reed-solomon.js';
import { StoreError } from '../../model/errors.js';
import { CELL_UNIT_BYTES, cellBytesOf, pieceBytesOf } from '../../model/pieces.js';
import type { Code } from '../../model/redundancy.js';
import { assertRule } from '../../model/rules.js';
import type { PieceAccess } from '../../rpc/datanode/coded-reads.js';
import { matchesWriter, readFromForms } from '../../rpc/datanode/form-reads.js';
import { nameOf } from '../../rpc/datanode/reads.js';
import { PIECE_BYTES, piecesOf } from '../storage/block-reader.js';
import type { Supply } from './source-lists.js';

export interface Part {
  readonly chunk: Chunk;
  readonly data: Uint8Array;
}

/** A parity piece is computed from this much of the block at a time. */
const STRIPE_BYTES = 4 * 1024 * 1024;
const MIN_SLICE_BYTES = 256 * 1024;
const NO_BYTES = new Uint8Array(0);

/** The whole block, in ranges with the writer's checksums. */
export async function* blockParts(access: PieceAccess, supply: Supply): AsyncGenerator<Part, void> {
  for (const chunk of piecesOf(supply)) {
    yield { chunk, data: await read(access, supply, chunk.offset, chunk.length) };
  }
}

/** One piece, in ranges with checksums of their own. */
export async function* pieceParts(
  access: PieceAccess,
  supply: Supply,
  [code, piece]: readonly [Code, number],
): AsyncGenerator<Part, void> {
  const { length } = supply.block;
  const cell = cellBytesOf(code, length);
  const isCopy = piece < code.k || code.k === 1;
  const parityStep = MIN_SLICE_BYTES * Math.floor(STRIPE_BYTES / code.k / MIN_SLICE_BYTES);
  const step = isCopy ? PIECE_BYTES : Math.min(PIECE_BYTES, parityStep);
  for (let offset = 0; offset < pieceBytesOf(code, length, piece); offset += step) {
    const readData = (index: number): Promise<Uint8Array> => {
      const size = Math.min(step, pieceBytesOf(code, length, index) - offset);
      return read(access, supply, index * cell + offset, size);
    };
    let data: Uint8Array;
    if (isCopy) data = await readData(code.k === 1 ? 0 : piece);
    else {
      const inputs = await Promise.all(Array.from({ length: code.k }, (_, n) => readData(n)));
      data = encode(code, inputs, piece);
    }
    yield { chunk: chunkOf(offset, data), data };
  }
}

/** Whether the writer's checksums cover every byte that `pieceParts` reads, whatever the code. */
export function isFullyVerified({ chunks }: Supply): boolean {
  return chunks.every(
    ({ offset, checksums, bytesPerChecksum: unit }) =>
      checksums.length > 0 && CELL_UNIT_BYTES % unit === 0 && offset % unit === 0,
  );
}

/** The replicas are deleted on the strength of this parity, so it must give the data back. */
function encode(code: Code, inputs: readonly Uint8Array[], piece: number): Uint8Array {
  const [first = NO_BYTES] = inputs;
  const known = new Map(inputs.entries());
  const [parity = NO_BYTES] = computePieces(code, known, [piece], first.length);
  known.delete(0);
  const [again = NO_BYTES] = computePieces(code, known.set(piece, parity), [0], first.length);
  assertRule(Buffer.compare(first, again) === 0, 'O-54', 'a parity piece would not decode');
  return parity;
}

async function read(access: PieceAccess, supply: Supply, start: number, size: number) {
  if (size <= 0) return NO_BYTES;
  const { block, sources, chunks } = supply;
  const bytes = await readFromForms(access, sources, block, { start, end: start + size });
  // The bytes of a replica have just been checked against the same checksums.
  if (sources.layouts.length === 0 || matchesWriter(chunks, start, bytes)) return bytes;
  throw new StoreError('Corrupt', `the pieces of ${nameOf(block)} fail the writer's checksums`);
}
