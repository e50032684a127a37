/**
 * Makes the files of the current copies equal before a node uses them (spec: O-86).
 *
 * After a crash the copies differ by the writes that were in flight, and each is a state that a
 * single disk could have. But one may also be corrupt, or lack a file. So each Raft group, and each
 * other file, is taken from the copy in which it is intact and has come furthest. The databases are
 * left to `MirroredRows`, which compares them as it opens them.
 *
 * A damaged log may be longer than the intact one that replaces it, so it is kept (spec: O-86e). If
 * only the other files of its group are damaged, a longer log is used (spec: O-86f).
 */
import type { Logger } from 'kontiki';
import { basename, dirname, isWithin } from 'kontiki/internal';
import { isProcessError } from '../drive/errors.js';
import type { Copies } from './copies.js';
import {
  isIntact,
  isSegment,
  knowsLastTerm,
  lastEntryOf,
  type Rank,
  rankOfGroup,
  UNREADABLE_RANK,
  withLogOf,
} from './group-rank.js';
import type { Place } from './place.js';
import { InterruptedChange } from './shortfall.js';
import {
  DATABASE,
  finishUpdate,
  type Renames,
  stageUpdate,
  type Tree,
  treeOf,
  UNREADABLE,
} from './trees.js';

/** Whether the `node.json` of a place can be read. */
export type HasRecord = (place: Place) => Promise<boolean>;

/** A unit is the folder of a Raft group, or any other name. */
const unitOf = (name: string): string => /^\/[^/]+\/raft\/[^/]+/.exec(name)?.[0] ?? name;

const MASTER_KEY = '/master.key';

/** A role keeps so many folders `raft.corrupt-N` in each copy. */
const MAX_KEPT = 3;

function compare(a: Rank, b: Rank): number {
  for (const [n, value] of a.entries()) if (value !== b[n]) return value - (b[n] ?? -1);
  return a.length - b.length;
}

/** Like `Copies.onEach`, but an error of this process drops no copy, and is thrown. */
async function readEach(copies: Copies, read: (place: Place) => Promise<unknown>): Promise<void> {
  const errors: unknown[] = [];
  await copies.onEach((place) =>
    read(place).catch((error) => {
      if (!isProcessError(error)) throw error;
      errors.push(error);
    }),
  );
  if (errors.length > 0) throw errors[0];
}

/** Names for the damaged groups of a copy, such as `/om/raft.corrupt-1/GROUP`. */
async function namesToKeep({ fs, path }: Place, units: readonly string[]): Promise<Renames> {
  const freeFolderFor = async (unit: string): Promise<string> => {
    for (let number = 1; number <= MAX_KEPT; number++) {
      const folder = `${dirname(unit)}.corrupt-${number}`;
      if (!(await fs.exists(path + folder))) return folder;
    }
    const kept = `${path}${dirname(unit)}.corrupt-*`;
    throw new Error(`its ${unit.slice(1)} is damaged, and it already keeps ${MAX_KEPT} of ${kept}`);
  };
  const renames: [string, string][] = [];
  for (const unit of units) renames.push([unit, `${await freeFolderFor(unit)}/${basename(unit)}`]);
  return renames;
}

/** The units in which the copies differ. */
function differences(trees: readonly Tree[]): Set<string> {
  const names = new Set(trees.flatMap((tree) => [...tree.keys()]));
  const differs = (name: string) => trees.some((tree) => tree.get(name) !== trees[0]?.get(name));
  return new Set([...names].filter(differs).map(unitOf));
}

interface Ranked {
  readonly place: Place;
  readonly rank: Rank;
}

class Comparison {
  readonly trees = new Map<Place, Tree>();
  /** By copy: its damaged groups that lose, and may have more entries than the winner. */
  readonly damaged = new Map<Place, string[]>();
  /** By group: the damaged copy whose log segments replace those of the best one. */
  readonly #longerLogs = new Map<string, Place>();
  readonly #copies: Copies;
  readonly #hasRecord: HasRecord;
  readonly #isStartup: boolean;

  constructor(copies: Copies, hasRecord: HasRecord, isStartup = false) {
    this.#copies = copies;
    this.#hasRecord = hasRecord;
    this.#isStartup = isStartup;
  }

  /** Returns the best copy of each unit that differs. */
  async run(hasDigests: boolean): Promise<Map<string, Place>> {
    const copies = this.#copies;
    await readEach(copies, async (place) => {
      this.trees.set(place, await treeOf(place, { hasDigests }));
    });
    this.#dropWithOtherDatabases();
    const best = new Map<string, Place>();
    const { members } = copies;
    for (const unit of differences(members.map((place) => this.treeOf(place)))) {
      const ranks = new Map<Place, Rank>();
      await readEach(copies, async (place) => ranks.set(place, await this.#rankOf(place, unit)));
      // The copy that was dropped may be the best one of an earlier unit.
      if (copies.members.length < members.length) return await this.#runAgain(hasDigests);
      const ranked = members.map((place) => ({ place, rank: ranks.get(place) as Rank }));
      const [first] = ranked.sort((a, b) => compare(b.rank, a.rank));
      const leading = ranked.filter(({ rank }) => compare(rank, first?.rank ?? []) === 0);
      const versions = new Set(leading.map(({ place }) => this.treeOf(place).get(unit)));
      // A key has no checksum, and nothing could bring the right one back.
      if (unit === MASTER_KEY && versions.size > 1) continue;
      if (first !== undefined && this.#isBrokenLog(first.place, unit, first.rank)) {
        const cause = new Error(`its ${unit.slice(1)} is damaged, as in every copy`);
        for (const place of members) if (place !== first.place) copies.drop(place, cause);
        return new Map();
      }
      best.set(unit, first?.place as Place);
      if (first !== undefined) await this.#examineDamaged(unit, first, ranked.slice(1));
    }
    return best;
  }

  /**
   * A log whose last sector reads as zeros passes for intact, so the winner may lack entries that
   * a damaged group still has.
   */
  async #examineDamaged(unit: string, winner: Ranked, losers: readonly Ranked[]): Promise<void> {
    let highest = winner.rank;
    for (const { place, rank } of losers) {
      if (isIntact(rank) || !this.#hasLog(place, unit)) continue;
      this.damaged.set(place, [...(this.damaged.get(place) ?? []), unit]);
      const tree = [...this.treeOf(place)];
      const isLost = tree.some(
        ([name, kind]) => kind === UNREADABLE && isWithin(name, unit) && isSegment(name),
      );
      if (!this.#isStartup || isLost || !isIntact(highest)) continue;
      const joined = await rankOfGroup(withLogOf(place, winner.place), unit);
      if (!isIntact(joined) || !knowsLastTerm(joined)) continue;
      if (compare(lastEntryOf(joined), lastEntryOf(highest)) <= 0) continue;
      highest = joined;
      this.#longerLogs.set(unit, place);
    }
  }

  /** The copy that has the right version of a name in a unit that differs. */
  sourceOf(name: string, best: ReadonlyMap<string, Place>): Place | undefined {
    const unit = unitOf(name);
    return (isSegment(name) ? this.#longerLogs.get(unit) : undefined) ?? best.get(unit);
  }

  #runAgain(hasDigests: boolean): Promise<Map<string, Place>> {
    this.damaged.clear();
    this.#longerLogs.clear();
    return this.run(hasDigests);
  }

  /** It must overwrite no other copy, which may have the entries that `restore` needs. */
  #isBrokenLog(place: Place, unit: string, rank: Rank): boolean {
    return !isIntact(rank) && /^\/(om|scm)\/raft\//.test(unit) && this.#hasLog(place, unit);
  }

  #hasLog(place: Place, unit: string): boolean {
    return [...this.treeOf(place).keys()].some((name) => name.startsWith(`${unit}/current/log_`));
  }

  treeOf(place: Place): Tree {
    return this.trees.get(place) as Tree;
  }

  /** What each copy should have, if `place` has the units that do not differ. */
  merged(place: Place, best: ReadonlyMap<string, Place>): Tree {
    const entries = [...this.treeOf(place)].filter(([name]) => !best.has(unitOf(name)));
    for (const [source, tree] of this.trees) {
      entries.push(...[...tree].filter(([name]) => this.sourceOf(name, best) === source));
    }
    return new Map(entries.sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  async #rankOf(place: Place, unit: string): Promise<Rank> {
    const tree = this.treeOf(place);
    if (!tree.has(unit)) return [-1];
    const isLost = ([name, kind]: [string, string]) => kind === UNREADABLE && isWithin(name, unit);
    if ([...tree].some(isLost)) return UNREADABLE_RANK;
    if (unit === '/node.json') return [Number(await this.#hasRecord(place))];
    if (unit === MASTER_KEY) {
      const all = this.#copies.members.map((one) => this.treeOf(one).get(unit));
      return [all.filter((digest) => digest === tree.get(unit)).length];
    }
    if (!unit.includes('/raft/')) return [0];
    const files = [...tree.keys()].filter((name) => isWithin(name, unit)).length;
    const rank = await rankOfGroup(place, unit);
    // The number of files must not take the place of `canStart`.
    return [...(rank.length > 1 ? rank : [...rank, 0]), files];
  }

  /**
   * A database was deleted, or a crash came while it was created or renamed. No file of another
   * copy could stand in for it. A startup cannot tell those two causes apart (spec: O-87e).
   */
  #dropWithOtherDatabases(): void {
    const databasesOf = (place: Place): string[] =>
      [...this.treeOf(place)].flatMap(([name, kind]) => (kind === DATABASE ? name : []));
    const inUse = (place: Place): number =>
      databasesOf(place).filter((name) => !name.includes('.')).length;
    const [best, ...others] = this.#copies.members.toSorted((a, b) => inUse(b) - inUse(a));
    for (const place of others) {
      if (`${databasesOf(place)}` === `${databasesOf(best as Place)}`) continue;
      const why = `it has other databases than ${best?.path}`;
      this.#copies.drop(place, this.#isStartup ? new InterruptedChange(why) : new Error(why));
    }
  }
}

export async function reconcile(
  copies: Copies,
  hasRecord: HasRecord,
  logger: Logger,
): Promise<void> {
  await copies.onEach(finishUpdate);
  while (copies.members.length > 1) {
    const comparison = new Comparison(copies, hasRecord, true);
    const best = await comparison.run(true);
    if (best.size === 0) return;
    const { members } = copies;
    const sourceOf = (name: string): Place => comparison.sourceOf(name, best) as Place;
    await copies.onEach(async (place) => {
      const kept = await namesToKeep(place, comparison.damaged.get(place) ?? []);
      const trees = [comparison.treeOf(place), comparison.merged(place, best)] as const;
      await stageUpdate(place, trees, sourceOf, kept);
      for (const [from, to] of kept) {
        const what = `${place.path}${from} is damaged, and is replaced from ${sourceOf(from).path}`;
        const next = 'Check that drive. If no recent write is missing, delete that folder';
        logger.log('warn', `${what}. It is kept as ${place.path}${to}. ${next}`);
      }
    });
    await copies.onEach(finishUpdate);
    if (copies.members === members) return;
  }
}

/**
 * While the node runs, in a pause: drops the copies that have lost a file or have a corrupt one.
 */
export async function dropDiffering(
  copies: Copies,
  hasRecord: HasRecord,
  hasDigests: boolean,
): Promise<void> {
  const comparison = new Comparison(copies, hasRecord);
  const [first] = await comparison.run(hasDigests);
  if (first === undefined) return;
  const [unit, best] = first;
  for (const place of copies.members) {
    const trees = [comparison.treeOf(place), comparison.treeOf(best)];
    if (!differences(trees).has(unit)) continue;
    copies.drop(place, new Error(`its ${unit.slice(1)} is missing, corrupt or outdated`));
  }
}

/**
 * Drops the copies whose database has other rows than most. False if they differ without a
 * majority: a dropped copy is overwritten, and any of these may be the right one (spec: O-86c).
 */
export function dropOutvoted(copies: Copies, name: string, digests: Map<Place, string>): boolean {
  const all = [...digests.values()];
  const most = all.find((one) => 2 * all.filter((other) => other === one).length > all.length);
  if (most === undefined) return false;
  for (const [place, digest] of digests) {
    if (digest === most) continue;
    copies.drop(place, new Error(`its database ${name.slice(1)} has other rows than most copies`));
  }
  return true;
}
