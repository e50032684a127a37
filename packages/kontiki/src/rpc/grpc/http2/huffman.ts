import { ErrorCode, Http2Error } from './frames.js';

/**
 * The code length of each byte, and last of the end-of-string symbol (RFC 7541, appendix B). The
 * code is canonical, so the lengths define it.
 */
const CODE_BITS = [
  13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28,
  28, 28, 28, 28, 28, 28, 28, 28, 6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6, 5, 5, 5,
  6, 6, 6, 6, 6, 6, 6, 7, 8, 15, 6, 12, 10, 13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7,
  7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19, 13, 14, 6, 15, 5, 6, 5, 6, 5, 6, 6, 6, 5, 7, 7, 6, 6, 6, 5, 6,
  7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13, 28, 20, 22, 20, 20, 22, 22, 22, 23, 22, 23, 23, 23,
  23, 23, 24, 23, 24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24, 22, 21, 20, 22,
  22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23, 22, 23, 23, 20, 22, 22, 22,
  23, 22, 22, 23, 26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25, 19, 21, 26, 27,
  27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27, 20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25, 25,
  24, 24, 26, 23, 26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26, 30,
];
const CODE_BITS_MIN = 5;
const CODE_BITS_MAX = 30;
const END_OF_STRING = 256;

interface CodeTable {
  /** The number of codes of each length. */
  readonly counts: Uint16Array;
  /** The symbols in the order of their codes. */
  readonly symbols: readonly number[];
}

let table: CodeTable | undefined;

function buildTable(): CodeTable {
  const counts = new Uint16Array(CODE_BITS_MAX + 1);
  for (const bits of CODE_BITS) counts[bits] = (counts[bits] ?? 0) + 1;
  const bitsOf = (symbol: number): number => CODE_BITS[symbol] ?? 0;
  return { counts, symbols: [...CODE_BITS.keys()].sort((a, b) => bitsOf(a) - bitsOf(b) || a - b) };
}

/** Decodes a string as Latin-1. Throws Http2Error. */
export function decodeHuffman(bytes: Uint8Array): string {
  table ??= buildTable();
  const { counts, symbols } = table;
  const text = Buffer.allocUnsafe(Math.ceil((8 * bytes.length) / CODE_BITS_MIN));
  let length = 0;
  // The bits read so far, their rank among codes of that length, and the number of shorter codes.
  let bits = 0;
  let rank = 0;
  let shorter = 0;
  for (const byte of bytes) {
    for (let shift = 7; shift >= 0; shift--) {
      rank = 2 * rank + ((byte >> shift) & 1);
      const count = counts[++bits] ?? 0;
      if (rank >= count) {
        rank -= count;
        shorter += count;
        continue;
      }
      const symbol = symbols[shorter + rank] ?? END_OF_STRING;
      if (symbol === END_OF_STRING) throw malformed();
      text[length++] = symbol;
      bits = 0;
      rank = 0;
      shorter = 0;
    }
  }
  // The padding is fewer than eight bits, all ones.
  const padding = 2 ** bits - 1;
  if (bits > 7 || ((bytes.at(-1) ?? 0) & padding) !== padding) throw malformed();
  return text.toString('latin1', 0, length);
}

function malformed(): Http2Error {
  return new Http2Error('a header has an invalid Huffman code', ErrorCode.COMPRESSION_ERROR);
}
