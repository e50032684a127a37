import type { Timer, Timers } from 'kontiki';

/** An entry that is not used goes after this time at the least, and twice this at the most. */
const GENERATION_MS = 60_000;
/** About what the map and the objects of an entry take, beside its texts. */
const ENTRY_BYTES = 256;
/** A larger share of the limit would drive out many entries for one. */
const LARGEST_SHARE = 1 / 256;
/** The share of new entries that a cache admits while it overflows. */
const ADMITTED_SHARE = 1 / 8;

/**
 * A cache with a limit on its memory. Entries are added to the young one of two generations, and
 * return to it when they are used. When that is full, the old one is dropped as a whole.
 */
export class RecentlyUsed<Value> {
  readonly #maxBytes: number;
  readonly #largestBytes: number;
  readonly #bytesOf: (value: Value) => number;
  readonly #timers: Pick<Timers, 'schedule'>;
  #young = new Map<string, Value>();
  #old = new Map<string, Value>();
  #youngBytes = 0;
  #timer: Timer | undefined;
  /** Whether entries were last dropped for lack of room, and not for their age. */
  #isOverflowing = false;
  #draw = 0;

  constructor(
    maxBytes: number,
    bytesOf: (value: Value) => number,
    timers: Pick<Timers, 'schedule'>,
    largestBytes = maxBytes * LARGEST_SHARE,
  ) {
    this.#maxBytes = maxBytes;
    this.#largestBytes = largestBytes;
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

  /**
   * Whether to add an entry that was missed. While the cache overflows, few are drawn. A scan then
   * costs little and drives out little, and an entry that is wanted often still gets in.
   */
  admits(): boolean {
    if (!this.#isOverflowing) return true;
    // A plain counter could miss the same name for ever, if the requests repeat with its period.
    this.#draw = (Math.imul(this.#draw, 1_664_525) + 1_013_904_223) >>> 0;
    return this.#draw < ADMITTED_SHARE * 2 ** 32;
  }

  set(name: string, value: Value): void {
    const bytes = ENTRY_BYTES + name.length + this.#bytesOf(value);
    this.delete(name);
    if (bytes > this.#largestBytes) return;
    if (this.#youngBytes + bytes > this.#maxBytes / 2) this.#age(this.#old.size > 0);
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

  #age(isOverflowing = false): void {
    this.#isOverflowing = isOverflowing;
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
