/** Watches the copies of the metadata while a node runs, and keeps as many as it should have. */

import type { Logger, Runtime } from 'kontiki';
import { codeOf } from '../common/files.js';
import { logEvent } from '../common/log-events.js';
import type { Task } from '../common/scheduler.js';
import { allFinished, Tasks } from '../common/tasks.js';
import { sleep } from '../common/time.js';
import { messageOf } from '../model/errors.js';
import type { Mirror } from './mirror.js';
import { databasesOf } from './mirrored-rows.js';
import { type CopyContext, claim, makeCopy } from './new-copy.js';
import { discardOutdated } from './outdated-copy.js';
import type { Place } from './place.js';
import { type Candidate, choosePlaces } from './placement.js';
import { survivesParity } from './quorum.js';
import { dropDiffering, dropOutvoted } from './reconcile.js';
import { Retries } from './retries.js';
import { type Shortfall, shortfallOf } from './shortfall.js';
import { placeOfDisk } from './survey.js';
import { digestsOf, verifyTables } from './verification.js';

/** What the node wants of its mirror. */
export interface Wish {
  readonly copies: number;
  /** The disks that take new data, or would if they had space. */
  readonly disks: readonly { readonly path: string; readonly freeBytes: number }[];
}

export interface UpkeepDependencies extends Pick<CopyContext, 'admissionTo'> {
  readonly mirror: Mirror;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly task: Task;
  readonly checkMs: number;
  readonly scrubIntervalMs: number;
  /** Undefined until the datanode runs. */
  wish(): Wish | undefined;
  /**
   * Keeps older releases out, which would change one copy and not the others. Returns the node's
   * id.
   */
  beforeSecondCopy(): Promise<string>;
}

/** The names of the files in all copies are compared at every so many checks. */
const CHECKS_PER_COMPARISON = 30;
/** In between, the datanode's check of its disk stands for that of a place without a copy. */
const ROUNDS_PER_WITNESS_CHECK = 10;
const CHECKS_PER_SPREAD = 360;
/** The verification of the tables leaves the drives to a start for so long. */
const CHECKS_BEFORE_TABLES = 3;

type Choice = Candidate & { readonly place: Place };

export class Upkeep {
  /** The place that is being filled. */
  target: Place | undefined;
  /** The databases whose copies differed at the last scrub, with no majority. */
  disputed: readonly string[] = [];
  readonly #deps: UpkeepDependencies;
  readonly #context: CopyContext;
  readonly #closer = new AbortController();
  readonly #tasks: Tasks;
  readonly #retries: Retries;
  #adjusting: Promise<void> | undefined;
  #attempted: Place | undefined;
  #checks = 0;

  constructor(deps: UpkeepDependencies) {
    const { mirror, runtime, logger, checkMs, scrubIntervalMs } = deps;
    const { signal } = this.#closer;
    this.#deps = deps;
    this.#context = { ...deps, copies: mirror.copies, signal };
    this.#retries = new Retries(runtime.clock, checkMs / 2);
    const tasks = new Tasks(runtime, logger, signal);
    tasks.every(checkMs / 2, 'check the metadata', () => this.#check().then(() => this.#release()));
    tasks.every(checkMs / 2, 'copy the metadata', () => this.adjust());
    tasks.every(checkMs, 'record the progress', () => mirror.copies.recordProgress());
    tasks.every(checkMs, 'keep the ballast', () => this.adjustBallast());
    tasks.every(CHECKS_PER_COMPARISON * checkMs, 'compare the metadata', () =>
      this.#compare(false),
    );
    tasks.every(CHECKS_PER_SPREAD * checkMs, 'spread the reads', () => this.#spreadReads());
    // It goes by the calendar, or a node that is restarted every few days would never get to it.
    const leftMs = scrubIntervalMs - (Math.floor(runtime.clock.wallTimeMs()) % scrubIntervalMs);
    const firstMs = Math.max(leftMs, Math.min(scrubIntervalMs, CHECKS_PER_COMPARISON * checkMs));
    tasks.every(scrubIntervalMs, 'verify the metadata', () => this.scrub(), firstMs);
    this.#tasks = tasks;
  }

  /** A place on a working disk that has no vote, while the quorum is short of one. */
  get missingVoter(): Place | undefined {
    const { places, copies } = this.#deps.mirror;
    const { roster } = copies.stamp ?? {};
    if (roster === undefined || survivesParity(roster)) return undefined;
    const offered = this.#deps.wish()?.disks.map(({ path }) => places.ofDisk(path));
    return offered?.find(
      (place) => !this.#isInDirectory(place) && !roster.places.some(({ id }) => id === place.id),
    );
  }

  get shortfall(): Shortfall | undefined {
    const { stamp, members } = this.#context.copies;
    const wish = this.#deps.wish();
    if (wish === undefined || members.length >= wish.copies) return undefined;
    const places = this.#choices(wish).map((one) => ({
      ...one,
      problem: this.#retries.problemOf(one.place),
    }));
    return shortfallOf(places, wish.copies, stamp?.roster);
  }

  /** Makes and removes the copies that are due. */
  adjust(): Promise<void> {
    if (this.#adjusting === undefined) {
      this.#adjusting = this.#adjust().finally(() => {
        this.#adjusting = undefined;
      });
      this.#tasks.add('copy the metadata', Promise.allSettled([this.#adjusting]));
    }
    return this.#adjusting;
  }

  adjustSoon(): void {
    if (this.#adjusting === undefined) this.#tasks.add('copy the metadata', this.adjust());
  }

  /** Reads every copy. The rows that no request reads could become corrupt unseen. */
  async scrub(): Promise<void> {
    const { copies } = this.#context;
    await this.#compare(true);
    const disputed: string[] = [];
    await this.#deps.task.each(databasesOf(copies), async (rows) => {
      const digests = await digestsOf(rows, this.#pause);
      if (new Set(digests.values()).size < 2) return;
      const text = `the copies of the database ${rows.name.slice(1)} have different rows`;
      this.#deps.logger.log('error', text, logEvent({ code: 'metadata-copies-differ' }));
      if (!dropOutvoted(copies, rows.name, digests)) disputed.push(rows.name);
    });
    this.disputed = disputed;
    await this.#verifyTables();
  }

  async adjustBallast(): Promise<void> {
    const { copies, signal } = this.#context;
    const prompt = copies.voters.filter(({ drive }) => drive.pace === 'prompt');
    await allFinished(prompt.map((place) => place.ballast.adjust(place, signal)));
  }

  /** Call it once all databases are open. They have not read their tables for that. */
  verifySoon(): void {
    const delayMs = CHECKS_BEFORE_TABLES * this.#deps.checkMs;
    this.#tasks.after(delayMs, 'verify the metadata', () => this.#verifyTables());
  }

  requestScrub(): void {
    this.#tasks.add('verify the metadata', this.scrub());
  }

  async close(): Promise<void> {
    this.#closer.abort();
    await this.#tasks.settled();
  }

  /**
   * Open logs and databases take writes even when their folder is gone, and no start finds those.
   */
  async #check(): Promise<void> {
    const { copies } = this.#context;
    const check = (place: Place): Promise<void> =>
      place.check().catch((error) => {
        if (codeOf(error) === 'EMFILE' || codeOf(error) === 'ENFILE') return;
        copies.dismiss(place, error);
        if (!copies.drop(place, error)) copies.fail(place, error);
      });
    const isThorough = this.#checks++ % ROUNDS_PER_WITNESS_CHECK === 0;
    const { disks = [] } = (isThorough ? undefined : this.#deps.wish()) ?? {};
    const watched = disks.map(({ path }) => this.#deps.mirror.places.ofDisk(path));
    const witnesses = [...copies.witnesses].filter((place) => !watched.includes(place));
    await Promise.all([...copies.members, ...witnesses].map(check));
  }

  /** Lets go of the drives that have failed, so that they can be unmounted (spec: O-88b). */
  async #release(): Promise<void> {
    const { places, copies } = this.#deps.mirror;
    // A new node locks its places before they are in a roster.
    if (copies.stamp === undefined) return;
    const isFree = (place: Place): boolean =>
      copies.stateOf(place) === 'unused' && place !== this.#attempted && place.drive.isIdle;
    await Promise.all(places.all.filter(isFree).map((place) => place.unlock()));
  }

  readonly #pause = async (delayMs: number): Promise<void> => {
    await sleep(this.#deps.runtime, delayMs, this.#closer.signal);
    await this.#deps.task.step('routine', this.#closer.signal);
  };

  #verifyTables(): Promise<void> {
    const databases = databasesOf(this.#context.copies);
    return this.#deps.task.each(databases, (rows) => verifyTables(rows, this.#pause));
  }

  async #spreadReads(): Promise<void> {
    for (const rows of databasesOf(this.#context.copies)) await rows.spreadReads();
  }

  async #compare(hasDigests: boolean): Promise<void> {
    const { copies, hasRecord } = this.#deps.mirror;
    if (copies.members.length < 2) return;
    await copies.files.paused(() => dropDiffering(copies, hasRecord, hasDigests));
  }

  async #adjust(): Promise<void> {
    const { copies } = this.#context;
    const wish = this.#deps.wish();
    if (wish === undefined || (wish.copies === 1 && copies.stamp === undefined)) return;
    const candidates = await this.#candidates(wish);
    const chosen = choosePlaces(candidates, wish.copies).map(({ place }) => place);
    if (copies.stamp === undefined) {
      if (chosen.length < 2) return;
      await copies.begin(await this.#deps.beforeSecondCopy());
    }
    if (wish.copies !== copies.wanted) await copies.store(wish.copies);
    for (const place of chosen.filter((one) => !copies.members.includes(one))) {
      this.target = place;
      await this.#attempt(place, () => this.#fill(place));
      this.target = undefined;
    }
    // A copy that is not chosen stays in use unless all that are chosen are there. One of those may
    // fail while an earlier copy is being retired.
    const isComplete = (): boolean => chosen.every((place) => copies.members.includes(place));
    for (const place of copies.members.filter((one) => !chosen.includes(one))) {
      if (!isComplete()) break;
      await copies.retire(place);
      await this.#attempt(place, () => claim(this.#context, place));
    }
    if (isComplete()) await this.#enlist(candidates.map(({ place }) => place));
    await this.#discardReplaced();
  }

  /** Removes each outdated copy that has a successor, in its own folder or in another (O-85b). */
  async #discardReplaced(): Promise<void> {
    const { copies, signal } = this.#context;
    for (const place of copies.voters) {
      const { members, wanted, stamp } = copies;
      const isReplaced = members.includes(place) || members.length >= wanted;
      if (place.outdatedCopy === undefined || !isReplaced || signal.aborted) continue;
      // The roster that names the successor must be durable, which a change waits for.
      await copies.change(() => undefined);
      // After a failure, the next startup tries again.
      place.outdatedCopy = undefined;
      await discardOutdated(place, stamp?.history ?? []);
    }
  }

  /** The places that have a copy, and those that are offered for one. */
  #choices({ disks }: Wish): Choice[] {
    const { places, copies } = this.#deps.mirror;
    const { directory } = places;
    const offered = new Map(disks.map(({ path, freeBytes }) => [places.ofDisk(path), freeBytes]));
    if (directory !== undefined) offered.set(directory, 0);
    return [...new Set([...copies.members, ...offered.keys()])].flatMap((place) => {
      const isMember = copies.members.includes(place);
      const { device, isDirectory } = place;
      if (this.#isInDirectory(place) && !isMember) return [];
      const freeBytes = offered.get(place) ?? 0;
      return { place, device, isDirectory, isMember, isLeaving: !offered.has(place), freeBytes };
    });
  }

  /** Those that have a copy or could take one now. Looking at a place also finds its device. */
  async #candidates(wish: Wish): Promise<Choice[]> {
    const looks = this.#choices(wish).map(async ({ place, isMember }) =>
      isMember || (await this.#isUsable(place)) ? place : undefined,
    );
    const usable = await Promise.all(looks);
    return this.#choices(wish).filter(({ place }) => usable.includes(place));
  }

  /** Whatever happens to the directory happens to the default disk in it too. */
  #isInDirectory({ path, device }: Place): boolean {
    const { directory } = this.#deps.mirror.places;
    return path === placeOfDisk(`${directory?.path}/blocks`) && device === directory?.device;
  }

  async #isUsable(place: Place): Promise<boolean> {
    const { witnesses } = this.#context.copies;
    const { drive } = place;
    try {
      if (!(await this.#retries.isDue(place))) return false;
      // Until a dropped copy's last operations have ended, they could change the new one.
      if (drive.pace === 'hung' || (!drive.isAtRest && !witnesses.has(place))) return false;
      if (drive.pace === 'slow' && this.shortfall === undefined) return false;
      if (!witnesses.has(place)) await place.read();
      return true;
    } catch (error) {
      place.problem = error;
      return false;
    }
  }

  async #fill(place: Place): Promise<void> {
    await makeCopy(this.#context, place);
    if (!this.#context.copies.members.includes(place)) return;
    const text = `${place.path} has a copy of the metadata`;
    this.#deps.logger.log('info', text, logEvent({ code: 'metadata-copied' }));
  }

  /** Has every other place store the roster, so that a start can tell an outdated copy. */
  async #enlist(places: readonly Place[]): Promise<void> {
    const { copies } = this.#context;
    for (const place of places) {
      if (copies.members.includes(place)) continue;
      if (copies.witnesses.has(place) && place.isClean && place.problem === undefined) continue;
      await this.#attempt(place, () => claim(this.#context, place));
    }
    const listed = copies.stamp?.roster.places.map(({ id }) => id) ?? [];
    if ([...copies.witnesses].some(({ id }) => !listed.includes(id as string)))
      await copies.store();
  }

  async #attempt(place: Place, task: () => Promise<void>): Promise<void> {
    const { signal, logger } = this.#context;
    signal.throwIfAborted();
    this.#attempted = place;
    try {
      await task();
      this.#retries.noteSuccess(place);
    } catch (error) {
      signal.throwIfAborted();
      place.problem = error;
      logger.log('warn', `${place.path} cannot be used for the metadata: ${messageOf(error)}`);
    }
    this.#attempted = undefined;
  }
}
