/** Converts parameters, in the same way for both drivers. */
import { typeText } from '../common/option-checks.js';
import { printable } from '../common/printable.js';
import { bufferOf } from '../typed/codec.js';
import { UnsupportedValueError } from '../typed/errors.js';
import type { Value } from './driver.js';
import type { SqlText } from './sql-text.js';

/** An empty array may have no address, which SQLite would take for NULL. */
const EMPTY_BLOB = Buffer.alloc(1).subarray(0, 0);

function bound(value: unknown, key: number | string, refusesNul: boolean): Value {
  // The drivers would store half of a surrogate pair differently.
  if (typeof value === 'string' && !(refusesNul && value.includes('\0')))
    return value.toWellFormed();
  if (value === null) return value;
  if (typeof value === 'boolean' || Number.isSafeInteger(value)) return BigInt(value as number);
  if (typeof value === 'number' && !Number.isNaN(value)) return value;
  if (typeof value === 'bigint' && BigInt.asIntN(64, value) === value) return value;
  if (value instanceof Uint8Array) return value.length === 0 ? EMPTY_BLOB : bufferOf(value);
  const name = typeof key === 'number' ? key + 1 : `"${printable(key)}"`;
  if (typeof value === 'string') {
    throw new UnsupportedValueError(
      `the SQL parameter ${name} has the character U+0000, at which node:sqlite of Node 22 cuts ` +
        'a text: remove it, pass bytes, or run all members on Node 26',
    );
  }
  if (value === undefined) {
    throw new UnsupportedValueError(
      `the SQL parameter ${name} is undefined: give run, get or all a value for each ?, or an ` +
        'object such as { id } for :id and $id. Pass null for NULL',
    );
  }
  const what = Number.isNaN(value) ? 'NaN' : typeText(value);
  throw new UnsupportedValueError(
    `the SQL parameter ${name} is ${what}: pass null, a boolean, a number, a bigint of 64 bits, ` +
      'a string or bytes',
  );
}

/** Throws UnsupportedValueError. */
export function boundValues(
  { parameters }: SqlText,
  given: readonly unknown[],
  refusesNul: boolean,
): Value[] {
  let expected = 0;
  const values = parameters.map((key) => {
    expected = Math.max(expected, typeof key === 'number' ? key + 1 : 1);
    if (typeof key === 'number') return bound(given[key], key, refusesNul);
    const [named] = given;
    return bound(
      typeof named === 'object' && named !== null ? Reflect.get(named, key) : undefined,
      key,
      refusesNul,
    );
  });
  if (given.length === expected) return values;
  throw new UnsupportedValueError(
    `the statement takes ${expected} arguments after its text, not ${given.length}`,
  );
}
