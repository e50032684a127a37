import { types } from 'node:util';
import { typeText } from '../../common/option-checks.js';
import { UnsupportedValueError } from '../errors.js';

/** The objects that hold other values. A dictionary is an object without a prototype. */
export type ContainerKind = 'object' | 'dictionary' | 'array' | 'map' | 'set';
/** The mutable objects that hold no other values. */
export type LeafKind = 'date' | 'bytes' | 'buffer';
export type Kind = ContainerKind | LeafKind;
export type Leaf = Date | Uint8Array;

/** What a container holds, in order. Objects and maps have one key for each value. */
export interface Content {
  readonly keys: readonly unknown[] | undefined;
  readonly values: readonly unknown[];
}

export function unsupported(value: unknown): UnsupportedValueError {
  const advice =
    isObject(value) && 'execute' in value
      ? "it looks like a statement that has not run. End Drizzle's with .run(), .get(), " +
        ".all() or .sync(), and pass Kysely's to kyselyAdapter"
      : 'use plain objects, arrays, Map, Set, Date, Uint8Array and primitives';
  return new UnsupportedValueError(`${typeText(value)} cannot be stored or sent: ${advice}`);
}

export function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

/** Throws UnsupportedValueError for an instance of any other class. */
export function kindOf(value: object): Kind {
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Object.prototype) return 'object';
  if (prototype === Map.prototype) return 'map';
  if (Array.isArray(value)) return 'array';
  if (prototype === Set.prototype) return 'set';
  if (prototype === null) return 'dictionary';
  if (types.isDate(value)) return 'date';
  if (types.isUint8Array(value)) return Buffer.isBuffer(value) ? 'buffer' : 'bytes';
  throw unsupported(value);
}

export function isLeaf(kind: Kind): kind is LeafKind {
  return kind === 'date' || kind === 'bytes' || kind === 'buffer';
}

export function hasKeys(kind: ContainerKind): boolean {
  return kind !== 'array' && kind !== 'set';
}

/** A copy that shares no memory with anything, not even with Node's pool of buffers. */
export function copyLeaf(leaf: Leaf): Leaf {
  if (types.isDate(leaf)) return new Date(leaf.getTime());
  const bytes = new Uint8Array(leaf);
  return Buffer.isBuffer(leaf) ? Buffer.from(bytes.buffer) : bytes;
}

/** A shallow copy of what a container holds. The holes of an array become `undefined`. */
export function contentOf(container: object, kind: ContainerKind): Content {
  if (kind === 'map') {
    const map = container as Map<unknown, unknown>;
    return { keys: [...map.keys()], values: [...map.values()] };
  }
  if (!hasKeys(kind)) return { keys: undefined, values: [...(container as Iterable<unknown>)] };
  const keys = Object.keys(container);
  return { keys, values: keys.map((key) => (container as Record<string, unknown>)[key]) };
}

export function emptyContainer(kind: ContainerKind): object {
  if (kind === 'object') return {};
  if (kind === 'array') return [];
  if (kind === 'dictionary') return Object.create(null) as object;
  return kind === 'map' ? new Map() : new Set();
}

/** Sets an own property, even one named `__proto__`. */
export function setProperty(object: object, key: string, value: unknown): void {
  if (key !== '__proto__') (object as Record<string, unknown>)[key] = value;
  else Object.defineProperty(object, key, { ...DATA_PROPERTY, value });
}

export const DATA_PROPERTY = { writable: true, enumerable: true, configurable: true } as const;

/** Appends a value to a container. Arrays and sets ignore `key`. */
export function append(container: object, kind: ContainerKind, key: unknown, value: unknown): void {
  if (kind === 'array') (container as unknown[]).push(value);
  else if (kind === 'map') (container as Map<unknown, unknown>).set(key, value);
  else if (kind === 'set') (container as Set<unknown>).add(value);
  else setProperty(container, key as string, value);
}

/** How a `Copier` treats particular objects. */
export interface CopyRules {
  /** An object to use in place of a copy of `value`, if any. */
  replace(value: object): object | undefined;
  kindOf(value: object): Kind;
  /** Called with a copy that gets a second reference. */
  onShared(copy: object): void;
}

/** Makes deep copies of any depth. An object that occurs twice is copied once. */
export class Copier {
  readonly #rules: CopyRules;
  #copies: Map<object, object> | undefined;
  readonly #unfilled: { source: object; copy: object; kind: ContainerKind }[] = [];

  constructor(rules: CopyRules) {
    this.#rules = rules;
  }

  /** Throws UnsupportedValueError. */
  copy(value: unknown): unknown {
    const result = this.#begin(value);
    for (let next = this.#unfilled.pop(); next !== undefined; next = this.#unfilled.pop()) {
      const { keys, values } = contentOf(next.source, next.kind);
      for (let i = 0; i < values.length; i++) {
        append(next.copy, next.kind, this.#begin(keys?.[i]), this.#begin(values[i]));
      }
    }
    return result;
  }

  #begin(value: unknown): unknown {
    if (typeof value === 'function' || typeof value === 'symbol') throw unsupported(value);
    if (!isObject(value)) return value;
    const replacement = this.#rules.replace(value);
    if (replacement !== undefined) return replacement;
    this.#copies ??= new Map();
    const known = this.#copies.get(value);
    if (known !== undefined) {
      this.#rules.onShared(known);
      return known;
    }
    const kind = this.#rules.kindOf(value);
    const copy = isLeaf(kind) ? copyLeaf(value as Leaf) : emptyContainer(kind);
    if (!isLeaf(kind)) this.#unfilled.push({ source: value, copy, kind });
    this.#copies.set(value, copy);
    return copy;
  }
}
