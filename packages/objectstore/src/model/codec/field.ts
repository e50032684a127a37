/** Arithmetic in GF(2^8) with the polynomial x^8 + x^4 + x^3 + x^2 + 1. Addition is XOR. */

const POLYNOMIAL = 0x11d;

export function multiply(a: number, b: number): number {
  let product = 0;
  let shifted = a;
  for (let bits = b; bits !== 0; bits >>= 1) {
    if (bits & 1) product ^= shifted;
    shifted = shifted & 0x80 ? (shifted << 1) ^ POLYNOMIAL : shifted << 1;
  }
  return product;
}

/** The inverse of a non-zero element is its 254th power, the product of a^2, a^4, ... a^128. */
export function inverse(a: number): number {
  let result = 1;
  let power = a;
  for (let squarings = 0; squarings < 7; squarings++) {
    power = multiply(power, power);
    result = multiply(result, power);
  }
  return result;
}
