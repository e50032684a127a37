import { UnsupportedValueError } from '../errors.js';
import type { Draft, Views } from './draft.js';
import { type Entries, Overlay } from './overlay.js';
import type { Copier } from './values.js';

/**
 * V8 allows 2^24 slots in a Map or Set, deleted ones included, and reclaims those only when they
 * are half of all. Below this size an insertion cannot fail.
 */
const ENTRIES_MAX = 8_000_000;

/** The one real entry of a view. Without it, `structuredClone` would return an empty copy. */
const NOT_CLONEABLE = Symbol('the state cannot be passed to structuredClone');

type Callback<Self> = (value: unknown, key: unknown, self: Self) => void;

const ITERATOR_PROTOTYPE: object = Object.getPrototypeOf(Object.getPrototypeOf([].values()));

/** Like the iterator of a Map or a Set, and unlike a generator, it goes on after a `break`. */
class ViewIterator<T> implements IterableIterator<T> {
  readonly #keys: Iterator<unknown>;
  readonly #valueOf: (key: unknown) => T;

  constructor(keys: Iterator<unknown>, toValue: (key: unknown) => T) {
    this.#keys = keys;
    this.#valueOf = toValue;
  }

  next(): IteratorResult<T> {
    const { done, value } = this.#keys.next();
    return done ? { value: undefined, done } : { value: this.#valueOf(value), done: false };
  }

  [Symbol.iterator](): this {
    return this;
  }
}
Object.setPrototypeOf(ViewIterator.prototype, ITERATOR_PROTOTYPE);

/** A base class that makes its subclass add its private fields to an existing object. */
class Host {
  constructor(collection: object) {
    // biome-ignore lint/correctness/noConstructorReturn: changing a prototype later is far slower
    return collection;
  }
}

class MapView extends Host {
  #overlay: Overlay;
  #storedSize: number;

  constructor(overlay: Overlay, storedSize: number) {
    super(new Map().set(NOT_CLONEABLE, undefined));
    this.#overlay = overlay;
    this.#storedSize = storedSize;
  }

  static rebind(view: MapView, overlay: Overlay, storedSize: number): void {
    view.#overlay = overlay;
    view.#storedSize = storedSize;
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

  keys(): IterableIterator<unknown> {
    return new ViewIterator(this.#overlay.keys(), (key) => key);
  }

  values(): IterableIterator<unknown> {
    return new ViewIterator(this.#overlay.keys(), (key) => this.get(key));
  }

  entries(): IterableIterator<[unknown, unknown]> {
    return new ViewIterator(this.#overlay.keys(), (key) => [key, this.get(key)]);
  }

  forEach(callback: Callback<this>, thisArgument?: unknown): void {
    for (const key of this.keys()) callback.call(thisArgument, this.get(key), key, this);
  }

  [Symbol.iterator](): IterableIterator<[unknown, unknown]> {
    return this.entries();
  }

  [Symbol.for('nodejs.util.inspect.custom')](): Map<unknown, unknown> {
    return new Map(this);
  }
}

class SetView extends Host {
  #overlay: Overlay;
  #storedSize: number;

  constructor(overlay: Overlay, storedSize: number) {
    super(new Set().add(NOT_CLONEABLE));
    this.#overlay = overlay;
    this.#storedSize = storedSize;
  }

  static rebind(view: SetView, overlay: Overlay, storedSize: number): void {
    view.#overlay = overlay;
    view.#storedSize = storedSize;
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

  keys(): IterableIterator<unknown> {
    return new ViewIterator(this.#overlay.keys(), (key) => key);
  }

  values(): IterableIterator<unknown> {
    return this.keys();
  }

  entries(): IterableIterator<[unknown, unknown]> {
    return new ViewIterator(this.#overlay.keys(), (value) => [value, value]);
  }

  forEach(callback: Callback<this>, thisArgument?: unknown): void {
    for (const value of this.keys()) callback.call(thisArgument, value, value, this);
  }

  [Symbol.iterator](): IterableIterator<unknown> {
    return this.keys();
  }

  [Symbol.for('nodejs.util.inspect.custom')](): Set<unknown> {
    return new Set(this);
  }
}

/**
 * A view is a real collection that has the methods of its class as own, hidden properties. Only
 * then does `util.isDeepStrictEqual` compare it by its entries. Newer methods, such as `union`,
 * throw, as they do on members of older releases. Returns the function that adds the methods.
 */
function installer(
  methods: object,
  real: object,
  advice: string,
): <T extends object>(view: T) => T {
  const keys = new Set([...Object.getOwnPropertyNames(real), ...Reflect.ownKeys(methods)]);
  keys.delete('constructor');
  const properties = [...keys].map((key) => {
    const value = (): never => {
      throw new TypeError(`the state has no method ${String(key)}: ${advice}`);
    };
    const refusal = { value, writable: true, configurable: true };
    return { key, descriptor: Object.getOwnPropertyDescriptor(methods, key) ?? refusal };
  });
  return (view) => {
    for (const { key, descriptor } of properties) Object.defineProperty(view, key, descriptor);
    return view;
  };
}

const asMap = installer(MapView.prototype, Map.prototype, 'use has and set');
const asSet = installer(SetView.prototype, Set.prototype, 'copy it, as in new Set(view)');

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

type Collection = Map<unknown, unknown> | Set<unknown>;
type View = MapView | SetView;

const SPARES_MAX = 64;

/**
 * The views of recently used collections. Making one costs more than a whole simple command, and
 * most commands use the same few collections.
 */
export class SpareViews {
  #views = new WeakMap<Collection, View>();
  #count = 0;

  take(stored: Collection): View | undefined {
    const view = this.#views.get(stored);
    if (view === undefined) return undefined;
    this.#views.delete(stored);
    this.#count--;
    return view;
  }

  put(stored: Collection, view: View): void {
    if (++this.#count > SPARES_MAX) {
      this.#views = new WeakMap();
      this.#count = 1;
    }
    this.#views.set(stored, view);
  }
}

/** The pending changes to a Map or a Set. */
export class CollectionDraft implements Draft {
  readonly view: View;
  readonly #stored: Collection;
  readonly #overlay: Overlay;

  constructor(stored: Collection, views: Views, spares: SpareViews) {
    this.#stored = stored;
    this.#overlay = this.#newOverlay(views);
    const spare = spares.take(stored);
    if (spare !== undefined) this.view = this.#rebind(spare, this.#overlay);
    else if (stored instanceof Map) this.view = asMap(new MapView(this.#overlay, stored.size));
    else this.view = asSet(new SetView(this.#overlay, stored.size));
  }

  /** Gives the view away. It gets new `views`, lest it keep alive what this edit has visited. */
  release(spares: SpareViews, views: Views): void {
    spares.put(this.#stored, this.#rebind(this.view, this.#newOverlay(views)));
  }

  #newOverlay(views: Views): Overlay {
    const stored = this.#stored;
    return new Overlay(stored instanceof Map ? stored : new SetEntries(stored), views);
  }

  #rebind(view: View, overlay: Overlay): View {
    const stored = this.#stored;
    if (stored instanceof Map) MapView.rebind(view as MapView, overlay, stored.size);
    else SetView.rebind(view as SetView, overlay, stored.size);
    return view;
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
