/**
 * A database of which each copy of the node's metadata has an instance of its own.
 *
 * - Every batch is written to all instances, one batch at a time. So after a crash they differ by
 *   at most one batch, which `open` copies to the instances that lack it (spec: O-86b).
 * - When a host ends, a new host opens the same instance, and gets the batch that was in progress
 *   again. The batch waits meanwhile, and the copy stays in the roster (spec: O-132c).
 * - A *copy target* is an instance in a copy that is being made. It gets the rows page by page, and
 *   every batch meanwhile. Then it is compared with the others (spec: O-86d).
 */

import { Semaphore } from 'kontiki/internal';
import { loopSize } from '../common/loop-size.js';
import type { Opening } from '../db/engine/opening.js';
import { digestPage, EVERYTHING, NEW_DIGEST, pagerOf, withSnapshot } from '../db/engine/pages.js';
import type {
  Batch,
  DatabaseEngine,
  Digest,
  InstanceRows,
  StoredRange,
  StoredRows,
  StoredSnapshot,
} from '../db/engine/types.js';
import { flushNumberOf, type LastFlush, lastFlushOf, withKeyList } from '../db/flushes.js';
import { HostEnded } from '../db/host/host-link.js';
import { isCorrupt } from '../db/records.js';
import { createDirectory } from '../rpc/file-system.js';
import type { ChangeGate } from './change-gate.js';
import type { Copies, Holder } from './copies.js';
import { WRITING } from './copy-engine.js';
import { KeyRanges } from './key-ranges.js';
import { MirroredSnapshot } from './mirrored-snapshot.js';
import type { Place } from './place.js';
import { isDatabase } from './trees.js';

const PAGE_ROWS = loopSize(2048, 100);
/**
 * Each flush syncs twice in every copy. With a single copy the database is also the only second
 * record of what its log has, so it is flushed within a second (spec: O-131a).
 */
const CHECKPOINT_MS = 60_000;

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
    checkpointMs: () =>
      copies.members.length > 1 ? (engine?.checkpointMs?.() ?? CHECKPOINT_MS) : undefined,
    create: (directory) => open('create', directory),
    open: (directory, _, isThorough) => open(isThorough ? 'verify' : 'open', directory),
  };
}

export const databasesOf = ({ holders }: Copies): MirroredRows[] =>
  [...holders].filter((holder) => holder instanceof MirroredRows);

export interface Instance {
  readonly place: Place;
  readonly rows: InstanceRows;
  /** False once the copy is dropped, the database is closed, or the host has ended. */
  isOpen(): boolean;
  /** Drops the copy after a failure of an open instance. Throws the error for the last copy. */
  giveUp(error: unknown): undefined;
}

/** An instance in a copy that is being made. It gets every batch, and serves no read. */
interface CopyTarget {
  readonly place: Place;
  readonly rows: InstanceRows;
  isComplete: boolean;
  failure?: unknown;
}

export class MirroredRows implements StoredRows, Holder {
  /** The path of the database's folder, below the root of a copy. */
  readonly name: string;
  readonly #copies: Copies;
  readonly #instances = new Map<Place, InstanceRows>();
  readonly #ranges = new KeyRanges();
  /** Batches, the pages of a new copy, openings and closes take turns. */
  readonly #order = new Semaphore(1);
  /** The snapshot of the state after the last batch. An instance that is added has it too. */
  #latest: MirroredSnapshot | undefined;
  #target: CopyTarget | undefined;
  #revision: { readonly incidental: readonly string[] } | undefined;
  /** Set if the last copy has a corrupt file. The next write fails with this error. */
  #corruption: Error | undefined;
  /** The number of the last batch that this object has written to all instances. */
  #flushNumber = 0;

  constructor(copies: Copies, name: string) {
    this.#copies = copies;
    this.name = name;
  }

  open(how: Opening): Promise<void> {
    const copies = this.#copies;
    const open = async (): Promise<void> => {
      copies.holders.add(this);
      await copies.onEach(async (place) => {
        this.#instances.set(place, await place.engine.open(how, this.name));
        if (!copies.members.includes(place)) this.detach(place);
      });
      if (how === 'create' || this.#instances.size < 2) return;
      await this.#catchUp();
      await this.spreadReads();
    };
    return this.#order.run(open);
  }

  snapshot(): StoredSnapshot {
    this.#latest =
      this.#latest?.share() ?? new MirroredSnapshot(this.#copies, this.#instances, this.#ranges);
    return this.#latest;
  }

  write(batch: Batch): Promise<void> {
    return this.#order.run(() => this.#copies.gated(() => this.#write(batch), this.#gate));
  }

  reopen(place: Place): void {
    const copies = this.#copies;
    const reopen = async (): Promise<void> => {
      if (this.#instances.has(place)) await this.#gate.pass(() => this.#liveInstance(place));
    };
    // The last copy stays in use. Its next write tries again, and gets the error.
    this.#order.run(reopen).catch((error) => copies.drop(place, error));
  }

  /**
   * Returns the same object until a copy is lost, or a row is written that has none of these
   * prefixes.
   */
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
      if (this.#target !== undefined) this.#abort(this.#target);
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

  /** Fills and verifies the instance in a new copy, while the database serves. */
  async copyTo(place: Place, beforePage: () => Promise<void>): Promise<void> {
    await createDirectory(place.fs, place.path + this.name);
    const target: CopyTarget = {
      place,
      rows: await place.engine.open('create', this.name),
      isComplete: false,
    };
    await this.#order.run(async () => {
      this.#target = target;
    });
    for (let from: string | undefined = ''; from !== undefined; ) {
      await beforePage();
      const range: StoredRange = { ...EVERYTHING, from };
      from = await this.#order.run(async (): Promise<string | undefined> => {
        this.#checkTarget(target);
        const page = await withSnapshot(this, (one) => pagerOf(one, range)(PAGE_ROWS));
        if (page.length === 0) return undefined;
        await place.drive.run(() => target.rows.write(new Map(page)), WRITING);
        return `${page.at(-1)?.[0]}\0`;
      });
    }
    await this.#compare(target, beforePage);
    target.isComplete = true;
  }

  async attach(place: Place): Promise<void> {
    const target = this.#target;
    if (target?.place !== place || !target.isComplete) {
      throw new Error(`the database ${place.path}${this.name} was not copied to its end`);
    }
    this.#target = undefined;
    this.#instances.set(place, target.rows);
    this.#latest?.add(target.rows);
  }

  detach(place: Place): void {
    const rows = this.#instances.get(place);
    this.#instances.delete(place);
    if (rows !== undefined) this.#revision = undefined;
    if (rows !== undefined) this.#closeLater(place, rows);
    if (this.#target?.place === place) this.#abort(this.#target);
  }

  /** Resolves when the instances that were detached are closed. */
  settled(): Promise<void> {
    return this.#order.run(async () => undefined);
  }

  /** Gives `use` the instance in each copy, while all have the same state. */
  betweenBatches<Result>(use: (instances: Instance[]) => Promise<Result>): Promise<Result> {
    const describe = ([place, rows]: [Place, InstanceRows]): Instance => {
      const isOpen = (): boolean =>
        this.#instances.get(place) === rows && !place.engine.hasLost(rows);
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
    const isAlone = this.#instances.size === 1 && this.#target === undefined;
    const batch = isAlone ? given : withKeyList(given);
    const forwarded = this.#forward(batch);
    try {
      await this.#copies.onEach((place) => this.#use(place, (rows) => rows.write(batch)));
      this.#flushNumber = flushNumberOf(batch);
    } finally {
      await forwarded;
    }
  }

  /** A comparison of the copies looks into a folder that has not the name of a database. */
  get #gate(): ChangeGate {
    return isDatabase(this.name) ? this.#copies.batches : this.#copies.files;
  }

  /** Repeats an operation for as long as its host ends. `CopyEngine` limits the new hosts. */
  async #use<Result>(
    place: Place,
    operation: (rows: InstanceRows) => Promise<Result>,
  ): Promise<Result> {
    for (;;) {
      const rows = await this.#liveInstance(place);
      try {
        return await place.drive.run(() => operation(rows), WRITING);
      } catch (error) {
        if (!(error instanceof HostEnded) || !place.engine.hasLost(rows)) throw error;
      }
    }
  }

  /** The instance in a copy, which is opened again if its host has ended. Not beside a batch. */
  async #liveInstance(place: Place): Promise<InstanceRows> {
    for (;;) {
      const before = this.#instances.get(place);
      if (before === undefined) throw new Error(`${place.path}${this.name} is not open`);
      if (!place.engine.hasLost(before)) return before;
      const rows = await place.engine.open('open', this.name);
      try {
        const { number } = await place.drive.run(() => this.#lastFlushIn(place, rows), WRITING);
        if (number < this.#flushNumber) {
          throw new Error(`its database ${this.name.slice(1)} has lost a batch with its process`);
        }
        if (this.#instances.get(place) !== before) throw new Error('its copy was dropped');
        this.#instances.set(place, rows);
        this.#latest?.add(rows);
      } catch (error) {
        if (place.engine.hasLost(rows)) continue;
        this.#closeLater(place, rows);
        throw error;
      }
    }
  }

  #lastFlushIn({ path }: Place, rows: StoredRows): Promise<LastFlush> {
    return lastFlushOf(rows, path + this.name);
  }

  #checkTarget(target: CopyTarget): void {
    if (this.#instances.size === 0) this.#abort(target);
    if (this.#target !== target) throw target.failure ?? new Error('a database was closed');
  }

  /** Reads all rows of one state from a filled target and from its source, and compares them. */
  async #compare(target: CopyTarget, beforePage: () => Promise<void>): Promise<void> {
    const { engine, drive } = target.place;
    const [source, copy] = await this.#order.run(async () => {
      this.#checkTarget(target);
      return [this.snapshot(), target.rows.snapshot()] as const;
    });
    const sumsOf = async (next: (before: Digest) => Promise<Digest>): Promise<string> => {
      let digest = NEW_DIGEST;
      while (digest.from !== undefined) {
        await beforePage();
        this.#checkTarget(target);
        digest = await next(digest);
      }
      return `${digest.sums}`;
    };
    const sums = [
      sumsOf((before) => digestPage(source, before, PAGE_ROWS)),
      sumsOf((before) => engine.scan(() => digestPage(copy, before, PAGE_ROWS))),
    ];
    await Promise.allSettled(sums);
    await source.close();
    if (this.#target === target) await drive.release(() => copy.close());
    if (new Set(await Promise.all(sums)).size === 1) return;
    throw new Error(`its new database ${this.name.slice(1)} has other rows than its source`);
  }

  /** Writes a batch to the copy target. A failure there ends the new copy, and not the write. */
  async #forward(batch: Batch): Promise<void> {
    const target = this.#target;
    await target?.place.drive
      .run(() => target.rows.write(batch), WRITING)
      .catch((error) => {
        target.failure = error;
        this.#abort(target);
      });
  }

  #abort(target: CopyTarget): void {
    if (this.#target !== target) return;
    this.#target = undefined;
    this.#closeLater(target.place, target.rows);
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
      flushes.set(place, await this.#use(place, (rows) => this.#lastFlushIn(place, rows)));
    });
    const numberOf = (place: Place): number => flushes.get(place)?.number ?? 0;
    const [ahead] = copies.members.toSorted((a, b) => numberOf(b) - numberOf(a)) as [Place];
    const { keys } = flushes.get(ahead) as LastFlush;
    let reading: Promise<(string | undefined)[]> | undefined;
    await copies.onEach(async (place) => {
      const lag = numberOf(ahead) - numberOf(place);
      if (lag === 0) return undefined;
      if (lag > 1 || keys === undefined) {
        throw new Error(`its database ${this.name.slice(1)} is older than that in ${ahead.path}`);
      }
      reading ??= this.#use(ahead, (rows) => withSnapshot(rows, (one) => one.getMany(keys)));
      const records = await reading;
      const batch = new Map(keys.map((key, n) => [key, records[n]]));
      return this.#use(place, (rows) => rows.write(batch));
    });
  }
}
