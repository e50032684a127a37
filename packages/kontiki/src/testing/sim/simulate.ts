import { messageOf, toError } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import { RaftPeerRole } from '../../protocol/peer.js';
import { checkLinearizability } from '../linearizability/check.js';
import { describeVerdict } from '../linearizability/describe.js';
import type { Verdict } from '../linearizability/verdict.js';
import { BehaviourLogger } from './behaviours.js';
import { loadDataStreams } from './data-streams.js';
import { FaultRunner } from './fault-runner.js';
import { GroupWatch } from './invariants/group-watch.js';
import { checkNothingLeaks, waitingIn } from './invariants/leaks.js';
import { RecoveredGroup } from './invariants/recovered-group.js';
import { check, InvariantViolation } from './invariants/violation.js';
import { keyValueWorkload } from './key-value-workload.js';
import type { Delivery } from './network/sim-stream.js';
import { REAL_WORLD } from './real-world.js';
import { checkScenario, type Scenario } from './scenario.js';
import { SimCluster } from './sim-cluster.js';
import type { SimMember } from './sim-member.js';
import type { EventKind } from './time/event-loop.js';
import { describeMessage } from './timeline/describe-message.js';
import type { Timeline } from './timeline/timeline.js';
import type { Workload } from './workload.js';

/** The virtual time within which the group must recover after the faults end. */
const RECOVERY_US = 60_000_000;
/** Time for closed servers and clients to notify their peers. */
const CLOSE_GRACE_US = 1_000_000;
/** The maximum number of timers per second on an idle server. */
const IDLE_TIMERS_MAX = 100;
/** The maximum number of model steps for checking a history. */
const CHECK_STEPS = 5_000_000;

type Violation = Extract<Verdict<unknown, unknown>, { readonly result: 'violation' }>;

/** The result of a simulation. */
export interface SimulationResult {
  readonly seed: number;
  /** The first failure, or undefined if the run passed. */
  readonly failure: Error | undefined;
  /** A fingerprint of the run: equal for equal seeds, regardless of what else has run. */
  readonly hash: number;
  readonly events: number;
  readonly eventsByKind: Readonly<Record<EventKind, number>>;
  readonly virtualMs: number;
  /** The virtual time at which the faults ended. */
  readonly disturbedMs: number;
  /** The virtual time at which the clients were stopped. */
  readonly askedMs: number;
  /** The number of client operations that got a reply. */
  readonly operations: number;
  readonly faults: ReadonlyMap<string, number>;
  /** How often each tracked behaviour occurred, by name. */
  readonly behaviours: ReadonlyMap<string, number>;
  /** The number of terms that had a leader. */
  readonly leaders: number;
  /** The time from the end of the faults until the group recovered. */
  readonly recoveryMs: number;
}

/** Options of `simulate`. */
export interface SimulateOptions {
  readonly logger?: (nowMs: () => number) => Logger;
  /** Records the events of the run, which slows it down. */
  readonly timeline?: Timeline;
}

/**
 * Runs a scenario in virtual time: production servers, logs, state machines and clients, with the
 * scenario's faults. Invariants are checked after every event. Then all faults end, the group must
 * recover, and the clients' history must be linearizable. A failure is reported in the result.
 * Throws InvalidArgumentError for an invalid scenario, and rejects only if the simulator itself
 * is broken.
 *
 * @example
 *   const result = await simulate(drawScenario(42));
 *   if (result.failure !== undefined) throw result.failure;
 */
export function simulate(scenario: Scenario, options?: SimulateOptions): Promise<SimulationResult>;
export function simulate<State, Input, Output>(
  scenario: Scenario,
  options: SimulateOptions & { readonly workload: Workload<State, Input, Output> },
): Promise<SimulationResult>;
export function simulate(
  scenario: Scenario,
  options: SimulateOptions & { readonly workload?: Workload<unknown, unknown, unknown> } = {},
): Promise<SimulationResult> {
  const workload = options.workload ?? (keyValueWorkload as Workload<unknown, unknown, unknown>);
  checkScenario(scenario);
  return new Simulation(scenario, workload, options).run();
}

/** The time of the first impossible reply. */
function repliedMs(verdict: Violation): number {
  const answer = 'logOrder' in verdict ? verdict.logOrder.later : verdict.explanation.stuck;
  return answer.returnedMs;
}

class Simulation {
  readonly #scenario: Scenario;
  readonly #workload: Workload<unknown, unknown, unknown>;
  readonly #cluster: SimCluster;
  readonly #watch = new GroupWatch();
  readonly #faults: FaultRunner;
  readonly #logger: BehaviourLogger;
  readonly #timeline: Timeline | undefined;
  #recoveryMs = 0;
  #disturbedMs: number | undefined;
  #askedMs: number | undefined;

  constructor(
    scenario: Scenario,
    workload: Workload<unknown, unknown, unknown>,
    options: SimulateOptions,
  ) {
    this.#scenario = scenario;
    this.#workload = workload;
    let nowUs = (): number => 0;
    this.#logger = new BehaviourLogger(options.logger?.(() => nowUs() / 1000));
    this.#cluster = new SimCluster(scenario, workload, this.#logger);
    nowUs = () => this.#cluster.world.loop.nowUs;
    this.#faults = new FaultRunner(this.#cluster, scenario.faults);
    this.#timeline = options.timeline;
    this.#cluster.world.network.observe = (delivery) => {
      this.#watch.delivery = delivery;
      if (this.#timeline !== undefined) this.#recordMessage(this.#timeline, delivery);
    };
    this.#cluster.world.network.observeSent = (departure) => this.#watch.sends(departure);
    if (options.timeline !== undefined) this.#recordFaults(options.timeline);
  }

  #recordMessage(timeline: Timeline, delivery: Delivery): void {
    const { from, to, path, isRequest, bytes, sentUs } = delivery;
    const text = describeMessage(path, isRequest, bytes);
    const atMs = this.#cluster.world.loop.nowUs / 1000;
    timeline.add({ atMs, host: to, kind: 'message', text, from, sentMs: sentUs / 1000 });
  }

  #recordFaults(timeline: Timeline): void {
    const { loop } = this.#cluster.world;
    this.#faults.onChange = (text, host) => {
      timeline.add({ atMs: loop.nowUs / 1000, host, kind: 'fault', text });
    };
  }

  async run(): Promise<SimulationResult> {
    const { loop } = this.#cluster.world;
    let failure: Error | undefined;
    if (this.#scenario.dataStreams === true) await loadDataStreams();
    REAL_WORLD.enter();
    try {
      await this.#disturb();
      await this.#recover();
      await this.#forget();
      await this.#end();
      this.#judge();
    } catch (error) {
      failure = toError(error);
    } finally {
      failure = REAL_WORLD.trespass ?? failure;
      REAL_WORLD.leave();
    }
    return {
      seed: this.#scenario.seed,
      failure,
      hash: loop.hash,
      events: loop.eventCount,
      eventsByKind: { ...loop.counts },
      virtualMs: loop.nowUs / 1000,
      disturbedMs: this.#disturbedMs ?? loop.nowUs / 1000,
      askedMs: this.#askedMs ?? loop.nowUs / 1000,
      operations: this.#cluster.clients.reduce((sum, { answered }) => sum + answered, 0),
      faults: this.#faults.counts,
      behaviours: this.#logger.reached,
      leaders: this.#watch.leaderTerms,
      recoveryMs: this.#recoveryMs,
    };
  }

  async #disturb(): Promise<void> {
    const { members, clients, world } = this.#cluster;
    const memberOf = new Map<string, SimMember>();
    world.loop.afterEvent = ({ process }) => {
      const mistake = REAL_WORLD.trespass ?? this.#logger.violation ?? this.#watch.violation;
      if (mistake !== undefined) throw mistake;
      this.#watch.claims.examine();
      const member = process === undefined ? undefined : memberOf.get(process.host);
      if (member === undefined || member.process !== process) return;
      this.#timeline?.look(member, world.loop.nowUs / 1000);
      this.#watch.look(member, world.loop.nowUs / 1000);
    };
    this.#cluster.onMember = (member) => {
      memberOf.set(member.id, member);
      member.onEnded = () => this.#watch.ended(member);
      member.onMachine = (machine) => this.#watch.applies(member, machine);
    };
    this.#watch.reached = (what) => this.#logger.reach(what);
    this.#cluster.onTransferred = (id, sinceMs) => this.#watch.transferred(id, sinceMs);
    for (const member of members) {
      this.#cluster.onMember(member);
      member.start();
    }
    for (const client of clients) {
      client.observer = this.#watch.claims;
      client.start();
    }
    await world.loop.run(() => world.loop.eventCount >= this.#scenario.events);
  }

  /** Spec: I-22. */
  async #recover(): Promise<void> {
    const { clients, world } = this.#cluster;
    const { loop } = world;
    this.#faults.end();
    const fromUs = loop.nowUs;
    this.#disturbedMs = fromUs / 1000;
    const before = clients.map(({ answered }) => answered);
    await this.#until('clients get replies again', () =>
      clients.every(({ answered }, i) => answered > (before[i] ?? 0)),
    );
    for (const client of clients) client.stop();
    this.#askedMs = loop.nowUs / 1000;
    await this.#until('all calls have completed, and all servers agree', () => this.#isAtRest());
    this.#recoveryMs = (loop.nowUs - fromUs) / 1000;
    const group = new RecoveredGroup(this.#cluster, this.#workload);
    const order = 'the highest-priority voter is leader, and listeners have caught up';
    await this.#until(order, () => group.isInOrder);
    await group.checkCalls();
    await this.#until('all servers agree once more', () => this.#isAtRest() && group.isInOrder);
    await group.checkAgreement();
    await this.#until('all removed servers have left', () => !this.#isAnyoneLeaving(), 'I-15');
  }

  /**
   * The clients have stopped. Abandoned requests time out, after which no server may hold anything
   * for them (spec: I-23).
   */
  async #forget(): Promise<void> {
    const { loop } = this.#cluster.world;
    const endUs = loop.nowUs + RECOVERY_US;
    await loop.run(() => loop.nowUs > endUs || waitingIn(this.#cluster).length === 0);
    const waiting = waitingIn(this.#cluster);
    check(waiting.length === 0, 'I-23', () => waiting.join(', '));
    await this.#idle();
  }

  /** Checks that idle servers wake up only for heartbeats. */
  async #idle(): Promise<void> {
    const { idleMs = 0 } = this.#scenario;
    if (idleMs === 0) return;
    const { loop } = this.#cluster.world;
    const endUs = loop.nowUs + 1_000 * idleMs;
    await loop.run(() => loop.nowUs > endUs);
    const before = loop.counts.timer;
    await loop.run(() => loop.nowUs > endUs + 1_000_000);
    const each = (loop.counts.timer - before) / this.#cluster.members.length;
    check(each <= IDLE_TIMERS_MAX, 'I-23', () => `${each} timers a second in idle servers`);
  }

  #isAtRest(): boolean {
    const { clients, operating } = this.#cluster;
    // Called after every event, so the cheapest checks come first.
    if (operating > 0 || clients.some(({ underWay }) => underWay > 0)) return false;
    const { leader, voters } = this.#cluster;
    const division = leader?.division;
    if (division?.isLeaderReady !== true || division.configuration?.old !== undefined) return false;
    const lastIndex = division.inspection?.log.lastIndex;
    return voters.every((member) => {
      const one = member.division;
      return one?.appliedIndex === lastIndex && one?.currentTerm === division.currentTerm;
    });
  }

  /**
   * Ignores harmless servers that cannot learn of their removal: one that knows no current member,
   * one that never received enough to take part, and one that believes it is a listener and so
   * never requests votes. A server whose last configuration adds it again stays too, because a
   * leader may be unable to tell it from a new server that waits for the change to be retried.
   */
  #isAnyoneLeaving(): boolean {
    const { present, voters } = this.#cluster;
    return present.some(({ id, division }) => {
      if (!this.#watch.departures.isLeaving(id)) return false;
      const known = division?.configuration?.cur.voters ?? [];
      const isTold = known.some((peer) => voters.some((voter) => voter.id === peer.id));
      const asks =
        division?.role !== RaftPeerRole.LISTENER && division?.lifeCycleState !== 'STARTING';
      const old = division?.configuration?.old;
      const isJoining = old !== undefined && !old.voters.some((peer) => peer.id === id);
      return isTold && asks && !isJoining;
    });
  }

  async #until(what: string, isSo: () => boolean, invariant = 'I-22'): Promise<void> {
    const { loop } = this.#cluster.world;
    const endUs = loop.nowUs + RECOVERY_US;
    await loop.run(() => loop.nowUs > endUs || isSo());
    if (isSo()) return;
    const calls = this.#cluster.clients.map(({ name, underWay }) => `${name}: ${underWay}`);
    const { voters, operating } = this.#cluster;
    const state = [
      this.#cluster.describe(),
      `voters: ${voters.map(({ id }) => id).join(', ')}`,
      `calls in flight: ${calls.join(', ')}, operator: ${operating}`,
      ...this.#cluster.clients.flatMap((client) => client.describeFailures()),
    ].join('\n');
    throw new InvariantViolation(
      invariant,
      `${what}: not within a minute after the faults\n${state}`,
    );
  }

  /** Closes everything gracefully. */
  async #end(): Promise<void> {
    let isClosed = false;
    let failure: unknown;
    this.#cluster.close().then(
      () => {
        isClosed = true;
      },
      (error) => {
        failure = error;
        isClosed = true;
      },
    );
    await this.#until('all clients and servers close', () => isClosed);
    if (failure !== undefined) {
      throw new InvariantViolation('I-22', `a close failed: ${messageOf(failure)}`);
    }
    const { loop } = this.#cluster.world;
    const endUs = loop.nowUs + CLOSE_GRACE_US;
    await loop.run(() => loop.nowUs > endUs);
    checkNothingLeaks(this.#cluster);
  }

  /** Spec: I-19. */
  #judge(): void {
    const { isRead } = this.#workload;
    // The workload's reads are the model's read-only operations.
    const own = this.#workload.model;
    const model = Object.assign(Object.create(own) as typeof own, {
      changesNothing: own.changesNothing?.bind(own) ?? isRead.bind(this.#workload),
    });
    const verdict = checkLinearizability(model, this.#cluster.history.history, {
      maxSteps: CHECK_STEPS,
      clock: { nowMs: () => 0 },
    });
    if (verdict.result === 'linearizable') return;
    const text = describeVerdict(model, verdict);
    if (verdict.result === 'unknown') throw new Error(`the history could not be checked: ${text}`);
    throw new InvariantViolation('I-19', text, { atMs: repliedMs(verdict) });
  }
}
