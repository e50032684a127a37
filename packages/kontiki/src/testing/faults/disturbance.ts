/** Something that a test does to a cluster, until it ends it. */
export interface Disturbance {
  /** Takes it back: what waited for it goes on. Ending twice does nothing. */
  end(): void;
  [Symbol.dispose](): void;
}

/** One or many values; undefined stands for all. */
export type OneOf<T> = T | readonly T[] | undefined;

/** Whether a value is among the wanted ones. */
export function isOneOf<T>(value: T, wanted: OneOf<T>): boolean {
  if (wanted === undefined) return true;
  return Array.isArray(wanted) ? wanted.includes(value) : value === wanted;
}

/** Disturbances in force, in the order in which they began. */
export class Disturbances<T> {
  readonly #active = new Set<T>();
  readonly #changed: () => void;

  /** `changed` is called when one has ended. */
  constructor(changed: () => void) {
    this.#changed = changed;
  }

  get size(): number {
    return this.#active.size;
  }

  has(rule: T): boolean {
    return this.#active.has(rule);
  }

  [Symbol.iterator](): Iterator<T> {
    return this.#active.values();
  }

  add(rule: T): Disturbance {
    this.#active.add(rule);
    const end = (): void => {
      if (this.#active.delete(rule)) this.#changed();
    };
    return { end, [Symbol.dispose]: end };
  }

  /** Ends all of them. */
  clear(): void {
    if (this.#active.size === 0) return;
    this.#active.clear();
    this.#changed();
  }
}

/** Several disturbances as one. */
export function together(disturbances: readonly Disturbance[]): Disturbance {
  const end = (): void => {
    for (const one of disturbances) one.end();
  };
  return { end, [Symbol.dispose]: end };
}
