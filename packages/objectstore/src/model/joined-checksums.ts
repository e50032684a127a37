/**
 * Computes the CRC-32 of a range from those of its parts, without their bytes. A CRC is a remainder
 * of a polynomial division, so that of two parts is the first one times `x` to the number of bits
 * of the second part, plus the second one.
 */
import type { Chunk } from './checksums.js';

/** In these numbers the highest bit is the coefficient of `x^0`, as in the CRC itself. */
const POLYNOMIAL = 0xedb88320;
const ONE = 0x80000000;

function multiply(a: number, b: number): number {
  let product = 0;
  for (let bits = a | 0, term = b | 0; bits !== 0; bits <<= 1) {
    product ^= term & (bits >> 31);
    term = (term >>> 1) ^ (POLYNOMIAL & -(term & 1));
  }
  return product;
}

/** The factor that moves a CRC past so many bytes. */
function factorOf(bytes: number): number {
  let factor = ONE;
  for (let left = bytes, power = ONE >>> 8; left > 0; left >>>= 1) {
    if (left & 1) factor = multiply(factor, power);
    power = multiply(power, power);
  }
  return factor;
}

/** The chunk must have CRC-32s, and `bytesPerChecksum` must be a multiple of its own. */
export function joinChecksums(chunk: Chunk, bytesPerChecksum: number): Chunk {
  const { length, bytesPerChecksum: unit } = chunk;
  const checksums = Buffer.alloc(4 * Math.ceil(length / bytesPerChecksum));
  const unitFactor = factorOf(unit);
  for (let start = 0, from = 0; start < length; start += unit, from += 4) {
    const to = 4 * Math.floor(start / bytesPerChecksum);
    const factor = start + unit <= length ? unitFactor : factorOf(length - start);
    const moved = multiply(checksums.readInt32BE(to), factor);
    checksums.writeInt32BE(moved ^ chunk.checksums.readInt32BE(from), to);
  }
  return { ...chunk, bytesPerChecksum, checksums };
}
