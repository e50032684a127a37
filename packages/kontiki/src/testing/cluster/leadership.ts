import type { RaftPeerId } from '../../protocol/ids.js';
import { RaftPeerRole, roleName } from '../../protocol/peer.js';
import type { Division } from '../../server/division/division.js';
import { eventually, WAIT_MS } from '../eventually.js';
import { type Disturbance, together } from '../faults/disturbance.js';
import { ClusterAssertionError, MultipleLeadersError } from './errors.js';
import { ServerSet } from './server-set.js';

/** The time limit of one attempt to make a server the leader. */
const ATTEMPT_MS = 3_000;

/** Finds the leader and the followers of a cluster, and forces leader changes. */
export class ServersWithRoles extends ServerSet {
  readonly #isolated = new Map<RaftPeerId, Disturbance>();

  /**
   * The leader with the highest term, ready or not; undefined if there is no leader. Throws
   * MultipleLeadersError if that term has two leaders.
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

  /** The state of a group's running servers, one line each, for assertion messages. */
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

  /** Whether a server is running and is the one that `leader` returns. */
  isLeader(id: RaftPeerId, group = this.group): boolean {
    const leader = this.leader(group);
    return leader !== undefined && this.idOf(leader) === id;
  }

  /** The divisions of running servers that are followers. */
  followers(group = this.group): Division[] {
    return this.divisions(group).filter(({ role }) => role === RaftPeerRole.FOLLOWER);
  }

  /** The divisions of running servers that are listeners. */
  listeners(group = this.group): Division[] {
    return this.divisions(group).filter(({ role }) => role === RaftPeerRole.LISTENER);
  }

  /**
   * Waits for a ready leader that has the highest term of all servers. Rejects with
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

  /** Like `waitForLeader`, but waits for a leader other than the given server. */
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
   * Waits until there is no leader, then checks that none is elected for `forMs`. Rejects with
   * ConditionTimeoutError if a leader remains, and with ClusterAssertionError if one is elected.
   */
  async waitForNoLeader(forMs: number, group = this.group, timeoutMs = WAIT_MS): Promise<void> {
    const isNone = (): boolean => this.leader(group) === undefined;
    await eventually(`${group.groupId} has no leader`, isNone, timeoutMs);
    const untilMs = this.runtime.clock.nowMs() + forMs;
    await eventually(
      'there is no leader',
      () => {
        const leader = this.leader(group);
        if (leader === undefined) return this.runtime.clock.nowMs() >= untilMs;
        throw new ClusterAssertionError(`${leader.memberId} is leader, but none was expected`);
      },
      forMs + timeoutMs,
    );
  }

  /** Waits until all running servers have applied the leader's commit index. */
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
   * Forces a leader change: until a new leader is elected, the current one receives requests but
   * its own are blocked. Resolves with the new leader.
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

  /** Kills the leader as a crash would, and resolves with its id. */
  async killLeader(group = this.group): Promise<RaftPeerId> {
    const id = this.idOf(await this.waitForLeader(group));
    await this.killServer(id);
    return id;
  }

  /**
   * Tries to make a server the leader, by briefly blocking the current leader's requests and the
   * other servers' vote requests. Resolves with false on failure: a server whose log is behind is
   * never elected, and one with a low priority does not stay leader.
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
      `${id} is leader, or the attempt has timed out`,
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

  /**
   * Fails all calls between a server and the other servers until `rejoin`. Clients can still reach
   * the server.
   */
  isolate(id: RaftPeerId): void {
    if (!this.#isolated.has(id)) this.#isolated.set(id, this.isolated(id));
  }

  /** Reconnects a server after `isolate`. */
  rejoin(id: RaftPeerId): void {
    this.#isolated.get(id)?.end();
    this.#isolated.delete(id);
  }

  /**
   * Fails all calls between servers on different sides. A side can also name client transports.
   * Servers and clients that are on no side are unaffected.
   */
  partition(...sides: readonly (readonly string[])[]): Disturbance {
    return together(
      sides.map((side) => {
        const others = sides.filter((one) => one !== side).flat();
        return this.links.cut({ from: side, to: others });
      }),
    );
  }

  /** Blocks the requests that a server sends. Its replies are still delivered. */
  blockRequestsFrom(id: RaftPeerId): Disturbance {
    return this.links.hold({ from: id, phase: 'request' });
  }

  /** Blocks the requests that other servers and clients send to a server. */
  blockRequestsTo(id: RaftPeerId): Disturbance {
    return this.links.hold({ to: id, phase: 'request' });
  }

  override heal(): void {
    this.#isolated.clear();
    super.heal();
  }
}
