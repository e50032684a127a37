import { loadNativeModule, type NativeModule } from '../runtime/native-module.js';

/** The part of `@node-rs/crc32` that is used. */
interface NativeCrc {
  crc32(input: Uint8Array | string, initial?: number): number;
  crc32c(input: Uint8Array | string, initial?: number): number;
}

/** CRC-32C, reflected (spec: storage 4.2). */
const POLYNOMIAL = 0x82f63b78;
/** Below this length, the table is faster than a call into native code. */
const NATIVE_FROM_BYTES = 96;

/** Slicing-by-8: the number of bytes processed per step, with independent table lookups. */
const SLICES = 8;

/** For each position in a slice, the contribution of each byte value to the checksum. */
function makeTable(): Int32Array {
  const table = new Int32Array(SLICES * 256);
  for (let n = 0; n < 256; n++) {
    let value = n;
    for (let bit = 0; bit < 8; bit++) {
      value = (value & 1) === 1 ? (value >>> 1) ^ POLYNOMIAL : value >>> 1;
    }
    table[n] = value;
  }
  for (let n = 256; n < table.length; n++) {
    const nearer = table[n - 256] ?? 0;
    table[n] = (nearer >>> 8) ^ (table[nearer & 0xff] ?? 0);
  }
  return table;
}

const TABLE = makeTable();
// The indices are in range by construction; `as number` instead of a check keeps the loops tight.
const at = (bytes: Uint8Array, index: number): number => bytes[index] as number;
const entry = (index: number): number => TABLE[index] as number;
let native: NativeModule<NativeCrc> | undefined;

/** Undefined where the package has no binary. */
export function nativeCrc(): NativeCrc | undefined {
  native ??= loadNativeModule<NativeCrc>('@node-rs/crc32');
  return native.module;
}

/** CRC-32C of `bytes[from..to)`, by the table. `initial` is the checksum of what came before. */
export function crc32cByTable(bytes: Uint8Array, from: number, to: number, initial = 0): number {
  let crc = ~initial;
  let i = from;
  for (; i + SLICES <= to; i += SLICES) {
    crc ^=
      at(bytes, i) | (at(bytes, i + 1) << 8) | (at(bytes, i + 2) << 16) | (at(bytes, i + 3) << 24);
    crc =
      entry(0x700 + (crc & 0xff)) ^
      entry(0x600 + ((crc >>> 8) & 0xff)) ^
      entry(0x500 + ((crc >>> 16) & 0xff)) ^
      entry(0x400 + (crc >>> 24)) ^
      entry(0x300 + at(bytes, i + 4)) ^
      entry(0x200 + at(bytes, i + 5)) ^
      entry(0x100 + at(bytes, i + 6)) ^
      entry(at(bytes, i + 7));
  }
  for (; i < to; i++) crc = entry((crc ^ at(bytes, i)) & 0xff) ^ (crc >>> 8);
  return ~crc >>> 0;
}

/**
 * CRC-32C of `bytes[from..to)` as an unsigned number; `initial` is the checksum of what came
 * before.
 */
export function crc32c(bytes: Uint8Array, from = 0, to = bytes.length, initial = 0): number {
  if (to - from < NATIVE_FROM_BYTES) return crc32cByTable(bytes, from, to, initial);
  return (
    nativeCrc()?.crc32c(bytes.subarray(from, to), initial) ??
    crc32cByTable(bytes, from, to, initial)
  );
}
