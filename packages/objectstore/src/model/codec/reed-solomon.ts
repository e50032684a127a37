/** The Reed-Solomon code of Apache Ozone: any k of k + m pieces give all the others. */
import { StoreError } from '../errors.js';
import { sumProducts } from './kernel.js';
import { matrixFor } from './matrix.js';

export const MAX_DATA_PIECES = 16;
export const MAX_PARITY_PIECES = 4;
/** The most bytes of each piece in one call. A call blocks the event loop, so use far fewer. */
export const MAX_LENGTH_BYTES = 2 ** 30;

/** A code with k data pieces and m parity pieces. With k = 1, every piece is a copy of the data. */
export interface Code {
  readonly k: number;
  readonly m: number;
}

/**
 * Computes the pieces numbered `wanted` (0..k-1 data, k..k+m-1 parity) from exactly k known pieces.
 * Inputs shorter than `length` count as padded with zeros (they may be empty), and of longer ones
 * only the first `length` bytes count. A wanted piece that is known is copied.
 *
 * Each result has `length` bytes. `into` gives one buffer of at least that size for each result,
 * which must overlap neither an input nor another result. Without it, each result has memory of
 * its own. Bad arguments throw a StoreError with the reason `InvalidArgument`.
 */
export function computePieces(
  code: Code,
  known: ReadonlyMap<number, Uint8Array>,
  wanted: readonly number[],
  length: number,
  into?: readonly Uint8Array[],
): Uint8Array[] {
  checkRange('k', code.k, 1, MAX_DATA_PIECES);
  checkRange('m', code.m, 1, MAX_PARITY_PIECES);
  checkRange('the length', length, 0, MAX_LENGTH_BYTES);
  const knownSet = pieceSet(code, known.keys());
  pieceSet(code, wanted);
  if (known.size !== code.k) {
    throw invalid(`${known.size} pieces are known. Pass exactly ${code.k}.`);
  }
  const results =
    into === undefined
      ? wanted.map(() => Buffer.allocUnsafeSlow(length))
      : viewsOf(into, wanted.length, length, known);

  const matrix = code.k === 1 ? undefined : matrixFor(code.k, code.m, knownSet);
  const rows: Uint8Array[] = [];
  const outputs: Uint8Array[] = [];
  for (const [index, piece] of wanted.entries()) {
    const result = results[index] as Uint8Array;
    const row = matrix?.get(piece);
    if (row === undefined) {
      const source = (known.get(piece) ?? known.values().next().value) as Uint8Array;
      result.set(source.subarray(0, length));
      result.fill(0, source.length);
    } else {
      rows.push(row);
      outputs.push(result);
    }
  }
  if (outputs.length > 0) {
    const terms = [...known].map(([piece, bytes]) => ({
      bytes,
      coefficients: rows.map((row) => row[piece] as number),
    }));
    sumProducts(terms, outputs, length);
  }
  return results;
}

function invalid(problem: string): StoreError {
  return new StoreError('InvalidArgument', `Cannot compute Reed-Solomon pieces: ${problem}`);
}

function checkRange(name: string, value: number, min: number, max: number): void {
  if (!Number.isInteger(value) || value < min || value > max) {
    throw invalid(`${name} is ${value}. Pass an integer from ${min} to ${max}.`);
  }
}

/** Checks piece numbers, and returns them as a set of bits. */
function pieceSet({ k, m }: Code, pieces: Iterable<number>): number {
  let set = 0;
  for (const piece of pieces) {
    checkRange('a piece number', piece, 0, k + m - 1);
    if (set & (1 << piece)) throw invalid(`piece ${piece} is wanted twice. Name it once.`);
    set |= 1 << piece;
  }
  return set;
}

/** Checks the caller's buffers, and returns the first `length` bytes of each. */
function viewsOf(
  into: readonly Uint8Array[],
  count: number,
  length: number,
  known: ReadonlyMap<number, Uint8Array>,
): Uint8Array[] {
  if (into.length !== count) {
    throw invalid(`there are ${into.length} buffers for ${count} pieces. Pass one for each.`);
  }
  const used = [...known.values()];
  return into.map((buffer, index) => {
    if (buffer.length < length) {
      throw invalid(`buffer ${index} has ${buffer.length} bytes. Pass at least ${length}.`);
    }
    if (used.some((other) => overlap(buffer, other, length))) {
      throw invalid(`buffer ${index} overlaps an input or another buffer. Pass separate memory.`);
    }
    used.push(buffer);
    return buffer.length === length ? buffer : buffer.subarray(0, length);
  });
}

/** Whether the first `length` bytes of two views have a byte in common. */
function overlap(a: Uint8Array, b: Uint8Array, length: number): boolean {
  if (a.buffer !== b.buffer) return false;
  const endOf = (view: Uint8Array) => view.byteOffset + Math.min(view.length, length);
  return Math.max(a.byteOffset, b.byteOffset) < Math.min(endOf(a), endOf(b));
}
