/**
 * Compares this member's state with that of the others, in the background.
 *
 * Digests are comparable only for one log position, and nothing is logged to agree on one. Instead
 * each member takes a digest before the first command that is stamped in a new interval, which is
 * the same entry everywhere. When no commands arrive, a member takes one at its own position, and
 * the others follow when it asks for theirs, provided that their state is still that one.
 *
 * A large database leaves intervals out. Its stride is a power of two, so that members with
 * different strides still meet at the longer one (spec: O-146).
 *
 * A member gives up its database only if more than half of all voters have one other digest.
 */
import { setMaxListeners } from 'node:events';
import type { Logger, Runtime, Timer } from 'kontiki';
import type { Task } from '../common/scheduler.js';
import { backoffMs, sleep } from '../common/time.js';
import type { NodeRef } from '../model/blocks.js';
import { isStoreError, messageOf } from '../model/errors.js';
import type { Database } from './database.js';
import { APPLIED } from './positions.js';
import { digestOf } from './state-digest.js';

/** `none`: the member has no digest for that position, and will not get one. */
export type DigestReply =
  | { readonly state: 'none' | 'pending' }
  | { readonly state: 'done'; readonly digest: string };

export interface DigestComparisonDependencies {
  readonly nodeId: string;
  readonly intervalMs: number;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly task: Task;
  /** Undefined while the database is being opened or replaced. */
  state(): { readonly database: Database; readonly appliedIndex: number } | undefined;
  voters(): readonly NodeRef[];
  ask(member: NodeRef, index: number, signal: AbortSignal): Promise<DigestReply>;
}

/** After each step, so that a digest uses a small part of one core. */
const PAUSE_MS = 20;
/** Digests begin at least this many times as far apart as the pauses of one take. */
const REST_RATIO = 20;
const KEPT_DIGESTS = 8;
const MAX_POLL_MS = 5000;
/** A difference is reported when no majority has decided it for this long. */
const DISPUTE_AFTER_MS = 10_000;

export type Verdict = 'agreed' | 'outvoted' | 'disputed' | 'unknown';

/** `digests` are those of the voters that have one, with this member's own if it votes. */
export function verdictOf(own: string, digests: readonly string[], voterCount: number): Verdict {
  const majority = digests.find(
    (digest) => digests.filter((other) => other === digest).length > voterCount / 2,
  );
  if (majority !== undefined) return majority === own ? 'agreed' : 'outvoted';
  return digests.some((digest) => digest !== own) ? 'disputed' : 'unknown';
}

export class DigestComparison {
  /** Set while the last comparison that had a result found different digests and no majority. */
  dispute: string | undefined;
  readonly #deps: DigestComparisonDependencies;
  readonly #closer = new AbortController();
  readonly #digests = new Map<number, DigestReply>();
  readonly #running = new Set<Promise<void>>();
  #isReading = false;
  #judgedIndex = -1;
  /** The number of the interval of the last command's time. */
  #interval: number | undefined;
  /** One interval in so many has a digest. */
  #stride = 1;
  /** Since the last command or digest. */
  #idleTicks = 1;
  #timer: Timer | undefined;

  constructor(dependencies: DigestComparisonDependencies) {
    this.#deps = dependencies;
    setMaxListeners(0, this.#closer.signal);
  }

  start(): void {
    if (this.#closer.signal.aborted) return;
    const { runtime, intervalMs } = this.#deps;
    const tick = (): void => {
      const index = this.#deps.state()?.appliedIndex ?? -1;
      if (this.#idleTicks >= this.#stride && index >= 0) this.#begin(index);
      this.#idleTicks++;
      this.start();
    };
    this.#timer = runtime.timers.schedule(intervalMs, tick, true);
  }

  /** Called between the applies of two commands. */
  beforeCommand(index: number, timeMs: number): void {
    const before = this.#interval;
    this.#interval = Math.floor(timeMs / this.#deps.intervalMs);
    this.#idleTicks = 0;
    const roundOf = (interval: number): number => Math.floor(interval / this.#stride);
    if (before !== undefined && roundOf(before) !== roundOf(this.#interval)) this.#begin(index - 1);
  }

  /** This member's digest after the entry with this index. */
  reply(index: number): DigestReply {
    const state = this.#deps.state();
    if (state === undefined) return { state: 'none' };
    // It throws if the database has failed, whose digests are worthless.
    const changedAt = state.database.get(APPLIED, '')?.index ?? -1;
    if (!this.#digests.has(index)) {
      if (state.appliedIndex < index) return { state: 'pending' };
      if (changedAt <= index) this.#begin(index);
    }
    return this.#digests.get(index) ?? { state: 'none' };
  }

  async close(): Promise<void> {
    this.#closer.abort();
    this.#timer?.cancel();
    await Promise.all(this.#running);
  }

  /** The database must have the state after the entry `index`. One digest is taken at a time. */
  #begin(index: number): void {
    const { logger, nodeId } = this.#deps;
    const database = this.#deps.state()?.database;
    const isAlone = this.#deps.voters().every(({ id }) => id === nodeId);
    if (isAlone) this.dispute = undefined;
    if (database === undefined || isAlone || this.#isReading) return;
    if (this.#closer.signal.aborted) return;
    const running: Promise<void> = this.#compare(database, index)
      // A database that has failed has reported that itself.
      .catch((error) => logger.log('debug', `no digest at entry ${index}: ${messageOf(error)}`))
      .finally(() => this.#running.delete(running));
    this.#running.add(running);
  }

  async #compare(database: Database, index: number): Promise<void> {
    const { runtime, nodeId } = this.#deps;
    const own = await this.#take(database, index);
    const taken = this.#digests.get(index);
    const voters = this.#deps.voters();
    const digests = new Map<string, string>();
    if (voters.some(({ id }) => id === nodeId)) digests.set(nodeId, own);
    let awaited = voters.filter(({ id }) => id !== nodeId);
    const fromMs = runtime.clock.nowMs();
    // A member that is down or slow is asked until a later comparison makes this one pointless.
    for (let attempt = 0; index >= this.#judgedIndex; attempt++) {
      const verdict = verdictOf(own, [...digests.values()], voters.length);
      const waitedMs = runtime.clock.nowMs() - fromMs;
      const isFinal = verdict === 'agreed' || verdict === 'outvoted' || awaited.length === 0;
      if (verdict !== 'unknown' && (isFinal || waitedMs >= DISPUTE_AFTER_MS)) {
        const others = voters.filter(({ id }) => (digests.get(id) ?? own) !== own);
        this.#conclude(verdict, database, index, others);
      }
      if (isFinal || (this.#digests.get(index) !== taken && waitedMs >= DISPUTE_AFTER_MS)) return;
      if (attempt > 0) await sleep(runtime, backoffMs(attempt, MAX_POLL_MS), this.#closer.signal);
      awaited = await this.#collect(awaited, index, digests);
    }
  }

  #conclude(verdict: Verdict, database: Database, index: number, others: readonly NodeRef[]): void {
    const { logger } = this.#deps;
    const isNews = this.dispute === undefined;
    this.#judgedIndex = index;
    this.dispute = verdict === 'disputed' ? disputeWith(others, index) : undefined;
    logger.log('debug', `the digest at entry ${index} is ${verdict}`);
    if (isNews && this.dispute !== undefined) logger.log('error', this.dispute);
    if (verdict !== 'outvoted') return;
    database.condemn(`its state at entry ${index} differs from that of the majority`);
  }

  async #take(database: Database, index: number): Promise<string> {
    this.#isReading = true;
    this.#idleTicks = 0;
    this.#digests.delete(index);
    this.#digests.set(index, { state: 'pending' });
    for (const old of [...this.#digests.keys()].slice(0, -KEPT_DIGESTS)) this.#digests.delete(old);
    try {
      const digest = await this.#deps.task.run(1, () => this.#read(database));
      this.#digests.set(index, { state: 'done', digest });
      return digest;
    } catch (error) {
      this.#digests.delete(index);
      throw error;
    } finally {
      this.#isReading = false;
    }
  }

  async #read(database: Database): Promise<string> {
    const { runtime, task, intervalMs } = this.#deps;
    const { signal } = this.#closer;
    let pausedMs = 0;
    const digest = await digestOf(database, async () => {
      pausedMs += PAUSE_MS;
      await sleep(runtime, PAUSE_MS, signal);
      await task.step('routine', signal);
    });
    this.#stride = 2 ** Math.max(0, Math.ceil(Math.log2((REST_RATIO * pausedMs) / intervalMs)));
    return digest;
  }

  /** Adds to `digests`, and returns the members that may still reply. */
  async #collect(
    members: readonly NodeRef[],
    index: number,
    digests: Map<string, string>,
  ): Promise<NodeRef[]> {
    const { signal } = this.#closer;
    const replies = await Promise.all(
      members.map((member) =>
        // Release 0.1.0 does not know the call. `status` reports a member that is down.
        this.#deps.ask(member, index, signal).catch(
          (error): DigestReply => ({
            state: isStoreError(error, 'NotSupported') ? 'none' : 'pending',
          }),
        ),
      ),
    );
    signal.throwIfAborted();
    for (const [position, { id }] of members.entries()) {
      const reply = replies[position];
      if (reply?.state === 'done') digests.set(id, reply.digest);
    }
    return members.filter((_, position) => replies[position]?.state === 'pending');
  }
}

function disputeWith(others: readonly NodeRef[], index: number): string {
  const addresses = others.map(({ address }) => address).join(' and ');
  return (
    `the digests of its state and of that on ${addresses} differ at entry ${index}, and no ` +
    'majority agrees. Start all members, so that they can decide. If they cannot, stop the ' +
    "node whose state is wrong, create the file db/CORRUPT in this role's folder, and start it"
  );
}
