import type {
  StoredCursor,
  StoredRange,
  StoredRow,
  StoredRows,
  StoredSnapshot,
} from '../db/engine/types.js';
import type { Copies } from './copies.js';
import type { Place } from './place.js';

/** Runs a synchronous read on the first copy that can. See `Copies.read`. */
export function readFirst<Source, Result>(
  copies: Copies,
  sources: ReadonlyMap<Place, Source>,
  read: (source: Source) => Result,
): Result {
  let failures: [Place, unknown][] | undefined;
  for (const place of copies.readable) {
    const source = sources.get(place);
    if (source === undefined) continue;
    try {
      const result = read(source);
      for (const [other, cause] of failures ?? []) copies.drop(other, cause);
      return result;
    } catch (error) {
      failures = [...(failures ?? []), [place, error]];
    }
  }
  throw failures?.[0]?.[1] ?? noCopyLeft();
}

export const noCopyLeft = (): Error => new Error('no copy of the metadata has this state any more');

/** The same state in each copy, so that a scan can go on in another when one fails. */
export class MirroredSnapshot implements StoredSnapshot {
  readonly #copies: Copies;
  readonly #snapshots = new Map<Place, StoredSnapshot>();
  #users = 1;

  constructor(copies: Copies, instances: ReadonlyMap<Place, StoredRows>) {
    this.#copies = copies;
    for (const [place, rows] of instances) this.#snapshots.set(place, rows.snapshot());
  }

  share(): this {
    this.#users++;
    return this;
  }

  get(key: string): string | undefined {
    return readFirst(this.#copies, this.#snapshots, (snapshot) => snapshot.get(key));
  }

  scan(range: StoredRange): StoredCursor {
    let { from } = range;
    let open: { readonly place: Place; readonly cursor: StoredCursor } | undefined;
    const read = (place: Place, count: number): Promise<StoredRow[]> => {
      const snapshot = this.#snapshots.get(place) as StoredSnapshot;
      if (open?.place !== place) open = { place, cursor: snapshot.scan({ ...range, from }) };
      const { cursor } = open;
      return place.drive.run(() => cursor.next(count));
    };
    return {
      next: async (count) => {
        const places = this.#copies.readable.filter((place) => this.#snapshots.has(place));
        if (places.length === 0) throw noCopyLeft();
        const page = await this.#copies.read((place) => read(place, count), places);
        if (page.length > 0) from = `${page.at(-1)?.[0]}\0`;
        return page;
      },
      seek: (key) => {
        from = key;
        if (open !== undefined && this.#copies.members.includes(open.place)) open.cursor.seek(key);
      },
    };
  }

  async close(): Promise<void> {
    if (--this.#users > 0) return;
    const closes = [...this.#snapshots].flatMap(([place, snapshot]) =>
      // The instance of a dropped copy is closed with its snapshots.
      this.#copies.members.includes(place) ? place.drive.release(() => snapshot.close()) : [],
    );
    await Promise.all(closes);
  }
}
