import type { Views } from './draft.js';
import type { Copier } from './values.js';

/** The part of Map that objects and sets can offer too. */
export interface Entries {
  has(key: unknown): boolean;
  get(key: unknown): unknown;
  keys(): Iterable<unknown>;
  set(key: unknown, value: unknown): unknown;
  delete(key: unknown): unknown;
  clear?(): void;
}

/** Pending changes on top of stored entries. It keeps the order of insertion, as Map does. */
export class Overlay {
  readonly #stored: Entries;
  readonly #views: Views;
  /** New values of entries that keep their position, by stored key. */
  #updated: Map<unknown, unknown> | undefined;
  #deleted: Set<unknown> | undefined;
  /** Entries after the stored ones, by the key that the command gave. */
  #appended: Map<unknown, unknown> | undefined;
  #isCleared = false;
  #isChanged = false;

  constructor(stored: Entries, views: Views) {
    this.#stored = stored;
    this.#views = views;
  }

  get isChanged(): boolean {
    return this.#isChanged;
  }

  /** The number of entries, given the number of stored ones. */
  sizeWith(storedSize: number): number {
    const kept = this.#isCleared ? 0 : storedSize - (this.#deleted?.size ?? 0);
    return kept + (this.#appended?.size ?? 0);
  }

  has(key: unknown): boolean {
    return this.#appended?.has(key) === true || this.#isKept(this.#views.storedOf(key));
  }

  get(key: unknown): unknown {
    if (this.#appended?.has(key)) return this.#appended.get(key);
    const storedKey = this.#views.storedOf(key);
    if (this.#isCleared || this.#deleted?.has(storedKey)) return undefined;
    if (this.#updated?.has(storedKey)) return this.#updated.get(storedKey);
    return this.#views.viewOf(this.#stored.get(storedKey));
  }

  set(key: unknown, value: unknown): void {
    this.#isChanged = true;
    const storedKey = this.#views.storedOf(key);
    if (this.#isKept(storedKey)) {
      this.#updated ??= new Map();
      this.#updated.set(storedKey, value);
    } else {
      this.#appended ??= new Map();
      this.#appended.set(key, value);
    }
  }

  delete(key: unknown): boolean {
    if (this.#appended?.delete(key)) return true;
    const storedKey = this.#views.storedOf(key);
    if (!this.#isKept(storedKey)) return false;
    this.#isChanged = true;
    this.#updated?.delete(storedKey);
    this.#deleted ??= new Set();
    this.#deleted.add(storedKey);
    return true;
  }

  clear(): void {
    this.#isChanged = true;
    this.#isCleared = true;
    this.#updated = undefined;
    this.#deleted = undefined;
    this.#appended?.clear();
  }

  /** Like the iterator of a Map, it sees the changes that are made while it runs. */
  *keys(): Generator<unknown> {
    for (const key of this.#stored.keys()) {
      if (this.#isCleared) break;
      if (!this.#deleted?.has(key)) yield this.#views.viewOf(key);
    }
    if (this.#appended !== undefined) yield* this.#appended.keys();
  }

  prepare(copier: Copier): (() => void) | undefined {
    if (!this.#isChanged) return undefined;
    const pairs: unknown[] = [];
    this.#updated?.forEach((value, key) => void pairs.push(key, copier.copy(value)));
    this.#appended?.forEach((value, key) => void pairs.push(copier.copy(key), copier.copy(value)));
    return () => {
      const stored = this.#stored;
      if (this.#isCleared) stored.clear?.();
      this.#deleted?.forEach((key) => void stored.delete(key));
      for (let i = 0; i < pairs.length; i += 2) stored.set(pairs[i], pairs[i + 1]);
    };
  }

  #isKept(storedKey: unknown): boolean {
    return !this.#isCleared && this.#stored.has(storedKey) && !this.#deleted?.has(storedKey);
  }
}
