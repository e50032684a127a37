/** Computes the piece of one block that a shard must store, from ranges of the whole block. */
import { loanOf } from 'kontiki/internal';
import { type Chunk, chunkOf } from '../../model/checksums.js';
import { computePieces } from '../../model/codec/reed-solomon.js';
import { cellBytesOf, pieceBytesOf } from '../../model/pieces.js';
import type { Code } from '../../model/redundancy.js';
import { assertRule } from '../../model/rules.js';
import { bufferOf, type PieceAccess } from '../../rpc/datanode/coded-reads.js';
import { readRange, SLICE_BYTES } from '../storage/block-reader.js';
import type { Part } from './block-sources.js';
import type { Supply } from './source-lists.js';

/** A parity piece is computed from this much of the block at a time. */
const STRIPE_BYTES = 4 * 1024 * 1024;
const MIN_SLICE_BYTES = 256 * 1024;
const NO_BYTES = new Uint8Array(0);

/** One piece, in ranges with checksums of their own. */
export async function* pieceParts(
  read: (slice: Chunk) => Promise<Uint8Array>,
  supply: Supply,
  [code, piece]: readonly [Code, number],
  buffers: PieceAccess['buffers'],
): AsyncGenerator<Part, void> {
  const { length } = supply.block;
  const cell = cellBytesOf(code, length);
  const isCopy = piece < code.k || code.k === 1;
  const parityStep = MIN_SLICE_BYTES * Math.floor(STRIPE_BYTES / code.k / MIN_SLICE_BYTES);
  const step = isCopy ? SLICE_BYTES : Math.min(SLICE_BYTES, parityStep);
  for (let offset = 0; offset < pieceBytesOf(code, length, piece); offset += step) {
    const readData = (index: number): Promise<Uint8Array> => {
      const size = Math.min(step, pieceBytesOf(code, length, index) - offset);
      return readRange(read, supply, index * cell + offset, index * cell + offset + size);
    };
    let data: Uint8Array;
    if (isCopy) data = await readData(code.k === 1 ? 0 : piece);
    else {
      const inputs = await Promise.all(Array.from({ length: code.k }, (_, n) => readData(n)));
      data = encode(code, inputs, piece, buffers);
      for (const bytes of inputs) loanOf(bytes)?.release();
    }
    yield { chunk: chunkOf(offset, data), data };
  }
}

/**
 * The replicas are deleted on the strength of this parity, so it must give the data back.
 */
export function encode(
  code: Code,
  inputs: readonly Uint8Array[],
  piece: number,
  buffers: PieceAccess['buffers'],
): Uint8Array {
  const [first = NO_BYTES] = inputs;
  const known = new Map(inputs.entries());
  const [parity, again] = [bufferOf(first.length, buffers), bufferOf(first.length, buffers)];
  computePieces(code, known, [piece], first.length, [parity]);
  known.delete(0);
  computePieces(code, known.set(piece, parity), [0], first.length, [again]);
  assertRule(Buffer.compare(first, again) === 0, 'O-54a', 'a parity piece would not decode');
  loanOf(again)?.release();
  return parity;
}
