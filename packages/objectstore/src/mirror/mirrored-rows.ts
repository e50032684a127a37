/** A database of which each copy of the node's metadata has an instance of its own. */

import { Semaphore } from 'kontiki/internal';
import { loopSize } from '../common/loop-size.js';
import type { Opening } from '../db/engine/opening.js';
import { EVERYTHING, pagerOf, withSnapshot } from '../db/engine/pages.js';
import type {
  Batch,
  DatabaseEngine,
  InstanceRows,
  StoredRows,
  StoredSnapshot,
} from '../db/engine/types.js';
import { type LastFlush, lastFlushOf, withKeyList } from '../db/flushes.js';
import { isCorrupt } from '../db/records.js';
import { createDirectory } from '../rpc/file-system.js';
import type { Copies, Holder } from './copies.js';
import { WRITING } from './copy-engine.js';
import { KeyRanges } from './key-ranges.js';
import { MirroredSnapshot, noCopyLeft } from './mirrored-snapshot.js';
import type { Place } from './place.js';
import { isDatabase } from './trees.js';

const PAGE_ROWS = loopSize(2048, 100);

/** Directories are below `root`, which stands for each copy's own folder. */
export function mirroredEngine(
  engine: DatabaseEngine | undefined,
  copies: Copies,
  root: string,
): DatabaseEngine {
  const open = async (how: Opening, directory: string): Promise<StoredRows> => {
    const rows = new MirroredRows(copies, directory.slice(root.length));
    await copies
      .gated(() => rows.open(how))
      .catch((error) => {
        for (const place of copies.members) rows.detach(place);
        copies.holders.delete(rows);
        throw error;
      });
    return rows;
  };
  return {
    maxPendingChanges: engine?.maxPendingChanges,
    cacheBytes: engine?.cacheBytes,
    create: (directory) => open('create', directory),
    open: (directory, _, isThorough) => open(isThorough ? 'verify' : 'open', directory),
  };
}

export const databasesOf = ({ holders }: Copies): MirroredRows[] =>
  [...holders].filter((holder) => holder instanceof MirroredRows);

export interface Instance {
  readonly place: Place;
  readonly rows: InstanceRows;
  isOpen(): boolean;
  /** Drops its copy after a failure, or throws that if the copy is the last one. */
  giveUp(error: unknown): undefined;
}

/** An instance in a copy that is being made. It gets every write, and is not read. */
interface Pupil {
  readonly place: Place;
  readonly rows: InstanceRows;
  isComplete: boolean;
  failure?: unknown;
}

export class MirroredRows implements StoredRows, Holder {
  /** Of its folder, below the root of a copy. */
  readonly name: string;
  readonly #copies: Copies;
  readonly #instances = new Map<Place, InstanceRows>();
  readonly #ranges = new KeyRanges();
  /** Writes, the pages of a new copy and closes take turns. */
  readonly #order = new Semaphore(1);
  /** Of the state after the last batch, which a new copy has too. */
  #latest: MirroredSnapshot | undefined;
  #pupil: Pupil | undefined;
  #revision: { readonly incidental: readonly string[] } | undefined;
  /** The last copy has a corrupt file. Its role learns of that at its next write. */
  #corruption: Error | undefined;

  constructor(copies: Copies, name: string) {
    this.#copies = copies;
    this.name = name;
  }

  async open(how: Opening): Promise<void> {
    const copies = this.#copies;
    copies.holders.add(this);
    await copies.onEach(async (place) => {
      this.#instances.set(place, await place.engine.open(how, this.name));
      if (!copies.members.includes(place)) this.detach(place);
    });
    if (how === 'create' || this.#instances.size < 2) return;
    await this.#catchUp();
    await this.spreadReads();
  }

  snapshot(): StoredSnapshot {
    this.#latest =
      this.#latest?.share() ?? new MirroredSnapshot(this.#copies, this.#instances, this.#ranges);
    return this.#latest;
  }

  write(batch: Batch): Promise<void> {
    const copies = this.#copies;
    // A comparison of the copies looks into a folder with any other name.
    const gate = isDatabase(this.name) ? copies.batches : copies.files;
    return this.#order.run(() => copies.gated(() => this.#write(batch), gate));
  }

  /** The same object until a copy is lost, or a row without one of these prefixes is written. */
  revision(incidental: readonly string[]): object {
    this.#revision ??= { incidental };
    return this.#revision;
  }

  /** Divides the keys among the copies anew. */
  async spreadReads(): Promise<void> {
    if (this.#instances.size < 2) return;
    const tablesIn = (place: Place) =>
      place.drive.run(async () => this.#instances.get(place)?.tables());
    this.#ranges.divide((await this.#copies.read(tablesIn)) ?? [], this.#instances.size);
  }

  close(): Promise<void> {
    const close = async (): Promise<void> => {
      const instances = new Map(this.#instances);
      this.#copies.holders.delete(this);
      this.#instances.clear();
      if (this.#pupil !== undefined) this.#dismiss(this.#pupil);
      const closes = [...instances].map(([place, rows]) =>
        place.drive.release(() => rows.close(), WRITING),
      );
      const results = await Promise.allSettled(closes);
      const [first] = results;
      if (first?.status === 'rejected' && results.every(({ status }) => status === 'rejected')) {
        throw first.reason;
      }
    };
    return this.#order.run(close);
  }

  /** Fills an instance in a new copy, page by page between the writes, which it gets too. */
  async copyTo(place: Place, beforePage: () => Promise<void>): Promise<void> {
    await createDirectory(place.fs, place.path + this.name);
    const pupil: Pupil = {
      place,
      rows: await place.engine.open('create', this.name),
      isComplete: false,
    };
    await this.#order.run(async () => {
      this.#pupil = pupil;
    });
    for (let from = ''; !pupil.isComplete; ) {
      await beforePage();
      await this.#order.run(async () => {
        if (this.#instances.size === 0) this.#dismiss(pupil);
        if (this.#pupil !== pupil) throw pupil.failure ?? new Error('a database was closed');
        const page = await withSnapshot(this, (one) =>
          pagerOf(one, { ...EVERYTHING, from })(PAGE_ROWS),
        );
        pupil.isComplete = page.length === 0;
        if (pupil.isComplete) return;
        from = `${page.at(-1)?.[0]}\0`;
        await place.drive.run(() => pupil.rows.write(new Map(page)), WRITING);
      });
    }
  }

  async attach(place: Place): Promise<void> {
    const pupil = this.#pupil;
    if (pupil?.place !== place || !pupil.isComplete) {
      throw new Error(`the database ${place.path}${this.name} was not copied to its end`);
    }
    this.#pupil = undefined;
    this.#instances.set(place, pupil.rows);
    this.#latest?.add(pupil.rows);
  }

  detach(place: Place): void {
    const rows = this.#instances.get(place);
    this.#instances.delete(place);
    if (rows !== undefined) this.#revision = undefined;
    if (rows !== undefined) this.#closeLater(place, rows);
    if (this.#pupil?.place === place) this.#dismiss(this.#pupil);
  }

  /** Resolves when the instances that were detached are closed. */
  settled(): Promise<void> {
    return this.#order.run(async () => undefined);
  }

  /** Gives `use` the instance in each copy, while all have the same state. */
  betweenBatches<Result>(use: (instances: Instance[]) => Promise<Result>): Promise<Result> {
    const describe = ([place, rows]: [Place, InstanceRows]): Instance => {
      const isOpen = (): boolean => this.#instances.get(place) === rows;
      const giveUp = (error: unknown): undefined => {
        if (!isOpen() || this.#copies.drop(place, error)) return;
        if (isCorrupt(error)) this.#corruption = error;
        throw error;
      };
      return { place, rows, isOpen, giveUp };
    };
    return this.#order.run(() => use([...this.#instances].map(describe)));
  }

  async #write(given: Batch): Promise<void> {
    if (this.#corruption !== undefined) throw this.#corruption;
    this.#latest = undefined;
    const isIncidental = (key: string) =>
      this.#revision?.incidental.some((one) => key.startsWith(one));
    if (this.#revision && ![...given.keys()].every(isIncidental)) this.#revision = undefined;
    const isAlone = this.#instances.size === 1 && this.#pupil === undefined;
    const batch = isAlone ? given : withKeyList(given);
    const writeTo = (place: Place): Promise<void> => {
      const rows = this.#instances.get(place);
      if (rows === undefined) return Promise.reject(noCopyLeft());
      return place.drive.run(() => rows.write(batch), WRITING);
    };
    const taught = this.#teach(batch);
    try {
      await this.#copies.onEach(writeTo);
    } finally {
      await taught;
    }
  }

  /** A failure ends the new copy, and not the write. */
  async #teach(batch: Batch): Promise<void> {
    const pupil = this.#pupil;
    await pupil?.place.drive
      .run(() => pupil.rows.write(batch), WRITING)
      .catch((error) => {
        pupil.failure = error;
        this.#dismiss(pupil);
      });
  }

  #dismiss(pupil: Pupil): void {
    if (this.#pupil !== pupil) return;
    this.#pupil = undefined;
    this.#closeLater(pupil.place, pupil.rows);
  }

  /** An instance must not be closed during a write. Its copy is dropped, and the log says why. */
  #closeLater(place: Place, rows: StoredRows): void {
    this.#order.run(() => place.drive.release(() => rows.close(), WRITING)).catch(() => undefined);
  }

  /** A crash may have left the last batch in only some copies. The others get it now. */
  async #catchUp(): Promise<void> {
    const copies = this.#copies;
    const flushes = new Map<Place, LastFlush>();
    await copies.onEach(async (place) => {
      const rows = this.#instances.get(place) as StoredRows;
      flushes.set(place, await place.drive.run(() => lastFlushOf(rows, place.path + this.name)));
    });
    const numberOf = (place: Place): number => flushes.get(place)?.number ?? 0;
    const [ahead] = copies.members.toSorted((a, b) => numberOf(b) - numberOf(a)) as [Place];
    const source = this.#instances.get(ahead) as StoredRows;
    const { keys } = flushes.get(ahead) as LastFlush;
    await copies.onEach(async (place) => {
      const lag = numberOf(ahead) - numberOf(place);
      if (lag === 0) return undefined;
      if (lag > 1 || keys === undefined) {
        throw new Error(`its database ${this.name.slice(1)} is older than that in ${ahead.path}`);
      }
      const read = () => withSnapshot(source, (snapshot) => snapshot.getMany(keys));
      const records = await ahead.drive.run(read, WRITING);
      const batch = new Map(keys.map((key, n) => [key, records[n]]));
      const rows = this.#instances.get(place) as StoredRows;
      return place.drive.run(() => rows.write(batch), WRITING);
    });
  }
}
