import { allFinished } from '../common/tasks.js';
import { digestPage } from '../db/engine/pages.js';
import type {
  Digest,
  StoredPage,
  StoredRange,
  StoredRows,
  StoredSnapshot,
} from '../db/engine/types.js';
import { HostEnded } from '../db/host/host-link.js';
import type { Copies } from './copies.js';
import type { KeyRanges } from './key-ranges.js';
import type { Place } from './place.js';

/** A host takes its snapshots with it, and so does a copy that is dropped. */
const noCopyLeft = (): Error => new HostEnded('no copy of the metadata has this state any more');

/** The same state in each copy, so that a read can go on in another when one fails. */
export class MirroredSnapshot implements StoredSnapshot {
  readonly #copies: Copies;
  readonly #instances: ReadonlyMap<Place, StoredRows>;
  readonly #ranges: KeyRanges;
  /** By instance, because a place that gets a new copy has lost the snapshots of its old one. */
  readonly #snapshots = new Map<StoredRows | undefined, StoredSnapshot>();
  #users = 1;
  /** A read that another copy has answered may outlast all users. */
  readonly #reads = new Map<Promise<unknown>, StoredSnapshot>();

  /** `instances` follows the copies that come and go. */
  constructor(copies: Copies, instances: ReadonlyMap<Place, StoredRows>, ranges: KeyRanges) {
    this.#ranges = ranges;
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
    const turns = keys.map((key) => this.#turnOf(key));
    const [first = 0] = turns;
    const isOfOneCopy = turns.every((turn) => turn === first);
    return isOfOneCopy ? this.#getFrom(first, keys) : this.#getDivided(turns, keys);
  }

  scan(range: StoredRange, count: number): Promise<StoredPage> {
    const turn = this.#turnOf(range.from);
    return this.#read(turn, ({ engine }, one) => engine.scan(() => one.scan(range, count)));
  }

  digest(before: Digest, count: number): Promise<Digest> {
    const turn = this.#turnOf(before.from ?? '');
    return this.#read(turn, ({ engine }, one) => engine.scan(() => digestPage(one, before, count)));
  }

  /** The instance of a dropped copy is closed with its snapshots. */
  async close(): Promise<void> {
    if (--this.#users > 0) return;
    const closes = [...this.#instances.keys()].map((place) => {
      const snapshot = this.#snapshotIn(place);
      if (snapshot === undefined) return undefined;
      const close = () => place.drive.release(() => snapshot.close());
      const late = [...this.#reads].flatMap(([read, one]) => (one === snapshot ? read : []));
      if (late.length === 0) return close();
      const closed = Promise.allSettled(late).then(close);
      return void closed.catch((error) => this.#copies.drop(place, error));
    });
    await Promise.all(closes);
  }

  #getFrom(turn: number, keys: readonly string[]): Promise<(string | undefined)[]> {
    return this.#read(turn, ({ drive }, one) => drive.run(() => one.getMany(keys)));
  }

  async #getDivided(turns: readonly number[], keys: readonly string[]) {
    const reads = [...new Set(turns)].map(async (turn) => {
      const own = keys.filter((_, n) => turns[n] === turn);
      return [turn, (await this.#getFrom(turn, own)).values()] as const;
    });
    await allFinished(reads);
    const found = new Map(await Promise.all(reads));
    return turns.map((turn) => found.get(turn)?.next().value);
  }

  #snapshotIn(place: Place): StoredSnapshot | undefined {
    return this.#snapshots.get(this.#instances.get(place));
  }

  /** The number of the copy that is asked first. `--dir` is meant to be the fastest. */
  #turnOf(key: string): number {
    const { members } = this.#copies;
    return members[0]?.isDirectory ? 0 : this.#ranges.rangeOf(key) % members.length;
  }

  #read<Result>(
    turn: number,
    read: (place: Place, snapshot: StoredSnapshot) => Promise<Result>,
  ): Promise<Result> {
    const { members } = this.#copies;
    const isSlow = ({ drive, lateReads }: Place): number =>
      Number(drive.pace !== 'prompt' || lateReads > 0);
    const places = [...members.slice(turn), ...members.slice(0, turn)]
      .filter((place) => this.#snapshotIn(place) !== undefined)
      .sort((a, b) => isSlow(a) - isSlow(b));
    if (places.length === 0) return Promise.reject(noCopyLeft());
    const readIn = (place: Place): Promise<Result> => {
      const snapshot = this.#snapshotIn(place);
      if (snapshot === undefined) return Promise.reject(noCopyLeft());
      const result = read(place, snapshot);
      this.#reads.set(result, snapshot);
      return result.finally(() => this.#reads.delete(result));
    };
    return this.#copies.read(readIn, places);
  }
}
