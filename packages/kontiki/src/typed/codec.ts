import { InvalidInputError, UnsupportedValueError } from './errors.js';
import { isJsonScalar, tagScalar, untagScalar } from './state/scalars.js';
import {
  append,
  contentOf,
  emptyContainer,
  isLeaf,
  isObject,
  kindOf,
  setProperty,
} from './state/values.js';

/**
 * Encodes the inputs, results and snapshots of a typed state machine. It must accept any JSON value
 * besides your own, and must not keep or change what it is given.
 */
export interface Codec {
  /** Turns a value into bytes, for the log, a snapshot or a reply. */
  encode(value: unknown): Uint8Array;
  /** Returns the value that `encode` was given. */
  decode(bytes: Uint8Array): unknown;
}

/** Far below the depth at which a stack overflows, which differs between servers. */
const DEPTH_MAX = 100;
const TOO_DEEP = `a value is circular, or nested more than ${DEPTH_MAX} levels deep`;

/** The key of a tagged value. An object that has it is tagged itself. */
const TAG = '$';

const CONTAINER_TAGS = { map: 'Map', set: 'Set', object: 'Object', dictionary: 'Dictionary' };
const KINDS = new Map<unknown, keyof typeof CONTAINER_TAGS>(
  Object.entries(CONTAINER_TAGS).map(([kind, tag]) => [tag, kind as keyof typeof CONTAINER_TAGS]),
);

function toJson(value: unknown, depth: number): unknown {
  if (isJsonScalar(value)) return value;
  const kind = isObject(value) ? kindOf(value) : undefined;
  if (kind === undefined || isLeaf(kind)) {
    const [tag, v] = tagScalar(value);
    return { [TAG]: tag, v };
  }
  if (depth >= DEPTH_MAX) throw new UnsupportedValueError(TOO_DEEP);
  const object = value as Record<string, unknown>;
  if (kind === 'object' && !Object.hasOwn(object, TAG)) {
    const json = {};
    for (const key of Object.keys(object)) setProperty(json, key, toJson(object[key], depth + 1));
    return json;
  }
  const { keys, values } = contentOf(object, kind);
  const v = values.map((one, i) => {
    const json = toJson(one, depth + 1);
    return keys === undefined ? json : [toJson(keys[i], depth + 1), json];
  });
  return kind === 'array' ? v : { [TAG]: CONTAINER_TAGS[kind], v };
}

function fromJson(json: unknown, depth: number): unknown {
  if (!isObject(json)) return json;
  const object = json as Record<string, unknown>;
  const isTagged = Object.hasOwn(object, TAG);
  const kind = isTagged ? KINDS.get(object[TAG]) : undefined;
  if (isTagged && kind === undefined) return untagScalar(object[TAG], object['v']);
  if (depth >= DEPTH_MAX) throw new InvalidInputError(TOO_DEEP);
  if (Array.isArray(json)) return json.map((one) => fromJson(one, depth + 1));
  if (kind === undefined) {
    for (const key of Object.keys(object)) {
      if (isObject(object[key])) setProperty(object, key, fromJson(object[key], depth + 1));
    }
    return object;
  }
  const container = emptyContainer(kind);
  for (const item of object['v'] as Iterable<unknown>) {
    const [key, value] = kind === 'set' ? [undefined, item] : (item as unknown[]);
    append(container, kind, fromJson(key, depth + 1), fromJson(value, depth + 1));
  }
  return container;
}

/** The text that `jsonCodec` encodes; empty for `undefined`. */
export function toJsonText(value: unknown): string {
  return value === undefined ? '' : JSON.stringify(toJson(value, 0));
}

export function fromJsonText(text: string): unknown {
  return text === '' ? undefined : fromJson(JSON.parse(text), 0);
}

/** The same memory as a Buffer. */
export function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/**
 * The default codec: JSON in UTF-8, with `{ "$": type, "v": value }` for Map, Set, Date, bigint,
 * bytes, `undefined` and the numbers that JSON lacks. It does not depend on the version of Node.
 */
export const jsonCodec: Codec = {
  encode: (value) => Buffer.from(toJsonText(value)),
  decode: (bytes) => fromJsonText(bufferOf(bytes).toString()),
};
