/**
 * The metadata folders that have a current copy, and the rule by which an operation runs on them
 * (spec: O-81, O-82).
 *
 * A change is made in all copies at the same time, and has one of three outcomes:
 *
 * - It succeeds in all copies. The caller gets its result.
 * - It fails in some copies. These are dropped, and the caller gets its result only when a roster
 *   without them is durable. If no quorum can store that roster, the node stops.
 * - It fails in all copies. None is dropped, and the caller gets the error, as from a single drive.
 *
 * So every copy that a roster names has all changes that were acknowledged under that roster.
 */

import type { Logger } from 'kontiki';
import { randomUuid } from '../common/ids.js';
import { logEvent } from '../common/log-events.js';
import { within } from '../common/time.js';
import { HostEnded } from '../db/host/host-link.js';
import { isOutOfSpace } from '../drive/errors.js';
import { messageOf, problemOf, withNextStep } from '../model/errors.js';
import { assertRule } from '../model/rules.js';
import type { StoreRuntime } from '../rpc/transport.js';
import { firstAnswer, isTaken, mostTelling } from './answers.js';
import { ChangeGate } from './change-gate.js';
import { assertAnnounced, assertHeld } from './invariants.js';
import { entryOf, nextGeneration, nextRoster } from './next-roster.js';
import type { Place } from './place.js';
import { isQuorum, pathsBeyond, quorumFor } from './quorum.js';
import { type Absence, historyOf, type Roster, type SharedStamp, type Stamp } from './roster.js';

export interface CopiesDependencies {
  readonly runtime: StoreRuntime;
  readonly logger: Logger;
  /** The metadata folders of `--dir` and of the disks that the node was started with. */
  readonly named: readonly Place[];
  /** Called when the last copy, or the quorum, is lost. */
  onFailure(error: Error): void;
}

/**
 * `claim` makes an `unused` folder a `witness`: a vote-only folder, which stores the roster. With a
 * copy it becomes a `member`. A member that has failed is `leaving` until a roster without it is
 * stored, and may still vote for that roster.
 */
export type PlaceState = 'unused' | 'witness' | 'member' | 'leaving';

/** An open handle: a file, a lock or a database that is open in each copy. */
export interface Holder {
  /** Opens in a new copy what is open in the others. Nothing changes meanwhile. */
  attach(place: Place): Promise<void>;
  /** Closes the handle in a copy that is dropped. */
  detach(place: Place): void;
  /** Opens the handle again in a copy whose host has ended. */
  reopen?(place: Place): void;
}

/** How long a new roster waits for the vote-only folders, which only help a later startup. */
const WITNESS_WAIT_MS = 1000;

const among = (places: readonly Place[]) => (id: string) => places.some((one) => one.id === id);

export class Copies {
  /** The vote-only folders: they store the roster, and have no current copy. */
  readonly witnesses = new Set<Place>();
  readonly holders = new Set<Holder>();
  /** Every change passes this gate, except the batches of databases. */
  readonly files = new ChangeGate();
  /** Databases are not copied or compared as files, so they flush while `files` is paused. */
  readonly batches = new ChangeGate();
  readonly #deps: CopiesDependencies;
  #members: readonly Place[] = [];
  /** The members' mirror record. Undefined for a node that has never had a second copy. */
  #stamp: SharedStamp | undefined;
  #wanted: number;
  /** The rosters whose quorums the next one needs. */
  #binding: readonly Roster[];
  /** The last roster that this process has stored. No client is served before the first. */
  #stored: Roster | undefined;
  /** The copies that were dropped, and that a binding roster may still name. */
  readonly #leaving = new Set<Place>();
  /** Set while the drives are no quorum. No roster is stored before `overrule`. */
  #isSuspended = false;
  /** Settles when the stored roster has the present members. */
  #storing: Promise<void> | undefined;
  #isStored = true;
  #failure: Error | undefined;
  /** The fields of the mirror record that `recordProgress` raises. */
  readonly #counters: { progress: number; commonProgress?: number };
  #hasChanged = false;

  constructor(deps: CopiesDependencies, members: readonly Place[], stamp: SharedStamp | undefined) {
    this.#deps = deps;
    this.#setMembers(members);
    this.#stamp = stamp;
    this.#counters = { progress: stamp?.progress ?? 0 };
    this.#wanted = stamp?.roster.wanted ?? 1;
    this.#binding = stamp === undefined ? [] : [stamp.roster, ...(stamp.announced ?? [])];
  }

  /** The folders with a current copy, at least one. `--dir` is first, as it should be fastest. */
  get members(): readonly Place[] {
    return this.#members;
  }

  /** The members in the order in which they are read. */
  get readable(): readonly Place[] {
    const members = this.#members;
    if (members[0]?.drive.pace === 'prompt') return members;
    const isSlow = ({ drive }: Place): number => Number(drive.pace !== 'prompt');
    return members.toSorted((a, b) => isSlow(a) - isSlow(b));
  }

  get stamp(): SharedStamp | undefined {
    return this.#stamp;
  }

  get wanted(): number {
    return this.#wanted;
  }

  /** The paths of the folders that a binding roster names, and that are not in use. */
  get missingPaths(): string[] {
    return pathsBeyond(this.#binding, among(this.voters));
  }

  get hasQuorum(): boolean {
    return isQuorum(this.#binding, among(this.voters));
  }

  get voters(): Place[] {
    return [...this.#members, ...this.witnesses];
  }

  stateOf(place: Place): PlaceState {
    if (this.#members.includes(place)) return 'member';
    if (this.witnesses.has(place)) return 'witness';
    return this.#leaving.has(place) ? 'leaving' : 'unused';
  }

  /** Whether the drives that answer could not continue without this folder (spec: O-80b). */
  needs(place: Place): boolean {
    if (this.#isSuspended || !this.voters.includes(place)) return false;
    return !this.canDoWithout((one) => one === place || one.drive.pace !== 'prompt');
  }

  /** Whether the other folders are a quorum, with a copy among them. */
  canDoWithout(isOut: (place: Place) => boolean): boolean {
    const others = this.voters.filter((one) => !isOut(one));
    const hasCopy = others.some((one) => this.#members.includes(one));
    return hasCopy && isQuorum(this.#binding, among(others));
  }

  /** Stores no roster from now on, for a command that examines drives which are no quorum. */
  suspend(): void {
    this.#isSuspended = true;
  }

  /** Stores a roster without a quorum, because an operator has declared the other drives lost. */
  overrule(): Promise<void> {
    if (this.#isSuspended) this.#binding = [];
    this.#isSuspended = false;
    return this.store();
  }

  /** Runs a change, which no pause of its gate may interrupt. */
  gated<Result>(change: () => Promise<Result>, gate = this.files): Promise<Result> {
    return gate.pass(async () => {
      if (this.#failure !== undefined) throw this.#failure;
      const result = await change();
      const done = this.#members;
      this.#hasChanged = true;
      await this.#storing;
      if (this.#stored !== undefined) assertHeld(this.#stored, done);
      return result;
    });
  }

  change(operation: (place: Place) => Promise<unknown> | undefined): Promise<void> {
    return this.gated(() => this.onEach(operation));
  }

  /** Runs an operation on every member, and drops those that disagree. Call it within `gated`. */
  async onEach(operation: (place: Place) => Promise<unknown> | undefined): Promise<void> {
    const places = this.#members;
    if (places.length === 1) return void (await operation(places[0] as Place));
    const results = await Promise.allSettled(places.map(async (place) => operation(place)));
    const errors = new Map<Place, unknown>();
    for (const [n, result] of results.entries()) {
      const place = places[n] as Place;
      if (result.status === 'rejected' && this.#members.includes(place)) {
        errors.set(place, result.reason);
      }
    }
    if (errors.size === 0) return;
    const error = mostTelling(errors.values());
    if (errors.size < this.#members.length && !isTaken(error)) {
      for (const [place, cause] of errors) this.drop(place, cause);
      return;
    }
    for (const place of this.#members) {
      if (!errors.has(place)) this.drop(place, new Error('it has lost a file'));
    }
    throw error;
  }

  /** Reads from the first copy that can, and drops the copies whose files have failed before. */
  async read<Result>(
    operation: (place: Place) => Promise<Result>,
    places = this.readable,
  ): Promise<Result> {
    const { answer, failures } = await firstAnswer(this.#deps.runtime, places, operation);
    if (answer === undefined) throw mostTelling(failures.values());
    for (const [other, cause] of failures) {
      if (!(cause instanceof HostEnded)) this.drop(other, cause);
    }
    return answer.result;
  }

  /** Takes a copy out of use, and keeps its files. False for the last copy, which stays in use. */
  drop(place: Place, cause: unknown): boolean {
    if (!this.#members.includes(place)) return true;
    if (this.#members.length === 1) return false;
    place.problem = cause;
    const text = `the copy of the metadata in ${place.path} is not used: ${problemOf(cause)}`;
    this.#deps.logger.log('error', text, logEvent({ code: 'metadata-copy-dropped' }));
    this.#remove(place);
    return true;
  }

  /** Records that a vote-only folder has failed. */
  dismiss(witness: Place, cause: unknown): void {
    if (!this.witnesses.delete(witness)) return;
    witness.problem = cause;
    void this.store();
  }

  /** Gives up a copy that is not needed. */
  retire(place: Place): Promise<void> | undefined {
    if (this.#members.length > 1) this.#remove(place);
    return this.#storing;
  }

  /** Makes a vote-only folder a member. Both gates are paused, and its copy is verified. */
  async admit(place: Place): Promise<void> {
    this.witnesses.delete(place);
    place.problem = undefined;
    this.#setMembers(place.isDirectory ? [place, ...this.#members] : [...this.#members, place]);
    await this.store();
  }

  /** Gives the only copy its first roster, whose generation is later than `after`. */
  async begin(nodeId: string, after = 0): Promise<void> {
    const placeId = randomUuid(this.#deps.runtime);
    const [place] = this.#members as [Place];
    const generation = nextGeneration(this.#deps.runtime, after);
    const places = [entryOf(place, placeId)];
    const roster = { generation, members: [placeId], wanted: this.#wanted, places };
    const stamp = { nodeId, placeId, roster, history: [generation] };
    await place.write(stamp);
    this.#stamp = stamp;
    this.#binding = [roster];
  }

  /** Makes folders that have this blank record the copies of a node that has stored nothing yet. */
  beginEmpty(
    stamp: SharedStamp,
    members: readonly Place[],
    wanted: number,
    founders: Roster,
  ): Promise<void> {
    assertRule(this.#stamp === undefined && this.holders.size === 0, 'O-87a', 'it has begun');
    this.#stamp = stamp;
    this.#binding = [founders];
    this.#setMembers(members);
    return this.store(wanted);
  }

  /** Stores a new roster, unless the node has none. */
  store(wanted = this.#wanted): Promise<void> {
    this.#wanted = wanted;
    if (this.#stamp === undefined || this.#isSuspended) return Promise.resolve();
    this.#isStored = false;
    if (this.#storing !== undefined) return this.#storing;
    this.#storing = this.#storeLatest();
    // Each change that waits for it gets the error, and so does `onFailure`.
    this.#storing.catch(() => undefined);
    return this.#storing;
  }

  /** Has the next roster record which copies were away at this startup. See `absences.ts`. */
  noteAbsences(absences: Absence[]): void {
    if (this.#stamp !== undefined) this.#stamp = { ...this.#stamp, absences };
  }

  /**
   * Raises the progress counter if the metadata has changed, so that a startup can tell an image
   * from before the change (spec: O-83b). No change waits for this. One call at a time.
   */
  async recordProgress(isStopping = false): Promise<void> {
    const members = this.#members;
    const isSteady = (): boolean => this.#storing === undefined && this.#members === members;
    if (!this.#hasChanged || this.#stored === undefined || this.#failure !== undefined) return;
    if (!isSteady() || this.voters.length < 2) return;
    this.#hasChanged = false;
    const progress = ++this.#counters.progress;
    if (!(await this.#tellProgress(members)) || !isSteady()) {
      this.#hasChanged = true;
      return;
    }
    this.#counters.commonProgress = progress;
    // A startup lacks at most M drives, so M + 1 vote-only folders are enough. They take turns.
    const witnesses = [...this.witnesses]
      .filter(({ drive }) => drive.pace === 'prompt')
      .sort((a, b) => (a.stamp?.commonProgress ?? 0) - (b.stamp?.commonProgress ?? 0));
    const told = isStopping ? [...members, ...witnesses] : witnesses.slice(0, this.#wanted);
    await within(this.#deps.runtime, WITNESS_WAIT_MS, this.#tellProgress(told));
  }

  /** Ends all changes, because the last copy is lost. */
  fail(place: Place, cause: unknown): Error {
    if (isOutOfSpace(cause)) {
      const what = `no space or inode is left for the metadata in ${place.path}`;
      return this.#end(withNextStep('Unavailable', what, 'Free some on each drive', { cause }));
    }
    const what = `${place.path} has failed, or was removed or replaced while the node ran`;
    const next =
      'Repair its drive or put the original back, and start the node. ' +
      'If its drive was mounted after this node started, only start the node again';
    const details = { lacksDrives: this.#wanted > 1 };
    const problem = `${what} (${messageOf(cause)})`;
    return this.#end(withNextStep('Unavailable', problem, next, { cause, details }));
  }

  async settled(): Promise<void> {
    await Promise.allSettled([this.#storing]);
  }

  #end(failure: Error): Error {
    if (this.#failure !== undefined) return this.#failure;
    this.#failure = failure;
    this.#deps.onFailure(failure);
    return failure;
  }

  #setMembers(members: readonly Place[]): void {
    this.#members = members;
    this.#deps.runtime.observeCopies?.(members.map(({ path }) => path));
  }

  #remove(place: Place): void {
    this.#setMembers(this.#members.filter((other) => other !== place));
    this.#leaving.add(place);
    for (const holder of this.holders) holder.detach(place);
    void this.store();
  }

  async #storeLatest(): Promise<void> {
    // `store` must have set `#storing` before a failure below leads to another call of it.
    await undefined;
    try {
      while (!this.#isStored) {
        this.#isStored = true;
        await this.#storeOnce();
      }
      this.#leaving.clear();
      this.#storing = undefined;
    } catch (error) {
      throw this.fail(this.#members[0] as Place, error);
    }
  }

  async #storeOnce(): Promise<void> {
    const { nodeId, absences = [], ...before } = this.#stamp as SharedStamp;
    const members = this.#members;
    const roster = this.#nextRoster();
    const history = historyOf(before.history, [roster.generation]);
    const announced = [...this.#binding.slice(1), roster];
    this.#stamp = { nodeId, roster: before.roster, history, announced, absences };
    // A copy that has lost its record may have lost more, and must not be the reason to drop
    // another.
    await this.onEach((place) => place.check().then(() => this.#tell(place)));
    const quorum = this.#members === members ? await this.#gatherQuorum(roster) : [];
    if (this.#members !== members) return;
    assertAnnounced(roster, this.#binding, quorum);
    this.#stamp = { nodeId, roster, history, absences };
    this.#binding = [roster];
    await this.onEach((place) => this.#tell(place));
    this.#stored = roster;
    const told = [...this.witnesses].map((place) =>
      this.#tell(place).catch((error) => this.dismiss(place, error)),
    );
    await within(this.#deps.runtime, WITNESS_WAIT_MS, Promise.all(told));
  }

  #tell(place: Place): Promise<void> {
    const placeId = place.id as string;
    return place.write({ ...(this.#stamp as SharedStamp), ...this.#counters, placeId });
  }

  /** Whether all have stored the counters. A full drive may fail at this, and keep its copy. */
  async #tellProgress(places: readonly Place[]): Promise<boolean> {
    const tell = async (place: Place): Promise<boolean> => {
      await place.check();
      // A new roster may have been begun meanwhile, whose steps must keep their order.
      if (this.#storing !== undefined || !this.voters.includes(place)) return false;
      await this.#tell(place);
      return true;
    };
    const results = places.map((place) =>
      tell(place).catch((error) => {
        const text = `${place.path} has not recorded the node's progress: ${messageOf(error)}`;
        this.#deps.logger.log('debug', text);
        return false;
      }),
    );
    return !(await Promise.all(results)).includes(false);
  }

  /**
   * Announces a roster to further folders until a quorum has it. The members have it already. The
   * vote-only folders come next, and last the dropped copies, whose drives may be sound. The record
   * of a dropped copy still claims that copy afterwards.
   */
  async #gatherQuorum(roster: Roster): Promise<Place[]> {
    const told = [...this.#members];
    const isEnough = (): boolean => isQuorum(this.#binding, among(told));
    const ask = (places: Set<Place>, tell: (place: Place) => Promise<void>): Promise<unknown> => {
      const votes = [...places].map(async (place) => {
        await place.check();
        await tell(place);
        told.push(place);
      });
      const decided = (vote: Promise<void>) => vote.then(() => isEnough() || Promise.reject());
      // A folder that has failed is named below, or dismissed when it gets its next record.
      return Promise.allSettled([Promise.any(votes.map(decided))]);
    };
    if (!isEnough()) await ask(this.witnesses, (place) => this.#tell(place));
    if (!isEnough()) {
      const announced = [...this.#binding, roster];
      await ask(this.#leaving, (place) => place.write({ ...(place.stamp as Stamp), announced }));
    }
    if (isEnough()) return told;
    const paths = pathsBeyond(this.#binding, among(told)).join(', ');
    const what = `too few drives are left to record that these have failed: ${paths}`;
    const next = 'Mount or repair them. Nothing is lost, and a start waits for them';
    throw this.#end(withNextStep('Unavailable', what, next, { details: { lacksDrives: true } }));
  }

  #nextRoster(): Roster {
    const { runtime, named } = this.#deps;
    const roster = nextRoster(runtime, this.#stamp as Stamp, this, [...named, ...this.#leaving]);
    const isWhole = named.every((place) => this.voters.includes(place));
    return { ...roster, quorum: quorumFor(roster, isWhole ? undefined : this.#binding[0]) };
  }
}
