/**
 * Compares the target with the files that the kept points need, extends their locks, and deletes
 * the files that no kept point needs (spec: O-204).
 */
import { loopSize } from '../../common/loop-size.js';
import { inParallel } from '../../common/tasks.js';
import { pacer } from '../../common/time.js';
import { SITE_ROLE, type SiteRow } from '../../om/state/site-tables.js';
import { FROZEN } from '../../om/state/tables.js';
import { type Copy, isDamage } from '../format/copy.js';
import { FileTable } from '../format/file-table.js';
import { FORMAT_FILES, idIn, type Point, parsePoint, seriesTimeOf } from '../format/names.js';
import { ahead } from '../format/point-rows.js';
import {
  chainOf,
  type History,
  keptPoints,
  readHistories,
  unlessDamaged,
} from '../format/points.js';
import type { Session } from '../session.js';
import { UNFINISHED } from '../targets/folder-target.js';
import { lockUntil, type Outlet } from './outlet.js';

const CALLS_AT_ONCE = 8;
/** Before each batch, the leader checks again that it may delete. */
const DELETION_BATCH = loopSize(256, 3);
const SAMPLED_SHARE = 1 / 100;
/** A longer read-back would seldom end without a failure, and would hold up the rounds. */
const MAX_SAMPLE_BYTES = 10 * 2 ** 30;
const MAX_SAMPLE_SECONDS = 1800;
const MAX_CORRUPT_PACKS = 10_000;
const FOLDERS = ['packs/', 'rows/'] as const;

/** The share of a folder's files that one audit reads back. */
export function sampledShareOf(folderBytes: number, bytesPerSecond: number): number {
  const mostBytes = Math.min(MAX_SAMPLE_BYTES, bytesPerSecond * MAX_SAMPLE_SECONDS || Infinity);
  return Math.min(SAMPLED_SHARE, mostBytes / folderBytes);
}

/** The packs and the files of rows that some points name. */
class Needs {
  readonly 'packs/' = new FileTable();
  readonly 'rows/' = new FileTable();

  *names(): Generator<string> {
    for (const folder of FOLDERS) for (const id of this[folder].ids()) yield folder + id;
  }

  has(name: string): boolean {
    const id = idIn(name);
    return id !== undefined && this[name.startsWith('packs/') ? 'packs/' : 'rows/'].has(id);
  }
}

async function inBatches(
  names: Iterable<string> | AsyncIterable<string>,
  work: (batch: readonly string[]) => Promise<boolean>,
): Promise<boolean> {
  let batch: string[] = [];
  for await (const name of names) {
    if (batch.push(name) < DELETION_BATCH) continue;
    if (!(await work(batch))) return false;
    batch = [];
  }
  return batch.length === 0 || (await work(batch));
}

export class Audit {
  readonly #outlet: Outlet;
  readonly #session: Session;
  readonly #copy: Copy;
  readonly #signal: AbortSignal;
  /** As it was before anything was listed. Every file that it names was durable by then. */
  readonly #site: SiteRow;
  readonly #nowMs: number;
  readonly #kept = new Needs();
  /** What the last point of this store needs. */
  readonly #current = new Needs();
  readonly #corruptPacks: string[] = [];
  #damagedFiles = 0;
  #isCurrentDamaged = false;
  /** It is unknown what some kept point needs. */
  #isIncomplete = false;

  constructor(outlet: Outlet, copy: Copy, signal: AbortSignal) {
    this.#outlet = outlet;
    this.#session = outlet.session;
    this.#copy = copy.until(signal);
    this.#signal = signal;
    this.#site = outlet.session.site;
    this.#nowMs = outlet.session.host.now();
  }

  /** With `isSampled`, it also reads a random sample of the files back. */
  async run(isSampled: boolean): Promise<void> {
    const [session, site] = [this.#session, this.#site];
    this.#outlet.checkClock();
    await this.#copy.repairFormat(this.#outlet.options);
    const histories = await this.#readHistories();
    const expired = await this.#readNeeds(histories);
    const files = await this.#compare(isSampled);
    const verification = { timeMs: session.host.now(), files, damagedFiles: this.#damagedFiles };
    const known = (site.corruptPacks ?? []).filter((pack) => this.#kept['packs/'].has(pack));
    const corruptPacks = [...new Set([...this.#corruptPacks, ...known])].slice(
      0,
      MAX_CORRUPT_PACKS,
    );
    const sampled = isSampled && { sampledMs: this.#nowMs };
    await session.log('patchSite', {
      set: { verification, corruptPacks, ...sampled },
      // The next point is then a base, which sends again what is missing.
      unset: this.#isCurrentDamaged ? ['last', 'completeMs'] : [],
    });
    const { base } = site;
    if (this.#isCurrentDamaged || base === undefined || site.auditedBase === base.file) return;
    await this.#extendLocks();
    // A base has the present place of every block, so no later point needs an older file than it.
    const beforeMs = Math.min(base.startedMs, this.#nowMs) - site.settings.keepMs;
    if (!this.#isIncomplete) await this.#expire(histories, expired, beforeMs);
    await session.log('patchSite', { set: { auditedBase: base.file } });
  }

  /** A listing may be late, so it is not trusted to show this store's own last points. */
  async #readHistories(): Promise<History[]> {
    const { history: name = '', last, base } = this.#site;
    const histories = await readHistories(this.#copy);
    const listed = histories.find((one) => one.name === name)?.points ?? [];
    const own = [base, last].flatMap((one) => (one && parsePoint(one.file)) ?? []);
    const points = [...new Map([...listed, ...own].map((one) => [one.number, one])).values()];
    points.sort((a, b) => a.number - b.number);
    return [...histories.filter((one) => one.name !== name), { name, points }];
  }

  /** Returns the points that have expired. */
  async #readNeeds(histories: readonly History[]): Promise<Point[]> {
    const { history, last, settings } = this.#site;
    const expired: Point[] = [];
    for (const one of histories) {
      const own =
        one.name === history ? one.points.find(({ file }) => file === last?.file) : undefined;
      const current = new Set(own && this.#chainOf(one.points, own));
      const kept = new Set([...keptPoints(one, settings.keepMs, this.#nowMs), ...current]);
      const numbers = new Set([0, ...[...kept].map(({ number }) => number)]);
      for (const { parent } of kept) if (!numbers.has(parent)) this.#noteUnknown(false);
      await this.#addNeeds([...kept], current);
      for (const point of one.points) if (!kept.has(point)) expired.push(point);
    }
    return expired;
  }

  #chainOf(points: readonly Point[], point: Point): Point[] {
    try {
      return chainOf(points, point);
    } catch (error) {
      unlessDamaged(error);
      this.#isCurrentDamaged = true;
      return [point];
    }
  }

  #noteUnknown(isCurrent: boolean): void {
    this.#damagedFiles++;
    this.#isIncomplete = true;
    this.#isCurrentDamaged ||= isCurrent;
  }

  async #addNeeds(points: readonly Point[], current: ReadonlySet<Point>): Promise<void> {
    const read = async (point: Point) =>
      [point, await this.#copy.readPoint(point).catch(unlessDamaged)] as const;
    for await (const [point, header] of ahead(points, CALLS_AT_ONCE, read)) {
      if (header === undefined) this.#noteUnknown(current.has(point));
      for (const needs of current.has(point) ? [this.#kept, this.#current] : [this.#kept]) {
        needs['packs/'].addAll(header?.packs ?? []);
        for (const [id] of header?.files ?? []) needs['rows/'].add(id);
      }
      await this.#session.step(this.#signal);
    }
  }

  /** Reads each needed file that is not listed, and the sample. Returns how many are needed. */
  async #compare(isSampled: boolean): Promise<number> {
    const { runtime } = this.#session.deps;
    const corrupt = new Set(this.#site.corruptPacks);
    const pause = pacer(runtime);
    let files = 0;
    for (const folder of FOLDERS) {
      const sizes = await this.#copy.sizes(folder);
      const share = sampledShareOf(sizes.sum, this.#site.settings.bytesPerSecond);
      const unlisted: string[] = [];
      const drawn: string[] = [];
      for (const id of this.#kept[folder].ids()) {
        const isDrawn = isSampled && runtime.random.nextUint32() < share * 2 ** 32;
        if (corrupt.has(id)) this.#noteDamage(folder + id);
        else if (!sizes.has(id)) unlisted.push(id);
        else if (isDrawn) drawn.push(id);
        if (++files % 4096 === 0) await pause();
      }
      await inParallel(unlisted, 2, (id) => this.#readBack(folder, id));
      // The repair of a missing file must not wait for the sample, which may fail.
      if (!this.#isCurrentDamaged) await inParallel(drawn, 2, (id) => this.#readBack(folder, id));
    }
    return files;
  }

  #noteDamage(name: string): void {
    this.#damagedFiles++;
    this.#isCurrentDamaged ||= this.#current.has(name);
  }

  async #readBack(folder: (typeof FOLDERS)[number], id: string): Promise<void> {
    await this.#session.step(this.#signal);
    try {
      if (folder === 'rows/') await this.#copy.readJson(folder + id);
      else await this.#outlet.limit((await this.#copy.readPack({ pack: id, start: 0 })).length);
    } catch (error) {
      if (!isDamage(error)) throw error;
      this.#noteDamage(folder + id);
      if (folder === 'packs/' && !error.details['isMissing']) this.#corruptPacks.push(id);
    }
  }

  async #extendLocks(): Promise<void> {
    const { settings, lockedUntilMs = 0, history, base, last } = this.#site;
    const untilMs = lockUntil(settings, base?.startedMs ?? 0);
    if (untilMs === undefined || lockedUntilMs >= untilMs - settings.keepMs / 2) return;
    this.#outlet.checkClock();
    const points = await this.#copy.points(history ?? '', parsePoint(base?.file ?? '')?.number);
    const own = [...FORMAT_FILES, `histories/${history}`, base?.file, last?.file];
    const names = new Set([...own, ...points.map(({ file }) => file)].filter((one) => !!one));
    // A base may have taken longer than its files were locked.
    const wantedMs = Math.max(untilMs, lockUntil(settings, this.#nowMs) ?? 0);
    const extend = async (batch: readonly string[]): Promise<boolean> => {
      await inParallel(batch, CALLS_AT_ONCE, (name) =>
        this.#copy.target.extendLock(name, wantedMs),
      );
      return true;
    };
    await inBatches(names as Set<string>, extend);
    await inBatches(this.#current.names(), extend);
    await this.#session.log('patchSite', { set: { lockedUntilMs: untilMs } });
  }

  async #mayDelete(histories: readonly History[]): Promise<boolean> {
    await this.#session.step(this.#signal);
    // A store that was promoted meanwhile may build on any point.
    const present = await this.#copy.histories();
    const isKnown = (name: string) => histories.some((one) => one.name === name);
    if (!present.every((name) => isKnown(name) && name <= (this.#site.history ?? ''))) return false;
    const { host } = this.#session;
    const isFree = host.read(
      (rows) => !rows.get(FROZEN, '') && rows.get(SITE_ROLE, '') === 'primary',
    );
    return isFree && !host.isTimeInDoubt();
  }

  /** Points go first, and the newest of them first, so that each point that is left is whole. */
  async #expire(histories: readonly History[], expired: readonly Point[], beforeMs: number) {
    const { target } = this.#copy;
    const staying: Point[] = [];
    const parents = new Set<string>();
    const arePointsGone = await inBatches(
      expired.map(({ file }) => file).reverse(),
      async (batch) => {
        if (!(await this.#mayDelete(histories))) return false;
        for (const point of batch.flatMap((file) => parsePoint(file) ?? [])) {
          const isParent = parents.has(`${point.history}/${point.number}`);
          if (!isParent && (await target.delete(point.file))) continue;
          staying.push(point);
          parents.add(`${point.history}/${point.parent}`);
        }
        return true;
      },
    );
    await this.#addNeeds(staying, new Set());
    if (!arePointsGone || this.#isIncomplete) return;
    await inBatches(this.#unneeded(beforeMs), async (batch) => {
      if (!(await this.#mayDelete(histories))) return false;
      await inParallel(batch, CALLS_AT_ONCE, (name) => target.delete(name));
      return true;
    });
  }

  async *#unneeded(beforeMs: number): AsyncGenerator<string> {
    const { target } = this.#copy;
    for (const folder of FOLDERS) {
      for await (const { name } of target.list(folder)) {
        const id = idIn(name.endsWith(UNFINISHED) ? name.slice(0, -UNFINISHED.length) : name);
        if (id !== undefined && seriesTimeOf(id) < beforeMs && !this.#kept.has(name)) yield name;
      }
    }
    for await (const { name } of target.list('probes/')) {
      if (seriesTimeOf(name.slice('probes/'.length)) < beforeMs) yield name;
    }
  }
}
