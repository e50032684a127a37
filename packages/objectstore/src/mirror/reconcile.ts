/**
 * Makes the files of the current copies equal before a node uses them (spec: O-86).
 *
 * After a crash the copies differ by the writes that were in flight, and each is a state that a
 * single disk could have. But one may also be corrupt, or lack a file. So each Raft group, and each
 * other file, is taken from the copy in which it is intact and has come furthest. The databases are
 * left to `MirroredRows`, which compares them as it opens them.
 */
import { readStoredLog } from 'kontiki';
import { inspectStorage, isWithin } from 'kontiki/internal';
import type { Copies } from './copies.js';
import type { Place } from './place.js';
import { DATABASE, finishUpdate, stageUpdate, type Tree, treeOf, UNREADABLE } from './trees.js';

/** Whether the `node.json` of a place can be read. */
export type HasRecord = (place: Place) => Promise<boolean>;

/** A unit is the folder of a Raft group, or any other name. */
const unitOf = (name: string): string => /^\/[^/]+\/raft\/[^/]+/.exec(name)?.[0] ?? name;

const MASTER_KEY = '/master.key';

/** The higher rank wins, number by number. */
type Rank = readonly number[];

function compare(a: Rank, b: Rank): number {
  for (const [n, value] of a.entries()) if (value !== b[n]) return value - (b[n] ?? -1);
  return a.length - b.length;
}

async function rankOfGroup({ fs, path }: Place, unit: string): Promise<Rank> {
  const [inspected, end] = await Promise.allSettled([
    inspectStorage(path + unit, { fs }),
    // Only this notices that the last segment is gone.
    readStoredLog(path + unit, { from: Number.MAX_SAFE_INTEGER - 1, fileSystem: fs }),
  ]);
  if (inspected.status === 'rejected' || end.status === 'rejected') return [0];
  const { canStart, problems, segments, metadata } = inspected.value;
  const { term = 0, index = -1 } = end.value.last ?? {};
  const entries = segments.reduce((sum, segment) => sum + segment.entries, 0);
  return [1, Number(canStart), -problems.length, term, index, metadata?.term ?? 0, entries];
}

/** The units in which the copies differ. */
function differences(trees: readonly Tree[]): Set<string> {
  const names = new Set(trees.flatMap((tree) => [...tree.keys()]));
  const differs = (name: string) => trees.some((tree) => tree.get(name) !== trees[0]?.get(name));
  return new Set([...names].filter(differs).map(unitOf));
}

class Comparison {
  readonly trees = new Map<Place, Tree>();
  readonly #copies: Copies;
  readonly #hasRecord: HasRecord;

  constructor(copies: Copies, hasRecord: HasRecord) {
    this.#copies = copies;
    this.#hasRecord = hasRecord;
  }

  /** Returns the best copy of each unit that differs. */
  async run(hasDigests: boolean): Promise<Map<string, Place>> {
    const copies = this.#copies;
    await copies.onEach(async (place) => {
      this.trees.set(place, await treeOf(place, { hasDigests }));
    });
    this.#dropWithOtherDatabases();
    const best = new Map<string, Place>();
    const { members } = copies;
    for (const unit of differences(members.map((place) => this.treeOf(place)))) {
      const ranked = await Promise.all(
        members.map(async (place) => ({ place, rank: await this.#rankOf(place, unit) })),
      );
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
    }
    return best;
  }

  /** It must overwrite no other copy, which may have the entries that `restore` needs. */
  #isBrokenLog(place: Place, unit: string, [, canStart]: Rank): boolean {
    if (canStart === 1 || !/^\/(om|scm)\/raft\//.test(unit)) return false;
    return [...this.treeOf(place).keys()].some((name) => name.startsWith(`${unit}/current/log_`));
  }

  treeOf(place: Place): Tree {
    return this.trees.get(place) as Tree;
  }

  /** What each copy should have, if `place` has the units that do not differ. */
  merged(place: Place, best: ReadonlyMap<string, Place>): Tree {
    const entries = [...this.treeOf(place)].filter(([name]) => !best.has(unitOf(name)));
    for (const [unit, source] of best) {
      entries.push(...[...this.treeOf(source)].filter(([name]) => unitOf(name) === unit));
    }
    return new Map(entries.sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  async #rankOf(place: Place, unit: string): Promise<Rank> {
    const tree = this.treeOf(place);
    if (!tree.has(unit)) return [-1];
    const isLost = ([name, kind]: [string, string]) => kind === UNREADABLE && isWithin(name, unit);
    if ([...tree].some(isLost)) return [-0.5];
    if (unit === '/node.json') return [Number(await this.#hasRecord(place))];
    if (unit === MASTER_KEY) {
      const all = this.#copies.members.map((one) => this.treeOf(one).get(unit));
      return [all.filter((digest) => digest === tree.get(unit)).length];
    }
    if (!unit.includes('/raft/')) return [0];
    const files = [...tree.keys()].filter((name) => isWithin(name, unit)).length;
    return [...(await rankOfGroup(place, unit)), files];
  }

  /**
   * A database was deleted, or was being renamed. No file of another copy could stand in for it.
   */
  #dropWithOtherDatabases(): void {
    const databasesOf = (place: Place): string[] =>
      [...this.treeOf(place)].flatMap(([name, kind]) => (kind === DATABASE ? name : []));
    const inUse = (place: Place): number =>
      databasesOf(place).filter((name) => !name.includes('.')).length;
    const [best, ...others] = this.#copies.members.toSorted((a, b) => inUse(b) - inUse(a));
    for (const place of others) {
      if (`${databasesOf(place)}` === `${databasesOf(best as Place)}`) continue;
      this.#copies.drop(place, new Error(`it has other databases than ${best?.path}`));
    }
  }
}

export async function reconcile(copies: Copies, hasRecord: HasRecord): Promise<void> {
  await copies.onEach(finishUpdate);
  while (copies.members.length > 1) {
    const comparison = new Comparison(copies, hasRecord);
    const best = await comparison.run(true);
    if (best.size === 0) return;
    const { members } = copies;
    const sourceOf = (name: string): Place => best.get(unitOf(name)) as Place;
    await copies.onEach((place) =>
      stageUpdate(place, [comparison.treeOf(place), comparison.merged(place, best)], sourceOf),
    );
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
