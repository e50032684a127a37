/**
 * The counts by which the gateways on a node's threads keep its limits together. Each gateway
 * writes only its own row, so the row of one that has died can simply be cleared.
 */

const COLUMNS = [
  'connections',
  'transfers',
  'listeners',
  'spoolSlots',
  'tinyUploads',
  // The permits that each gateway had in use at its last check. See `Limits`.
  'requests',
  'bursts',
  'ranges',
  'slowRanges',
  'copies',
  'buffers',
  'largeDocuments',
] as const;

export type Column = (typeof COLUMNS)[number];

/** A place can be taken in so many parts. It is a power of two, so sums of parts are exact. */
export const PARTS_OF_PLACE = 16;

/** The size of the memory for this many gateways. */
export const tallyBytesOf = (rows: number): number =>
  rows * COLUMNS.length * Int32Array.BYTES_PER_ELEMENT;

/** One gateway's view of the counts. */
export class Tally {
  readonly #cells: Int32Array;
  readonly #row: number;

  constructor(memory: ArrayBufferLike = new ArrayBuffer(tallyBytesOf(1)), row = 0) {
    this.#cells = new Int32Array(memory);
    this.#row = row;
  }

  count(column: Column, limit = Number.POSITIVE_INFINITY): SharedCount {
    return new SharedCount(this.#cells, this.#row, COLUMNS.indexOf(column), limit);
  }

  clear(): void {
    for (const column of COLUMNS) this.count(column).set(0);
  }
}

/** A limit for which nobody waits. */
export class SharedCount {
  readonly #cells: Int32Array;
  readonly #column: number;
  readonly #ownCell: number;
  readonly #limit: number;
  #own = 0;

  constructor(cells: Int32Array, row: number, column: number, limit: number) {
    this.#cells = cells;
    this.#column = column;
    this.#ownCell = row * COLUMNS.length + column;
    this.#limit = limit;
  }

  /** By all gateways. */
  get used(): number {
    let sum = 0;
    for (let at = this.#column; at < this.#cells.length; at += COLUMNS.length) {
      sum += Atomics.load(this.#cells, at);
    }
    return sum / PARTS_OF_PLACE;
  }

  set(own: number): void {
    this.#own = own;
    Atomics.store(this.#cells, this.#ownCell, own * PARTS_OF_PLACE);
  }

  /** Takes a place whatever the limit, and returns how many all gateways use now. */
  acquire(places = 1): number {
    this.set(this.#own + places);
    return this.used;
  }

  /** It counts before it looks, so that two gateways cannot both take the last place. */
  tryAcquire(most = this.#limit, places = 1): boolean {
    if (this.acquire(places) <= most) return true;
    this.release(places);
    return false;
  }

  release(places = 1): void {
    this.set(this.#own - places);
  }
}
