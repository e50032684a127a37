import type { StoredPage, StoredRange, StoredRows, StoredSnapshot } from '../db/engine/types.js';
import type { Copies } from './copies.js';
import type { Place } from './place.js';

export const noCopyLeft = (): Error => new Error('no copy of the metadata has this state any more');

/** The same state in each copy, so that a read can go on in another when one fails. */
export class MirroredSnapshot implements StoredSnapshot {
  readonly #copies: Copies;
  readonly #instances: ReadonlyMap<Place, StoredRows>;
  /** By instance, because a place that gets a new copy has lost the snapshots of its old one. */
  readonly #snapshots = new Map<StoredRows | undefined, StoredSnapshot>();
  #users = 1;

  /** `instances` follows the copies that come and go. */
  constructor(copies: Copies, instances: ReadonlyMap<Place, StoredRows>) {
    this.#copies = copies;
    this.#instances = instances;
    for (const rows of instances.values()) this.add(rows);
  }

  /** Takes in an instance that has this state. */
  add(rows: StoredRows): void {
    if (this.#users > 0) this.#snapshots.set(rows, rows.snapshot());
  }

  /** Undefined if it is closed. */
  share(): this | undefined {
    if (this.#users === 0) return undefined;
    this.#users++;
    return this;
  }

  getMany(keys: readonly string[]): Promise<(string | undefined)[]> {
    return this.#read((snapshot) => snapshot.getMany(keys));
  }

  scan(range: StoredRange, count: number): Promise<StoredPage> {
    return this.#read((snapshot) => snapshot.scan(range, count));
  }

  /** The instance of a dropped copy is closed with its snapshots. */
  async close(): Promise<void> {
    if (--this.#users > 0) return;
    const closes = [...this.#usable()].map(([{ drive }, one]) => drive.release(() => one.close()));
    await Promise.all(closes);
  }

  #usable(): Map<Place, StoredSnapshot> {
    const usable = new Map<Place, StoredSnapshot>();
    for (const place of this.#copies.readable) {
      const snapshot = this.#snapshots.get(this.#instances.get(place));
      if (snapshot !== undefined) usable.set(place, snapshot);
    }
    return usable;
  }

  #read<Result>(read: (snapshot: StoredSnapshot) => Promise<Result>): Promise<Result> {
    const usable = this.#usable();
    if (usable.size === 0) return Promise.reject(noCopyLeft());
    const readIn = (place: Place) =>
      place.drive.run(() => read(usable.get(place) as StoredSnapshot));
    return this.#copies.read(readIn, [...usable.keys()]);
  }
}
