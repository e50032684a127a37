import { types } from 'node:util';
import { InvalidInputError } from '../errors.js';
import { copyLeaf, unsupported } from './values.js';

/** A value that JSON lacks, as a tag and a JSON value. */
export type Tagged = readonly [tag: string, value: string | number | null];

/** Whether JSON keeps this value exactly. */
export function isJsonScalar(value: unknown): boolean {
  if (typeof value === 'number') return Number.isFinite(value) && !Object.is(value, -0);
  return typeof value === 'string' || typeof value === 'boolean' || value === null;
}

/** Tags a date, bytes, or a primitive that JSON lacks. Throws UnsupportedValueError otherwise. */
export function tagScalar(value: unknown): Tagged {
  if (value === undefined) return ['undefined', null];
  if (typeof value === 'bigint') return ['bigint', value.toString()];
  if (typeof value === 'number') return ['number', Object.is(value, -0) ? '-0' : String(value)];
  if (types.isDate(value)) return ['Date', Number.isNaN(value.getTime()) ? null : value.getTime()];
  if (!types.isUint8Array(value)) throw unsupported(value);
  const base64 = Buffer.from(value.buffer, value.byteOffset, value.length).toString('base64');
  return [Buffer.isBuffer(value) ? 'Buffer' : 'Uint8Array', base64];
}

/** The inverse of `tagScalar`. Throws if the pair is malformed. */
export function untagScalar(tag: unknown, value: unknown): unknown {
  if (tag === 'undefined') return undefined;
  if (tag === 'Date') return new Date(typeof value === 'number' ? value : Number.NaN);
  if (typeof value === 'string') {
    if (tag === 'bigint') return BigInt(value);
    if (tag === 'number') return Number(value);
    if (tag === 'Buffer') return copyLeaf(Buffer.from(value, 'base64'));
    if (tag === 'Uint8Array') return new Uint8Array(Buffer.from(value, 'base64'));
  }
  throw new InvalidInputError('a tagged value is malformed');
}
