import type { RaftPeerId } from '../../protocol/ids.js';
import { RaftPeerRole, roleName } from '../../protocol/peer.js';
import type { Division } from '../../server/division/division.js';
import { eventually, WAIT_MS } from '../eventually.js';
import { type Disturbance, together } from '../faults/disturbance.js';
import { ClusterAssertionError, MultipleLeadersError } from './errors.js';
import { ServerSet } from './server-set.js';

/** How long one attempt at making a server the leader takes. */
const ATTEMPT_MS = 3_000;

/** A cluster by its roles: who leads, who follows, and how to change that. */
export class ServersWithRoles extends ServerSet {
  readonly #isolated = new Map<RaftPeerId, Disturbance>();

  /**
   * The leader with the highest term, ready or not; undefined when none leads. Throws
   * MultipleLeadersError when two lead in that term.
   */
  leader(group = this.group): Division | undefined {
    const leaders = this.divisions(group).filter((division) => division.isLeader);
    const term = Math.max(...leaders.map((division) => division.currentTerm));
    const [leader, ...others] = leaders.filter((division) => division.currentTerm === term);
    if (leader === undefined || others.length === 0) return leader;
    throw new MultipleLeadersError(
      term,
      [leader, ...others].map((division) => this.idOf(division)),
    );
  }

  /** How the servers of a group are, a line for each that runs; for messages of tests. */
  describe(group = this.group): string {
    const lines = this.divisions(group).map((division) => {
      const { role, currentTerm, appliedIndex, commitIndex, lifeCycleState } = division;
      const state = lifeCycleState === 'RUNNING' ? '' : `, ${lifeCycleState}`;
      const failure = division.failure === undefined ? '' : `: ${division.failure.message}`;
      return (
        `${this.idOf(division)} ${roleName(role)} of term ${currentTerm}, ` +
        `applied ${appliedIndex} of ${commitIndex} committed${state}${failure}`
      );
    });
    return lines.length === 0 ? 'no server runs' : lines.join('\n');
  }

  /** Whether a server runs and is the one that `leader` gives. */
  isLeader(id: RaftPeerId, group = this.group): boolean {
    const leader = this.leader(group);
    return leader !== undefined && this.idOf(leader) === id;
  }

  /** Divisions of running servers that follow. */
  followers(group = this.group): Division[] {
    return this.divisions(group).filter(({ role }) => role === RaftPeerRole.FOLLOWER);
  }

  /** Divisions of running servers that only listen. */
  listeners(group = this.group): Division[] {
    return this.divisions(group).filter(({ role }) => role === RaftPeerRole.LISTENER);
  }

  /**
   * Waits for a leader that is ready, with the highest term of all. Rejects with
   * ConditionTimeoutError.
   */
  waitForLeader(group = this.group, timeoutMs = WAIT_MS): Promise<Division> {
    return eventually(
      () => `${group.groupId} has a leader\n${this.describe(group)}`,
      () => {
        const term = Math.max(...this.divisions(group).map((division) => division.currentTerm));
        const leader = this.leader(group);
        return leader?.isLeaderReady === true && leader.currentTerm === term && leader;
      },
      timeoutMs,
    );
  }

  /** The same, for a leader other than a server. */
  waitForOtherLeader(than: RaftPeerId, group = this.group, timeoutMs = WAIT_MS): Promise<Division> {
    return eventually(
      () => `${group.groupId} has another leader than ${than}\n${this.describe(group)}`,
      () => {
        const leader = this.leader(group);
        return leader?.isLeaderReady === true && this.idOf(leader) !== than && leader;
      },
      timeoutMs,
    );
  }

  /**
   * Waits until nobody leads, and then for so long that nobody comes to lead. Rejects with
   * ConditionTimeoutError when the first does not come true, with ClusterAssertionError when the
   * second does not.
   */
  async waitForNoLeader(forMs: number, group = this.group, timeoutMs = WAIT_MS): Promise<void> {
    const isNone = (): boolean => this.leader(group) === undefined;
    await eventually(`${group.groupId} has no leader`, isNone, timeoutMs);
    const untilMs = this.runtime.clock.nowMs() + forMs;
    await eventually(
      'nobody leads',
      () => {
        const leader = this.leader(group);
        if (leader === undefined) return this.runtime.clock.nowMs() >= untilMs;
        throw new ClusterAssertionError(`${leader.memberId} leads, and nobody should`);
      },
      forMs + timeoutMs,
    );
  }

  /** Waits until all running servers have applied as much as the leader has committed. */
  async waitForAgreement(group = this.group, timeoutMs = WAIT_MS): Promise<number> {
    const leader = await this.waitForLeader(group, timeoutMs);
    return eventually(
      () => `all servers have applied the same entries\n${this.describe(group)}`,
      () => {
        const applied = this.divisions(group).map((division) => division.appliedIndex);
        return applied.every((index) => index === leader.commitIndex) && leader.commitIndex;
      },
      timeoutMs,
    );
  }

  /**
   * Has another server become leader: the present one is not heard until then, and still hears the
   * others. Resolves with the new one.
   */
  async changeLeader(group = this.group, timeoutMs = WAIT_MS): Promise<Division> {
    const old = this.idOf(await this.waitForLeader(group, timeoutMs));
    const unheard = this.blockRequestsFrom(old);
    try {
      return await this.waitForOtherLeader(old, group, timeoutMs);
    } finally {
      unheard.end();
    }
  }

  /** Kills the leader as a crash would, and resolves with its name. */
  async killLeader(group = this.group): Promise<RaftPeerId> {
    const id = this.idOf(await this.waitForLeader(group));
    await this.killServer(id);
    return id;
  }

  /**
   * Tries to make a server the leader: for a while the present one reaches nobody and nobody else
   * can ask for votes. False when it did not succeed: a server whose log is behind is not elected,
   * however often it asks, and one of low priority does not stay leader.
   */
  async tryEnforceLeader(id: RaftPeerId, group = this.group): Promise<boolean> {
    const leader = await this.waitForLeader(group);
    if (this.idOf(leader) === id) return true;
    const isOther = (name: string): boolean => name !== id && this.serverIds.includes(name);
    const disturbance = together([
      this.links.hold({ from: this.idOf(leader), kind: 'appendEntries', phase: 'request' }),
      this.links.cut({ from: isOther, kind: 'requestVote' }),
    ]);
    const untilMs = this.runtime.clock.nowMs() + ATTEMPT_MS;
    const isReady = (): boolean =>
      this.isLeader(id, group) && this.division(id, group).isLeaderReady;
    await eventually(
      `${id} leads, or the time is over`,
      () => isReady() || this.runtime.clock.nowMs() >= untilMs,
      2 * ATTEMPT_MS,
    );
    disturbance.end();
    return isReady();
  }

  /** Makes a server the leader. Rejects with ConditionTimeoutError; see `tryEnforceLeader`. */
  async enforceLeader(
    id: RaftPeerId,
    group = this.group,
    timeoutMs = 2 * WAIT_MS,
  ): Promise<Division> {
    const untilMs = this.runtime.clock.nowMs() + timeoutMs;
    while (!(await this.tryEnforceLeader(id, group))) {
      if (this.runtime.clock.nowMs() < untilMs) continue;
      throw new ClusterAssertionError(`${id} does not become leader`);
    }
    return this.division(id, group);
  }

  /** Cuts all calls between a server and the others, until `rejoin`. Clients can still reach it. */
  isolate(id: RaftPeerId): void {
    if (!this.#isolated.has(id)) this.#isolated.set(id, this.isolated(id));
  }

  /** Ends what `isolate` began. */
  rejoin(id: RaftPeerId): void {
    this.#isolated.get(id)?.end();
    this.#isolated.delete(id);
  }

  /**
   * Cuts all calls between servers of different sides. Sides can name clients' transports, too; who
   * is on no side is not cut off from anybody.
   */
  partition(...sides: readonly (readonly string[])[]): Disturbance {
    return together(
      sides.map((side) => {
        const others = sides.filter((one) => one !== side).flat();
        return this.links.cut({ from: side, to: others });
      }),
    );
  }

  /** What a server asks of the others waits. Its answers do not. */
  blockRequestsFrom(id: RaftPeerId): Disturbance {
    return this.links.hold({ from: id, phase: 'request' });
  }

  /** What the others, and clients, ask of a server waits. */
  blockRequestsTo(id: RaftPeerId): Disturbance {
    return this.links.hold({ to: id, phase: 'request' });
  }

  override heal(): void {
    this.#isolated.clear();
    super.heal();
  }
}
