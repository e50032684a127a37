/**
 * Database keys are byte strings: each character stands for one byte. JavaScript's `<` then orders
 * them as the database does, and as S3 orders names.
 */

// biome-ignore lint/suspicious/noControlCharactersInRegex: the whole of ASCII
const ASCII = /^[\x00-\x7f]*$/;
const NUMBER_DIGITS = 14;

/** The UTF-8 bytes of a text. They never include 0xFF. */
export function textKey(text: string): string {
  return ASCII.test(text) ? text : Buffer.from(text, 'utf8').toString('latin1');
}

export function textOfKey(key: string): string {
  return ASCII.test(key) ? key : Buffer.from(key, 'latin1').toString('utf8');
}

const PAIRS = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));

const hex24 = (bits: number): string =>
  `${PAIRS[(bits >>> 16) & 255]}${PAIRS[(bits >>> 8) & 255]}${PAIRS[bits & 255]}`;

/** The low 32 bits of an integer in eight digits. `toString(16)` takes several times as long. */
export const hex32 = (bits: number): string => PAIRS[bits >>> 24] + hex24(bits);

/** A safe integer from 0, in 14 characters that sort as the numbers do. */
export function numberKey(value: number): string {
  if (value >= 0 && Number.isSafeInteger(value)) return hex24(value / 2 ** 32) + hex32(value);
  // The bound of a range may lie beyond all keys.
  return value.toString(16).padStart(NUMBER_DIGITS, '0');
}

/** The number that starts at `offset` of a key. */
export function numberOfKey(key: string, offset = 0): number {
  return Number.parseInt(key.slice(offset, offset + NUMBER_DIGITS), 16);
}

/** A bound above all keys that start with `prefix`, and below all later ones. */
export function endOfPrefix(prefix: string): string {
  return `${prefix}\u0100`;
}
