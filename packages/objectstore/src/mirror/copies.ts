/**
 * The places that have a current copy of the node's metadata, and the rule by which an operation
 * runs on them (spec: O-81, O-82).
 *
 * A change is made on all copies side by side. If it fails on some and succeeds on others, the
 * former are dropped, and the caller gets its result only when the roster without them is durable.
 * If it fails on all, the caller gets the error, as it would from a single disk. So every copy that
 * a roster names has all that was acknowledged under it. Without a quorum for that roster, no
 * change is acknowledged any more.
 */

import type { Logger } from 'kontiki';
import { randomUuid } from '../common/ids.js';
import { logEvent } from '../common/log-events.js';
import { within } from '../common/time.js';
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
import { historyOf, type Roster, type Stamp } from './roster.js';

export interface CopiesDependencies {
  readonly runtime: StoreRuntime;
  readonly logger: Logger;
  /** The places that the node was started with. */
  readonly named: readonly Place[];
  /** The last copy, or the quorum, is lost. */
  onFailure(error: Error): void;
}

/**
 * `claim` makes an `unused` place a `witness`, which stores the roster. With a copy it is a
 * `member`. One that has failed is `leaving`, and may vote, until a roster without it is stored.
 */
export type PlaceState = 'unused' | 'witness' | 'member' | 'leaving';

/** What has files or databases open in each copy. */
export interface Holder {
  /** Opens in a new copy what is open in the others. Nothing changes meanwhile. */
  attach(place: Place): Promise<void>;
  detach(place: Place): void;
}

/** How long a new roster waits for the places without a copy, which only help a later start. */
const WITNESS_WAIT_MS = 1000;

const among = (places: readonly Place[]) => (id: string) => places.some((one) => one.id === id);

export class Copies {
  /** The places that store the roster, and have no current copy. */
  readonly witnesses = new Set<Place>();
  readonly holders = new Set<Holder>();
  /** Every change passes this gate, except the batches of databases. */
  readonly files = new ChangeGate();
  /** Databases are not copied or compared as files, so they flush while `files` is paused. */
  readonly batches = new ChangeGate();
  readonly #deps: CopiesDependencies;
  #members: readonly Place[] = [];
  /** That of any member. Undefined for a node that has never had a second copy. */
  #stamp: Omit<Stamp, 'placeId'> | undefined;
  #wanted: number;
  /** The rosters whose quorums the next one needs. */
  #binding: readonly Roster[];
  /** The last roster that this process has stored. No client is served before the first. */
  #stored: Roster | undefined;
  /** The copies that were dropped, and that a binding roster may still name. */
  readonly #leaving = new Set<Place>();
  /** It has no quorum, and so stores no roster before `overrule`. */
  #isSuspended = false;
  /** Settles when the stored roster has the present members. */
  #storing: Promise<void> | undefined;
  #isStored = true;
  #failure: Error | undefined;

  constructor(deps: CopiesDependencies, members: readonly Place[], stamp: Stamp | undefined) {
    this.#deps = deps;
    this.#setMembers(members);
    this.#stamp = stamp;
    this.#wanted = stamp?.roster.wanted ?? 1;
    this.#binding = stamp === undefined ? [] : [stamp.roster, ...(stamp.announced ?? [])];
  }

  /** Never empty. `--dir` comes first, since it is meant to be the fastest. */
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

  get stamp(): Omit<Stamp, 'placeId'> | undefined {
    return this.#stamp;
  }

  get wanted(): number {
    return this.#wanted;
  }

  /** The paths of the places that the roster names, and that are not in use. */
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

  /** Whether the drives that answer could not go on without this one (spec: O-80b). */
  needs(place: Place): boolean {
    if (this.#isSuspended || !this.voters.includes(place)) return false;
    return !this.canDoWithout((one) => one === place || one.drive.pace !== 'prompt');
  }

  /** Whether the other places are a quorum, with a copy among them. */
  canDoWithout(isOut: (place: Place) => boolean): boolean {
    const others = this.voters.filter((one) => !isOut(one));
    const hasCopy = others.some((one) => this.#members.includes(one));
    return hasCopy && isQuorum(this.#binding, among(others));
  }

  /** For a command that looks at drives which could not start the node. */
  suspend(): void {
    this.#isSuspended = true;
  }

  /** An operator has declared all other drives lost. */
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
      await this.#storing;
      if (this.#stored !== undefined) assertHeld(this.#stored, done);
      return result;
    });
  }

  change(operation: (place: Place) => Promise<unknown> | undefined): Promise<void> {
    return this.gated(() => this.onEach(operation));
  }

  /** Runs an operation on every member, and drops those that disagree. See `gated`. */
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

  /** Reads from the first copy that can. Those that have failed before it are dropped. */
  async read<Result>(
    operation: (place: Place) => Promise<Result>,
    places = this.readable,
  ): Promise<Result> {
    const { answer, failures } = await firstAnswer(this.#deps.runtime, places, operation);
    if (answer === undefined) throw mostTelling(failures.values());
    for (const [other, cause] of failures) this.drop(other, cause);
    return answer.result;
  }

  /** Takes a copy out of use. False for the last one, which stays. */
  drop(place: Place, cause: unknown): boolean {
    if (!this.#members.includes(place)) return true;
    if (this.#members.length === 1) return false;
    place.problem = cause;
    const text = `the copy of the metadata in ${place.path} is not used: ${problemOf(cause)}`;
    this.#deps.logger.log('error', text, logEvent({ code: 'metadata-copy-dropped' }));
    this.#remove(place);
    return true;
  }

  /** Records that a place without a copy has failed. */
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

  /** In a pause of both gates: makes a witness a member, whose copy is whole and durable. */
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

  /** Makes places that have this blank stamp the copies of a node that has stored nothing yet. */
  beginEmpty(
    stamp: Omit<Stamp, 'placeId'>,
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
    const { nodeId, ...before } = this.#stamp as Omit<Stamp, 'placeId'>;
    const members = this.#members;
    const roster = this.#nextRoster();
    const history = historyOf(before.history, [roster.generation]);
    const announced = [...this.#binding.slice(1), roster];
    this.#stamp = { nodeId, roster: before.roster, history, announced };
    // A copy that has lost its stamp may have lost more, and must not be the reason to drop
    // another.
    await this.onEach((place) => place.check().then(() => this.#tell(place)));
    const quorum = this.#members === members ? await this.#gatherQuorum(roster) : [];
    if (this.#members !== members) return;
    assertAnnounced(roster, this.#binding, quorum);
    this.#stamp = { nodeId, roster, history };
    this.#binding = [roster];
    await this.onEach((place) => this.#tell(place));
    this.#stored = roster;
    const told = [...this.witnesses].map((place) =>
      this.#tell(place).catch((error) => this.dismiss(place, error)),
    );
    await within(this.#deps.runtime, WITNESS_WAIT_MS, Promise.all(told));
  }

  #tell(place: Place): Promise<void> {
    return place.write({ ...(this.#stamp as Stamp), placeId: place.id as string });
  }

  /**
   * The members have the announcement. If they are too few the witnesses get it, and at last the
   * copies that were dropped, whose drives may be sound. Their stamps still claim those copies.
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
      // A place that has failed is named below, or dismissed at its next stamp.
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
