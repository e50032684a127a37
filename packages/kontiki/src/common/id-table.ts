import { equalBytes } from './bytes.js';

interface Slot<T> {
  readonly id: Uint8Array;
  value: T;
}

/** Uses the last four bytes of an id, which are random, as its hash. */
function hashOf(id: Uint8Array): number {
  const at = id.length - 4;
  return (
    ((id[at] ?? 0) << 24) | ((id[at + 1] ?? 0) << 16) | ((id[at + 2] ?? 0) << 8) | (id[at + 3] ?? 0)
  );
}

/** A map keyed by the bytes of an id, without converting them to a string. Keys are not copied. */
export class IdTable<T> {
  readonly #slots = new Map<number, Slot<T>[]>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(id: Uint8Array): T | undefined {
    return this.#find(id)?.value;
  }

  set(id: Uint8Array, value: T): void {
    const slot = this.#find(id);
    if (slot !== undefined) {
      slot.value = value;
      return;
    }
    const hash = hashOf(id);
    const slots = this.#slots.get(hash);
    if (slots === undefined) this.#slots.set(hash, [{ id, value }]);
    else slots.push({ id, value });
    this.#size++;
  }

  delete(id: Uint8Array): boolean {
    const hash = hashOf(id);
    const slots = this.#slots.get(hash) ?? [];
    const at = slots.findIndex((slot) => equalBytes(slot.id, id));
    if (at < 0) return false;
    if (slots.length === 1) this.#slots.delete(hash);
    else slots.splice(at, 1);
    this.#size--;
    return true;
  }

  clear(): void {
    this.#slots.clear();
    this.#size = 0;
  }

  values(): T[] {
    return [...this.#slots.values()].flatMap((slots) => slots.map(({ value }) => value));
  }

  #find(id: Uint8Array): Slot<T> | undefined {
    const slots = this.#slots.get(hashOf(id));
    if (slots === undefined) return undefined;
    for (const slot of slots) if (equalBytes(slot.id, id)) return slot;
    return undefined;
  }
}
