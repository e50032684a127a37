import type { Timer, Timers } from 'kontiki';

/** An entry that is not used goes after this time at the least, and twice this at the most. */
const GENERATION_MS = 60_000;
/** About what the map and the objects of an entry take, beside its texts. */
const ENTRY_BYTES = 256;
/** A larger share of the limit would drive out many entries for one. */
const LARGEST_SHARE = 1 / 256;

/**
 * A cache with a limit on its memory. Entries are added to the young one of two generations, and
 * return to it when they are used. When that is full, the old one is dropped as a whole.
 */
export class RecentlyUsed<Value> {
  readonly #maxBytes: number;
  readonly #bytesOf: (value: Value) => number;
  readonly #timers: Pick<Timers, 'schedule'>;
  #young = new Map<string, Value>();
  #old = new Map<string, Value>();
  #youngBytes = 0;
  #timer: Timer | undefined;

  constructor(
    maxBytes: number,
    bytesOf: (value: Value) => number,
    timers: Pick<Timers, 'schedule'>,
  ) {
    this.#maxBytes = maxBytes;
    this.#bytesOf = bytesOf;
    this.#timers = timers;
  }

  get(name: string): Value | undefined {
    const young = this.#young.get(name);
    if (young !== undefined) return young;
    const old = this.#old.get(name);
    if (old !== undefined) this.set(name, old);
    return old;
  }

  set(name: string, value: Value): void {
    const bytes = ENTRY_BYTES + name.length + this.#bytesOf(value);
    this.delete(name);
    if (bytes > this.#maxBytes * LARGEST_SHARE) return;
    if (this.#youngBytes + bytes > this.#maxBytes / 2) this.#age();
    this.#young.set(name, value);
    this.#youngBytes += bytes;
    this.#timer ??= this.#schedule();
  }

  delete(name: string): void {
    const young = this.#young.get(name);
    if (young === undefined) {
      this.#old.delete(name);
      return;
    }
    this.#young.delete(name);
    this.#youngBytes -= ENTRY_BYTES + name.length + this.#bytesOf(young);
  }

  clear(): void {
    this.#young.clear();
    this.#age();
  }

  #age(): void {
    this.#old = this.#young;
    this.#young = new Map();
    this.#youngBytes = 0;
    this.#timer?.cancel();
    this.#timer = this.#old.size === 0 ? undefined : this.#schedule();
  }

  #schedule(): Timer {
    return this.#timers.schedule(GENERATION_MS, () => this.#age(), true);
  }
}
