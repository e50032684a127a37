import { UnsupportedValueError } from '../errors.js';
import type { Draft, Views } from './draft.js';
import { type Entries, Overlay } from './overlay.js';
import type { Copier } from './values.js';

/**
 * V8 allows 2^24 slots in a Map or Set, deleted ones included, and reclaims those only when they
 * are half of all. Below this size an insertion cannot fail.
 */
const ENTRIES_MAX = 8_000_000;

const NOT_CLONEABLE = Symbol('the state cannot be passed to structuredClone');

type Callback<Self> = (value: unknown, key: unknown, self: Self) => void;

abstract class CollectionView {
  /** Makes `structuredClone` throw; it would otherwise return an empty object. */
  readonly notCloneable = NOT_CLONEABLE;
}

class MapView extends CollectionView {
  readonly #overlay: Overlay;
  readonly #storedSize: number;

  constructor(overlay: Overlay, storedSize: number) {
    super();
    this.#overlay = overlay;
    this.#storedSize = storedSize;
  }

  get size(): number {
    return this.#overlay.sizeWith(this.#storedSize);
  }

  has(key: unknown): boolean {
    return this.#overlay.has(key);
  }

  get(key: unknown): unknown {
    return this.#overlay.get(key);
  }

  set(key: unknown, value: unknown): this {
    this.#overlay.set(key, value);
    return this;
  }

  delete(key: unknown): boolean {
    return this.#overlay.delete(key);
  }

  clear(): void {
    this.#overlay.clear();
  }

  keys(): Generator<unknown> {
    return this.#overlay.keys();
  }

  *values(): Generator<unknown> {
    for (const key of this.keys()) yield this.get(key);
  }

  *entries(): Generator<[unknown, unknown]> {
    for (const key of this.keys()) yield [key, this.get(key)];
  }

  forEach(callback: Callback<this>, thisArgument?: unknown): void {
    for (const key of this.keys()) callback.call(thisArgument, this.get(key), key, this);
  }

  [Symbol.iterator](): Generator<[unknown, unknown]> {
    return this.entries();
  }

  [Symbol.for('nodejs.util.inspect.custom')](): Map<unknown, unknown> {
    return new Map(this);
  }
}

class SetView extends CollectionView {
  readonly #overlay: Overlay;
  readonly #storedSize: number;

  constructor(overlay: Overlay, storedSize: number) {
    super();
    this.#overlay = overlay;
    this.#storedSize = storedSize;
  }

  get size(): number {
    return this.#overlay.sizeWith(this.#storedSize);
  }

  has(value: unknown): boolean {
    return this.#overlay.has(value);
  }

  add(value: unknown): this {
    if (!this.has(value)) this.#overlay.set(value, true);
    return this;
  }

  delete(value: unknown): boolean {
    return this.#overlay.delete(value);
  }

  clear(): void {
    this.#overlay.clear();
  }

  keys(): Generator<unknown> {
    return this.#overlay.keys();
  }

  values(): Generator<unknown> {
    return this.keys();
  }

  *entries(): Generator<[unknown, unknown]> {
    for (const value of this.keys()) yield [value, value];
  }

  forEach(callback: Callback<this>, thisArgument?: unknown): void {
    for (const value of this.keys()) callback.call(thisArgument, value, value, this);
  }

  [Symbol.iterator](): Generator<unknown> {
    return this.keys();
  }

  [Symbol.for('nodejs.util.inspect.custom')](): Set<unknown> {
    return new Set(this);
  }
}

// Views pass `instanceof`, but are not subclasses: a method that only some versions of Node have,
// such as `union`, throws on all of them instead of reading an empty collection.
Object.setPrototypeOf(MapView.prototype, Map.prototype);
Object.setPrototypeOf(SetView.prototype, Set.prototype);

class SetEntries implements Entries {
  readonly #set: Set<unknown>;

  constructor(set: Set<unknown>) {
    this.#set = set;
  }

  has(value: unknown): boolean {
    return this.#set.has(value);
  }

  get(value: unknown): unknown {
    return this.has(value) || undefined;
  }

  keys(): Iterable<unknown> {
    return this.#set;
  }

  set(value: unknown): void {
    this.#set.add(value);
  }

  delete(value: unknown): void {
    this.#set.delete(value);
  }

  clear(): void {
    this.#set.clear();
  }
}

/** The pending changes to a Map or a Set. */
export class CollectionDraft implements Draft {
  readonly view: MapView | SetView;
  readonly #overlay: Overlay;

  constructor(stored: Map<unknown, unknown> | Set<unknown>, views: Views) {
    const isMap = stored instanceof Map;
    this.#overlay = new Overlay(isMap ? stored : new SetEntries(stored), views);
    this.view = new (isMap ? MapView : SetView)(this.#overlay, stored.size);
  }

  get mayDiffer(): boolean {
    return this.#overlay.isChanged;
  }

  prepare(copier: Copier): (() => void) | undefined {
    if (this.mayDiffer && this.view.size > ENTRIES_MAX) {
      throw new UnsupportedValueError(`a Map or Set holds at most ${ENTRIES_MAX} entries`);
    }
    return this.#overlay.prepare(copier);
  }
}
