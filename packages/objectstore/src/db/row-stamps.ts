/**
 * Tells other threads whether rows that a query has read have changed since (spec: O-115).
 *
 * A stamp is a counter in shared memory. The database raises the stamp of each row that it changes,
 * in the same synchronous step as the change. Rows share stamps by the hash of their keys, so a
 * stamp that has risen proves nothing, and one that has not proves that its rows are as they were.
 * Only the main thread writes stamps, and only it knows which row has which.
 */

/** The positions of some stamps, and the values that they had, alternating. */
export type SeenStamps = readonly number[];

/** Each table has a region, so that uploads do not raise the stamps of buckets and access keys. */
const REGIONS = 32;
const STAMPS_PER_REGION = 1 << 15;
/** The stamp that every query sees. It rises when the database ceases to be the member's state. */
const OF_DATABASE = 0;
/** A query that reads more rows is not worth checking. */
const MAX_SEEN_STAMPS = 64;

/** It outlives the databases of its member, and takes no memory until a thread needs it. */
export class RowStamps {
  #cells: Int32Array<SharedArrayBuffer> | undefined;
  /** The first position of each table that a query has read. No other table needs stamps. */
  readonly #regions = new Map<string, number>();

  /** For `areUnchanged` on another thread. */
  get memory(): SharedArrayBuffer {
    return this.#allocated().buffer;
  }

  /** `key` begins with the prefix of its table. */
  raise(key: string): void {
    if (this.#regions.size === 0) return;
    const region = this.#regions.get(tableOf(key));
    if (region !== undefined) Atomics.add(this.#allocated(), region + hashOf(key), 1);
  }

  raiseAll(): void {
    if (this.#cells !== undefined) Atomics.add(this.#cells, OF_DATABASE, 1);
  }

  /** Adds the stamp of a row to `seen`, as the row is read. A stamp keeps its first value. */
  note(seen: number[], key: string): void {
    const cells = this.#allocated();
    const table = tableOf(key);
    let region = this.#regions.get(table);
    if (region === undefined) {
      region = 1 + (this.#regions.size % REGIONS) * STAMPS_PER_REGION;
      this.#regions.set(table, region);
    }
    if (seen.length === 0) seen.push(OF_DATABASE, Atomics.load(cells, OF_DATABASE));
    const position = region + hashOf(key);
    for (let at = 0; at < seen.length; at += 2) if (seen[at] === position) return;
    seen.push(position, Atomics.load(cells, position));
  }

  #allocated(): Int32Array<SharedArrayBuffer> {
    const bytes = (1 + REGIONS * STAMPS_PER_REGION) * Int32Array.BYTES_PER_ELEMENT;
    this.#cells ??= new Int32Array(new SharedArrayBuffer(bytes));
    return this.#cells;
  }
}

/** Collects the stamps of what one query reads. */
export class StampedRead {
  readonly #stamps: RowStamps;
  #seen: number[] | undefined = [];

  constructor(stamps: RowStamps) {
    this.#stamps = stamps;
  }

  /** Undefined if stamps cannot show that the query would read the same again. */
  get seen(): SeenStamps | undefined {
    return this.#seen?.length === 0 ? undefined : this.#seen;
  }

  /** See `ControlRequest.onRead`. No stamp tells of a row that is added within a scan's range. */
  readonly onRead = (key: string | undefined): void => {
    const seen = this.#seen;
    if (seen === undefined) return;
    if (key === undefined || seen.length === 2 * MAX_SEEN_STAMPS) this.#seen = undefined;
    else this.#stamps.note(seen, key);
  };
}

export function areUnchanged(cells: Int32Array, seen: SeenStamps): boolean {
  for (let at = 0; at < seen.length; at += 2) {
    if (Atomics.load(cells, seen[at] as number) !== seen[at + 1]) return false;
  }
  return true;
}

const tableOf = (key: string): string => key.slice(0, key.indexOf('/'));

/** FNV-1a, whose high bits are the better ones. */
function hashOf(key: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < key.length; at++) hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193);
  return (hash ^ (hash >>> 15)) & (STAMPS_PER_REGION - 1);
}
