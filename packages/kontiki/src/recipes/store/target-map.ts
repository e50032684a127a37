/** What a watch covers: one key, or all keys that start with it. */
export interface WatchTarget {
  readonly key: string;
  readonly prefix: boolean;
}

/** The limits of one watch set. A client spreads further watches over more sets. */
export const SET_TARGETS_MAX = 4_096;
export const SET_CHARACTERS_MAX = 1 << 19;

/** Values by watch target. Finding those that cover a key does not visit the others. */
export class TargetMap<V> {
  readonly #keys = new Map<string, V>();
  readonly #prefixes = new Map<string, V>();
  /** The number of prefixes of each length. */
  readonly #lengths = new Map<number, number>();
  #characters = 0;

  get size(): number {
    return this.#keys.size + this.#prefixes.size;
  }

  /** The total length of the targets' keys. */
  get characters(): number {
    return this.#characters;
  }

  get({ key, prefix }: WatchTarget): V | undefined {
    return (prefix ? this.#prefixes : this.#keys).get(key);
  }

  set({ key, prefix }: WatchTarget, value: V): void {
    const map = prefix ? this.#prefixes : this.#keys;
    if (!map.has(key)) this.#count(key, prefix, 1);
    map.set(key, value);
  }

  delete({ key, prefix }: WatchTarget): void {
    if ((prefix ? this.#prefixes : this.#keys).delete(key)) this.#count(key, prefix, -1);
  }

  /** A copy, so that the map may change during the iteration. */
  values(): V[] {
    return [...this.#keys.values(), ...this.#prefixes.values()];
  }

  /** The values of all targets that cover `key`. */
  covering(key: string): V[] {
    const exact = this.#keys.get(key);
    const found = exact === undefined ? [] : [exact];
    for (const length of this.#lengths.keys()) {
      const value = length <= key.length ? this.#prefixes.get(key.slice(0, length)) : undefined;
      if (value !== undefined) found.push(value);
    }
    return found;
  }

  #count({ length }: string, prefix: boolean, step: number): void {
    this.#characters += step * length;
    if (!prefix) return;
    const count = (this.#lengths.get(length) ?? 0) + step;
    if (count === 0) this.#lengths.delete(length);
    else this.#lengths.set(length, count);
  }
}

/** Appends a value to the list of `key`. */
export function collect<K, V>(lists: Map<K, V[]>, key: K, value: V): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [value]);
  else if (list.at(-1) !== value) list.push(value);
}
