import { InvalidArgumentError } from '../../common/errors.js';

/**
 * A string that is equal exactly for equal values: primitives, bytes, arrays, maps and plain
 * objects.
 */
export function canonical(value: unknown): string {
  switch (typeof value) {
    case 'string':
      return JSON.stringify(value);
    case 'bigint':
      return `${value}n`;
    case 'object':
      return value === null ? 'null' : canonicalObject(value);
    case 'number':
    case 'boolean':
    case 'undefined':
      return String(value);
    default:
      throw new InvalidArgumentError(`a ${typeof value} cannot be compared: the model must do it`);
  }
}

function canonicalObject(value: object): string {
  if (Array.isArray(value)) return `[${value.map(canonical).join(',')}]`;
  if (value instanceof Uint8Array) return `bytes(${value.join(',')})`;
  if (value instanceof Map) return `map{${pairs([...value])}}`;
  if (value instanceof Set) return `set{${[...value].map(canonical).sort().join(',')}}`;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Object.prototype || prototype === null)
    return `{${pairs(Object.entries(value))}}`;
  const name = value.constructor?.name ?? 'an object';
  throw new InvalidArgumentError(`${name} cannot be compared: the model must do it`);
}

function pairs(entries: readonly (readonly [unknown, unknown])[]): string {
  return entries
    .map(([key, value]) => `${canonical(key)}:${canonical(value)}`)
    .sort()
    .join(',');
}

/** Primitives are their own key. */
export function keyOf(value: unknown): unknown {
  return typeof value === 'object' && value !== null ? `\u0000${canonical(value)}` : value;
}

export function isSameValue(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  return typeof a === 'object' && typeof b === 'object' && canonical(a) === canonical(b);
}
