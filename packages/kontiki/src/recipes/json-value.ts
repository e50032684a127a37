import { InvalidArgumentError, messageOf } from '../common/errors.js';
import { typeText } from '../common/option-checks.js';

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

export function textOf(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

/** Rejects what JSON.stringify would silently turn into `null` or `{}`, or leave out. */
function checked(name: string, value: unknown): unknown {
  const isLost =
    (typeof value === 'number' && !Number.isFinite(value)) ||
    typeof value === 'function' ||
    typeof value === 'symbol' ||
    typeof value === 'bigint' ||
    value instanceof Map ||
    value instanceof Set ||
    value instanceof Promise ||
    value instanceof Error ||
    value instanceof ArrayBuffer ||
    ArrayBuffer.isView(value);
  if (!isLost) return value;
  const what = typeof value === 'number' ? String(value) : typeText(value);
  throw new TypeError(`${name === '' ? 'it' : JSON.stringify(name)} is ${what}`);
}

/** The value as JSON text. Throws InvalidArgumentError if JSON cannot hold it. */
export function jsonOf(value: unknown): string {
  try {
    const text: string | undefined = JSON.stringify(value, checked);
    if (text === undefined) throw new TypeError('it is undefined');
    return text;
  } catch (cause) {
    const message = `the value cannot be stored as JSON: ${messageOf(cause)}`;
    throw new InvalidArgumentError(message, { cause });
  }
}
