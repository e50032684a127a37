import { UnsupportedValueError } from '../errors.js';
import type { Draft, Views } from './draft.js';
import { type Entries, Overlay } from './overlay.js';
import { type Copier, DATA_PROPERTY, setProperty } from './values.js';

type Key = string | symbol;

/** Holes are stored as `undefined`, so one far index must not allocate gigabytes. */
const GAP_MAX = 1_000_000;

function refuse(what: string): never {
  throw new UnsupportedValueError(`the state holds plain data only, so it cannot ${what}`);
}

/** The operations that no view allows. */
abstract class PlainDataHandler {
  defineProperty(): boolean {
    return refuse('have properties defined; assign them');
  }

  setPrototypeOf(): boolean {
    return refuse('have its prototype changed');
  }

  preventExtensions(): boolean {
    return refuse('be frozen or sealed');
  }
}

class ObjectEntries implements Entries {
  readonly #object: Record<string, unknown>;

  constructor(object: object) {
    this.#object = object as Record<string, unknown>;
  }

  has(key: string): boolean {
    return Object.hasOwn(this.#object, key);
  }

  get(key: string): unknown {
    return this.has(key) ? this.#object[key] : undefined;
  }

  keys(): string[] {
    return Object.keys(this.#object);
  }

  set(key: string, value: unknown): void {
    setProperty(this.#object, key, value);
  }

  delete(key: string): void {
    delete this.#object[key];
  }
}

/** The pending changes to a plain object, and the handler of its proxy. */
export class ObjectDraft extends PlainDataHandler implements Draft, ProxyHandler<object> {
  readonly view: object;
  readonly #overlay: Overlay;

  constructor(stored: object, views: Views) {
    super();
    this.#overlay = new Overlay(new ObjectEntries(stored), views);
    this.view = new Proxy(stored, this);
  }

  get mayDiffer(): boolean {
    return this.#overlay.isChanged;
  }

  prepare(copier: Copier): (() => void) | undefined {
    return this.#overlay.prepare(copier);
  }

  get(stored: object, key: Key): unknown {
    const value = this.#overlay.get(key);
    // `__proto__` is an ordinary key, so that a caller's text cannot lead to Object.prototype.
    if (value !== undefined || key === '__proto__' || this.#overlay.has(key)) return value;
    return Object.getPrototypeOf(stored)?.[key];
  }

  set(_stored: object, key: Key, value: unknown): boolean {
    if (typeof key === 'symbol') refuse('have a symbol as a key');
    this.#overlay.set(key, value);
    return true;
  }

  has(stored: object, key: Key): boolean {
    if (this.#overlay.has(key)) return true;
    return Object.getPrototypeOf(stored) !== null && key in Object.prototype;
  }

  deleteProperty(_stored: object, key: Key): boolean {
    this.#overlay.delete(key);
    return true;
  }

  ownKeys(stored: object): string[] {
    if (!this.#overlay.isChanged) return Object.keys(stored);
    // An object lists integer keys first, in ascending order.
    const ordered: Record<string, true> = Object.create(null);
    for (const key of this.#overlay.keys()) ordered[key as string] = true;
    return Object.keys(ordered);
  }

  getOwnPropertyDescriptor(_stored: object, key: Key): PropertyDescriptor | undefined {
    if (!this.#overlay.has(key)) return undefined;
    return { ...DATA_PROPERTY, value: this.#overlay.get(key) };
  }
}

/** The array index that a property key stands for, or -1. */
function indexOf(key: Key): number {
  if (typeof key === 'symbol') return -1;
  const index = Number(key);
  return Number.isInteger(index) && index >= 0 && String(index) === key ? index : -1;
}

/**
 * The pending changes to an array, and the handler of its proxy. Positions count from the start of
 * the stored array, so that `shift` moves no element.
 */
export class ArrayDraft extends PlainDataHandler implements Draft, ProxyHandler<unknown[]> {
  readonly view: unknown[];
  readonly #stored: unknown[];
  readonly #views: Views;
  readonly #assigned = new Map<number, unknown>();
  #start = 0;
  #end: number;
  /** Stored elements from this position on were truncated. */
  #storedEnd: number;

  constructor(stored: unknown[], views: Views) {
    super();
    this.#stored = stored;
    this.#views = views;
    this.#end = stored.length;
    this.#storedEnd = stored.length;
    this.view = new Proxy(stored, this);
  }

  get mayDiffer(): boolean {
    const { length } = this.#stored;
    const isResized = this.#start > 0 || this.#end !== length || this.#storedEnd !== length;
    return isResized || this.#assigned.size > 0;
  }

  prepare(copier: Copier): (() => void) | undefined {
    if (!this.mayDiffer) return undefined;
    const copies = [...this.#assigned].map(([at, value]) => [at, copier.copy(value)] as const);
    return () => {
      const stored = this.#stored;
      if (this.#storedEnd < stored.length) stored.length = this.#storedEnd;
      while (stored.length < this.#end) stored.push(undefined);
      for (const [position, value] of copies) stored[position] = value;
      if (this.#start === 1) stored.shift();
      else if (this.#start > 1) stored.splice(0, this.#start);
    };
  }

  get(_stored: unknown[], key: Key): unknown {
    if (key === 'length') return this.#length;
    const index = indexOf(key);
    if (index >= 0) return this.#at(index);
    if (key === 'shift') return () => this.#shift();
    return key === '__proto__' ? undefined : Reflect.get(Array.prototype, key);
  }

  set(_stored: unknown[], key: Key, value: unknown): boolean {
    if (key === 'length') {
      this.#resize(Number(value));
      return true;
    }
    const index = indexOf(key);
    if (index < 0) refuse(`give an array the property "${String(key)}"`);
    if (index >= this.#length) this.#resize(index + 1);
    this.#assigned.set(this.#start + index, value);
    return true;
  }

  has(_stored: unknown[], key: Key): boolean {
    const index = indexOf(key);
    return index < 0 ? key in Array.prototype : index < this.#length;
  }

  deleteProperty(_stored: unknown[], key: Key): boolean {
    const index = indexOf(key);
    if (index >= 0 && index < this.#length) this.#assigned.set(this.#start + index, undefined);
    return key !== 'length';
  }

  ownKeys(): string[] {
    return [...Array.from({ length: this.#length }, (_, index) => String(index)), 'length'];
  }

  getOwnPropertyDescriptor(_stored: unknown[], key: Key): PropertyDescriptor | undefined {
    if (key === 'length') return { value: this.#length, writable: true };
    const index = indexOf(key);
    if (index < 0 || index >= this.#length) return undefined;
    return { ...DATA_PROPERTY, value: this.#at(index) };
  }

  get #length(): number {
    return this.#end - this.#start;
  }

  #at(index: number): unknown {
    const position = this.#start + index;
    if (this.#assigned.has(position)) return this.#assigned.get(position);
    return position < this.#storedEnd ? this.#views.viewOf(this.#stored[position]) : undefined;
  }

  #shift(): unknown {
    if (this.#length === 0) return undefined;
    const first = this.#at(0);
    this.#assigned.delete(this.#start++);
    return first;
  }

  #resize(length: number): void {
    if (!Number.isInteger(length) || length < 0) throw new RangeError('Invalid array length');
    if (length - this.#length > GAP_MAX) refuse(`have an array with over ${GAP_MAX} holes`);
    const end = this.#start + length;
    for (let at = end; at < this.#end && this.#assigned.size > 0; at++) this.#assigned.delete(at);
    this.#end = end;
    this.#storedEnd = Math.min(this.#storedEnd, end);
  }
}
