/** A fault that a test has injected into a cluster. It lasts until the test ends it. */
export interface Disturbance {
  /** Removes the fault and resumes anything that it blocked. Idempotent. */
  end(): void;
  [Symbol.dispose](): void;
}

/** One or more values; undefined matches everything. */
export type OneOf<T> = T | readonly T[] | undefined;

/** Whether a value is among the wanted ones. */
export function isOneOf<T>(value: T, wanted: OneOf<T>): boolean {
  if (wanted === undefined) return true;
  return Array.isArray(wanted) ? wanted.includes(value) : value === wanted;
}

/** The active faults, in the order in which they were injected. */
export class Disturbances<T> {
  readonly #active = new Set<T>();
  readonly #changed: () => void;

  /** `changed` is called when a fault ends. */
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

  /** Ends all faults. */
  clear(): void {
    if (this.#active.size === 0) return;
    this.#active.clear();
    this.#changed();
  }
}

/** Combines several faults into one. */
export function together(disturbances: readonly Disturbance[]): Disturbance {
  const end = (): void => {
    for (const one of disturbances) one.end();
  };
  return { end, [Symbol.dispose]: end };
}
