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

/** A safe integer from 0, in 14 characters that sort as the numbers do. */
export function numberKey(value: number): string {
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
