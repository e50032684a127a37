/** Checks a copy from anywhere, without its store. */
import { inParallel } from '../../common/tasks.js';
import { problemOf } from '../../model/errors.js';
import { storedSizeOf } from '../../model/segments.js';
import { blocksIn } from '../../om/site/carried.js';
import { BUCKETS } from '../../om/state/tables.js';
import { type CopiedBlock, type Piece, piecesOf, type Row } from '../format/contents.js';
import { type Copy, damage, isDamage } from '../format/copy.js';
import { FileTable } from '../format/file-table.js';
import { MAX_NAMED_KEYS, nameRows, ownersOf } from '../format/key-names.js';
import { beforePoint, type Point } from '../format/names.js';
import { ahead, PointRows } from '../format/point-rows.js';
import { chainOf, type History, readHistories, unlessDamaged } from '../format/points.js';

const MAX_PROBLEMS = 20;
const PACKS_AT_ONCE = 3;
const LACKING = 'the store could not read some blocks for this point';

/** A point whose own files are damaged. */
export interface DamagedPoint {
  /** The history that has the point. */
  readonly history: string;
  /** The time of the point, in milliseconds since the epoch. */
  readonly atMs: number;
  /** What is wrong, for people. At most 20 problems are listed. */
  readonly problems: readonly string[];
  /** The first objects whose bytes cannot be had from this point, each as `BUCKET/KEY`. */
  readonly keys: readonly string[];
  /** How many later points build on this one. Each lacks the same, unless it has replaced that. */
  readonly laterPoints: number;
  /** The time of the last of those points. Absent if there are none. */
  readonly lastAtMs?: number | undefined;
}

export interface CopyReport {
  /** How many points were checked. */
  readonly points: number;
  /** How many rows those points have. */
  readonly rows: number;
  /** How many packs those rows name. */
  readonly packs: number;
  /** The bytes of packs that were read and found authentic. It is 0 without `--bytes`. */
  readonly readBytes: number;
  /** How many points are damaged, or build on a damaged point. */
  readonly damagedPoints: number;
  /** Whether the latest point, and all on which it builds, are whole. False if there is none. */
  readonly isLatestWhole: boolean;
  /** The newest point that is whole, with all on which it builds. Absent if there is none. */
  readonly newestWhole?: { readonly history: string; readonly atMs: number } | undefined;
}

export interface VerifyOptions {
  readonly readsBytes: boolean;
  onDamage(point: DamagedPoint): void;
  onProgress(done: number, total: number): void;
}

type OwnDamage = Omit<DamagedPoint, 'laterPoints' | 'lastAtMs'>;

/** Each point sends again what the one before has lacked. Any other damage passes on. */
const passesOn = (damaged: OwnDamage | undefined): boolean =>
  damaged?.problems.some((problem) => problem !== LACKING) === true;

/** By the number of a point: how many later points build on it, and the time of the last. */
function heirsOf(points: readonly Point[]) {
  const heirs = new Map<number, Pick<DamagedPoint, 'laterPoints' | 'lastAtMs'>>();
  for (const { number, parent, atMs } of points.toReversed()) {
    const [own, others] = [heirs.get(number), heirs.get(parent)];
    heirs.set(parent, {
      laterPoints: 1 + (own?.laterPoints ?? 0) + (others?.laterPoints ?? 0),
      lastAtMs: Math.max(own?.lastAtMs ?? atMs, others?.lastAtMs ?? 0),
    });
  }
  return heirs;
}

class Verification {
  rows = 0;
  readBytes = 0;
  readonly packs = new FileTable();
  readonly #copy: Copy;
  readonly #readsBytes: boolean;
  readonly #sizes: FileTable;
  /** Each of their pieces is read by itself. */
  readonly #doubtful = new FileTable();
  readonly #missing = new FileTable();

  constructor(copy: Copy, readsBytes: boolean, sizes: FileTable) {
    this.#copy = copy;
    this.#readsBytes = readsBytes;
    this.#sizes = sizes;
  }

  async check({ points }: History, point: Point, numbers: ReadonlySet<number>) {
    const problems = new Set<string>();
    const note = (error: unknown): undefined => {
      if (!isDamage(error)) throw error;
      if (problems.size < MAX_PROBLEMS) problems.add(problemOf(error));
      return undefined;
    };
    if (point.parent !== 0 && !numbers.has(point.parent)) {
      note(damage(beforePoint(point.history, point.parent), 'missing'));
    }
    const header = await this.#copy.readPoint(point).catch(note);
    await this.#readPacks([...new FileTable().addAll(header?.packs ?? []).ids()]);
    const read = (id: string) => this.#copy.readJson<Row[]>(`rows/${id}`).catch(note);
    const rowKeys: string[] = [];
    for await (const rows of ahead(header?.files.map(([id]) => id) ?? [], 4, read)) {
      this.rows += rows?.length ?? 0;
      for (const [key, row] of rows ?? []) {
        for (const [, place] of blocksIn<CopiedBlock>(key, row)) {
          if (typeof place === 'string' || (await this.#isWhole(piecesOf(place), note))) continue;
          if (rowKeys.length < MAX_NAMED_KEYS && rowKeys.at(-1) !== key) rowKeys.push(key);
        }
      }
    }
    if (header?.lacking) problems.add(LACKING);
    if (problems.size === 0) return undefined;
    const keys = [...(header?.lacking?.keys ?? []), ...(await this.#name(points, point, rowKeys))];
    return { history: point.history, atMs: point.atMs, problems: [...problems], keys };
  }

  #readPacks(ids: readonly string[]): Promise<void> {
    const unseen = ids.filter((id) => !this.packs.has(id));
    return inParallel(unseen, PACKS_AT_ONCE, async (pack) => {
      this.packs.add(pack);
      if (!this.#readsBytes && this.#sizes.has(pack)) return;
      try {
        const { length } = await this.#copy.readPack({ pack, start: 0 });
        if (this.#readsBytes) this.readBytes += length;
        // It is newer than the listing.
        if (!this.#sizes.has(pack)) this.#sizes.add(pack, storedSizeOf(length));
      } catch (error) {
        if (!isDamage(error)) throw error;
        (error.details['isMissing'] ? this.#missing : this.#doubtful).add(pack);
      }
    });
  }

  async #isWhole(pieces: readonly Piece[], note: (error: unknown) => undefined): Promise<boolean> {
    for (const piece of pieces) {
      const { pack, end } = piece;
      if (this.#missing.has(pack)) return note(damage(`packs/${pack}`, 'missing')) ?? false;
      if (!this.#doubtful.has(pack) && this.#sizes.get(pack) >= storedSizeOf(end)) continue;
      if ((await this.#copy.readPack(piece).catch(note)) === undefined) return false;
    }
    return true;
  }

  async #name(points: readonly Point[], point: Point, keys: readonly string[]): Promise<string[]> {
    if (keys.length === 0) return [];
    try {
      const rows = await PointRows.open(this.#copy, chainOf(points, point));
      const owners = await ownersOf(keys, (prefixes) => rows.scan(prefixes));
      return await nameRows(owners, () => rows.scan([BUCKETS.prefix]));
    } catch (error) {
      // The point that has the damaged rows is reported itself.
      return unlessDamaged(error) ?? (await nameRows(keys, async function* () {}));
    }
  }
}

export async function verifyCopy(copy: Copy, options: VerifyOptions): Promise<CopyReport> {
  const histories = await readHistories(copy);
  const verification = new Verification(copy, options.readsBytes, await copy.sizes('packs/'));
  const total = histories.reduce((sum, { points }) => sum + points.length, 0);
  let [done, damagedPoints, isLatestWhole] = [0, 0, false];
  let newestWhole: CopyReport['newestWhole'];
  for (const history of histories) {
    const numbers = new Set(history.points.map(({ number }) => number));
    const found = new Map<Point, OwnDamage>();
    for (const point of history.points) {
      const damaged = await verification.check(history, point, numbers);
      if (damaged !== undefined) found.set(point, damaged);
      options.onProgress(++done, total);
    }
    // A point that has expired meanwhile is not damaged.
    const left = new Set(found.size === 0 ? [] : (await copy.points(history.name)).map(fileOf));
    const broken = new Set<number>();
    const heirs = heirsOf(found.size === 0 ? [] : history.points);
    for (const point of history.points) {
      if (found.size > 0 && !left.has(point.file)) continue;
      const damaged = found.get(point);
      const later = passesOn(damaged) ? heirs.get(point.number) : undefined;
      if (damaged !== undefined) options.onDamage({ ...damaged, laterPoints: 0, ...later });
      if (passesOn(damaged) || broken.has(point.parent)) broken.add(point.number);
      isLatestWhole = damaged === undefined && !broken.has(point.number);
      if (isLatestWhole) newestWhole = { history: point.history, atMs: point.atMs };
      else damagedPoints++;
    }
  }
  let packs = 0;
  for (const _ of verification.packs.ids()) packs++;
  const { rows, readBytes } = verification;
  return { points: total, rows, packs, readBytes, damagedPoints, isLatestWhole, newestWhole };
}

const fileOf = ({ file }: Point): string => file;
