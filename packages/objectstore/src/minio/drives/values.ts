/** Decodes the MessagePack and the JSON in MinIO's files, and checks the types of their values. */
import { Decoder, ExtData } from '@msgpack/msgpack';
import { messageOf } from '../../model/errors.js';
import { unreadable } from '../report.js';

export type Fields = Readonly<Record<string, unknown>>;

/** The MessagePack extension in which Go's programs store a time: seconds and nanoseconds. */
const TIME_TYPE = 5;
const MAX_TIME_NS = 8_640_000_000_000_000_000_000n;
const FREE_ARRAY_SLOTS = 1_000_000;

/**
 * Yields one value after another. Text stays bytes, because metadata need not be UTF-8. No array
 * may have more than `maxItems`.
 */
export function* unpack(bytes: Uint8Array, maxItems: number): Generator<unknown, undefined> {
  if (maxItems > 0) checkArrays(bytes, maxItems);
  const options = { rawStrings: true, useBigInt64: true, maxArrayLength: maxItems };
  try {
    yield* new Decoder(options).decodeMulti(bytes);
  } catch (cause) {
    throw unreadable(`its MessagePack is invalid (${messageOf(cause)})`, cause);
  }
}

/**
 * The decoder allocates an array when it reads its length, so a few bytes could nest large ones
 * until the memory is gone. This adds up whatever could be such a length.
 */
function checkArrays(bytes: Uint8Array, maxItems: number): void {
  if (bytes.length * maxItems <= 3 * FREE_ARRAY_SLOTS) return;
  const buffer = bytesOf(bytes, 'the content');
  let slots = 0;
  for (const [type, width] of [
    [0xdc, 2],
    [0xdd, 4],
  ] as const) {
    for (let at = buffer.indexOf(type); at >= 0; at = buffer.indexOf(type, at + 1)) {
      const length = at + width < buffer.length ? buffer.readUIntBE(at + 1, width) : 0;
      if (length <= maxItems) slots += length;
    }
  }
  if (slots > FREE_ARRAY_SLOTS + 64 * bytes.length) throw unreadable('its arrays are too long');
}

export function parseJson(bytes: Buffer): unknown {
  try {
    return JSON.parse(bytes.toString().replace(/^\ufeff/, ''));
  } catch {
    // The parser's message would quote the text, which may hold a secret.
    throw unreadable('it is not JSON');
  }
}

const invalid = (name: string): Error => unreadable(`${name} is missing or invalid`);

export function fieldsOf(value: unknown, name: string): Fields {
  const isMap = typeof value === 'object' && value !== null;
  if (isMap && Object.getPrototypeOf(value) === Object.prototype) return value as Fields;
  throw invalid(name);
}

/** Go writes an empty list as nothing. */
export function listOf(value: unknown, name: string): readonly unknown[] {
  if (value === null || value === undefined) return [];
  if (Array.isArray(value)) return value;
  throw invalid(name);
}

export function bytesOf(value: unknown, name: string): Buffer {
  if (!(value instanceof Uint8Array)) throw invalid(name);
  return Buffer.from(value.buffer, value.byteOffset, value.length);
}

/** One character for each byte. Nothing counts as empty. */
export function latin1Of(value: unknown, name: string): string {
  const bytes = typeof value === 'string' ? Buffer.from(value) : (value ?? Buffer.alloc(0));
  return bytesOf(bytes, name).toString('latin1');
}

export function integerOf(
  value: unknown,
  name: string,
  least = 0,
  most = Number.MAX_SAFE_INTEGER,
): number {
  const number = typeof value === 'bigint' ? Number(value) : value;
  if (typeof number !== 'number' || !Number.isInteger(number)) throw invalid(name);
  if (number < least || number > most) throw invalid(name);
  return number;
}

/** Nanoseconds since 1970, from a number of them, Go's extension, or RFC 3339. */
export function timeOf(value: unknown, name: string): bigint {
  const time = anyTimeOf(value);
  if (time === undefined || time < 0n || time > MAX_TIME_NS) throw invalid(name);
  return time;
}

export function anyTimeOf(value: unknown): bigint | undefined {
  if (typeof value === 'bigint') return value;
  if (typeof value === 'number') return Number.isInteger(value) ? BigInt(value) : undefined;
  if (value instanceof Date) return Number.isNaN(+value) ? undefined : BigInt(+value) * 1_000_000n;
  if (value instanceof ExtData && value.type === TIME_TYPE && value.data.length === 12) {
    const data = bytesOf(value.data, 'a time');
    return data.readBigInt64BE() * 1_000_000_000n + BigInt(data.readUInt32BE(8));
  }
  if (typeof value !== 'string') return undefined;
  const [, seconds, fraction = '', zone] =
    /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)$/.exec(value) ?? [];
  const timeMs = Date.parse(`${seconds}${zone}`);
  if (seconds === undefined || Number.isNaN(timeMs)) return undefined;
  return BigInt(timeMs) * 1_000_000n + BigInt(fraction.padEnd(9, '0'));
}

export const millisecondsOf = (timeNs: bigint): number => Number(timeNs / 1_000_000n);

/** Joins maps of metadata, with lower-case names. */
export function metadataOf(...maps: readonly unknown[]): Map<string, string> {
  const metadata = new Map<string, string>();
  for (const map of maps) {
    for (const [name, value] of Object.entries(fieldsOf(map ?? {}, 'the metadata'))) {
      metadata.set(name.toLowerCase(), latin1Of(value, 'a value of the metadata'));
    }
  }
  return metadata;
}

/** Nothing counts as empty. */
export function textOf(value: unknown): string {
  if (value === undefined || value === null || typeof value === 'string') return value ?? '';
  throw unreadable('it has a field that is not text');
}
