/** The coefficients that express the missing pieces of a code by k known ones. */
import { StoreError } from '../errors.js';
import { inverse, multiply } from './field.js';

/** The most matrices that are cached. Each has at most 4 rows of 20 bytes. */
export const MAX_CACHED_MATRICES = 256;

/**
 * For each missing piece, a row that is indexed by piece number. The missing piece is the sum of
 * the known pieces, each multiplied by its entry of the row.
 */
export type Matrix = ReadonlyMap<number, Uint8Array>;

const cache = new Map<string, Matrix>();

/** `known` has the bit `1 << piece` for each of exactly k pieces. */
export function matrixFor(k: number, m: number, known: number): Matrix {
  const key = `${k}-${m}-${known}`;
  const matrix = cache.get(key) ?? solve(k, m, known);
  // A Map keeps the order of insertion, so its first key is the least recently used.
  cache.delete(key);
  cache.set(key, matrix);
  for (const oldest of cache.keys()) {
    if (cache.size <= MAX_CACHED_MATRICES) break;
    cache.delete(oldest);
  }
  return matrix;
}

/**
 * Each parity piece p gives one equation: the sum of p and of every data piece j times
 * 1 / (p XOR j) is zero. That is Ozone's Cauchy matrix. Gauss-Jordan elimination solves these m
 * equations for the m missing pieces, which inverts an m by m matrix instead of a k by k one.
 */
function solve(k: number, m: number, known: number): Matrix {
  const pieces = Array.from({ length: k + m }, (_, piece) => piece);
  const equations = pieces
    .slice(k)
    .map((p) => Uint8Array.from(pieces, (j) => (j < k ? inverse(p ^ j) : Number(j === p))));
  const unused = new Set(equations);
  const solved = new Map<number, Uint8Array>();
  for (const missing of pieces.filter((piece) => (known & (1 << piece)) === 0)) {
    const pivot = [...unused].find((row) => row[missing] !== 0);
    if (pivot === undefined) {
      throw new StoreError('Internal', `The matrix of rs-${k}-${m} is singular. Report this bug.`);
    }
    const scale = inverse(pivot[missing] ?? 0);
    pivot.set(pivot.map((entry) => multiply(entry, scale)));
    for (const row of equations.filter((other) => other !== pivot)) {
      const factor = row[missing] ?? 0;
      row.set(row.map((entry, j) => entry ^ multiply(factor, pivot[j] ?? 0)));
    }
    unused.delete(pivot);
    solved.set(missing, pivot);
  }
  return solved;
}
