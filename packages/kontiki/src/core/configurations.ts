import { assert } from '../common/errors.js';
import { allPeers, type RaftConfiguration, sameConfiguration } from '../protocol/configuration.js';
import type { RaftPeerId } from '../protocol/ids.js';
import { RaftPeerRole } from '../protocol/peer.js';
import type { LogView } from './log-view.js';
import type { EntryHeader } from './messages.js';
import { isListener, isVoter } from './quorum.js';

type FollowerRole = typeof RaftPeerRole.FOLLOWER | typeof RaftPeerRole.LISTENER;

const NO_PEERS: RaftConfiguration = {
  cur: { voters: [], listeners: [] },
  old: undefined,
  index: -1,
};

/** Ids that are remembered from superseded configurations; the oldest are forgotten first. */
const FORMER_MEMBERS_MAX = 256;

/**
 * Configurations by log index; the one of the greatest index is in force (spec: consensus 0.3, C-1
 * to C-4).
 */
export class Configurations {
  readonly #history: RaftConfiguration[];
  /**
   * Term of the leader that told of the configuration in force, while the log does not reach it:
   * its entry may never come.
   */
  #toldInTerm: number | undefined;
  /** What a leader told last, with a piece of a snapshot. */
  #adopted: RaftConfiguration | undefined;
  readonly #formerMembers = new Set<RaftPeerId>();

  /**
   * `lastIndex`: where the log ends, or the snapshot when that is later. `isOther`: the log holds
   * something at an index that is no configuration.
   */
  constructor(
    known: readonly RaftConfiguration[],
    lastIndex: number,
    isOther: (index: number) => boolean = () => false,
  ) {
    const byIndex = new Map(known.map((conf) => [conf.index, conf]));
    this.#history = [...byIndex.values()].sort((a, b) => a.index - b.index);
    if (this.#history.length === 0) this.#history.push(NO_PEERS);
    // Who told of it is not known any more: whatever the log says counts.
    const { index } = this.current;
    if (index > lastIndex || (index >= 0 && isOther(index))) this.#toldInTerm = 0;
  }

  get current(): RaftConfiguration {
    return this.#history[this.#history.length - 1] as RaftConfiguration;
  }

  /** The newest at or before `index`, if one is known. */
  upTo(index: number): RaftConfiguration | undefined {
    return this.#history.findLast((known) => known.index <= index);
  }

  /**
   * An entry takes its place in the log; a configuration in it is in force from now on (spec: C-1,
   * C-2). True if another one is in force.
   */
  enter(entry: EntryHeader): boolean {
    const { current } = this;
    const { index } = entry;
    const configuration = entry.configuration && { ...entry.configuration, index };
    if (this.#isRefuted(entry.term, index, configuration)) {
      if (configuration !== undefined || this.#history.length > 1) this.#history.pop();
      this.#toldInTerm = undefined;
    } else if (index >= current.index) this.#toldInTerm = undefined;
    if (configuration !== undefined) this.#place(configuration);
    return this.current !== current;
  }

  /**
   * The configuration of a leader that came with a snapshot: it may stand in the log far behind
   * what is known here, or replace what is known at the same index and above (spec: consensus 5.3).
   * True if another one is in force.
   */
  adopt(conf: RaftConfiguration, leaderTerm: number, log: LogView, commitIndex: number): boolean {
    const before = this.current;
    if (conf.index < before.index && this.#outlives(leaderTerm, log, commitIndex)) return false;
    this.removeFrom(conf.index);
    if (this.current.index >= conf.index) this.#history.splice(0, this.#history.length, conf);
    else this.#history.push(conf);
    this.#adopted = conf;
    this.#toldInTerm = conf.index > log.lastIndex ? leaderTerm : undefined;
    return !sameConfiguration(before, this.current);
  }

  /**
   * The configuration in force is committed, or this leader made it after all that it told before:
   * an earlier one of that leader comes late.
   */
  #outlives(leaderTerm: number, log: LogView, commitIndex: number): boolean {
    const { index } = this.current;
    if (index <= commitIndex) return true;
    return (this.#toldInTerm ?? log.termAt(index)) === leaderTerm;
  }

  /**
   * The configuration in force was told by a leader, and its entry never got here: it was lost with
   * that leader when a later one writes a configuration before it, or something else in its place.
   */
  #isRefuted(term: number, index: number, configuration: RaftConfiguration | undefined): boolean {
    const { current } = this;
    const toldInTerm = this.#toldInTerm;
    if (toldInTerm === undefined || index > current.index) return false;
    if (index < current.index) return configuration !== undefined && term > toldInTerm;
    return configuration === undefined || !sameConfiguration(configuration, current);
  }

  /** An index that is known already must bring an equal configuration (spec: H-20). */
  #place(conf: RaftConfiguration): void {
    const current = this.#history[this.#history.length - 1];
    if (current === undefined || conf.index > current.index) this.#history.push(conf);
    else if (conf.index < current.index) this.#placeBehind(conf);
    else assert(sameConfiguration(conf, current), `two configurations at index ${conf.index}`);
  }

  /** The one in force came with a snapshot, and the log catches up with it. */
  #placeBehind(conf: RaftConfiguration): void {
    const at = this.#history.findIndex((known) => known.index >= conf.index);
    const known = this.#history[at];
    if (known?.index === conf.index) this.#history[at] = conf;
    else this.#history.splice(at, 0, conf);
  }

  /**
   * Drops configurations at `index` and above; the first one stays (spec: C-3). True if the one in
   * force changed.
   */
  removeFrom(index: number): boolean {
    const { current } = this;
    while (this.#history.length > 1 && this.current.index >= index) this.#history.pop();
    if (this.current !== current) this.#toldInTerm = undefined;
    return this.current !== current;
  }

  /**
   * A snapshot is about to replace the log from `index` on. What its leader told with it stays,
   * until the log says otherwise: members of long ago could elect each other. True if the
   * configuration in force changed.
   */
  cutFrom(index: number): boolean {
    if (this.current !== this.#adopted || this.current.index < index) return this.removeFrom(index);
    this.#toldInTerm = 0;
    return false;
  }

  /**
   * The server has a vote: as a voter of the configuration in force, or of one before it, back to
   * the last that is known to be committed. A leader that leaves the group may be the only one
   * whose log can win an election then (dissertation on Raft, 4.2.2); each office adds a
   * configuration.
   */
  hasVote(id: RaftPeerId, commitIndex: number): boolean {
    const history = this.#history;
    for (let i = history.length - 1; i >= 0; i--) {
      const known = history[i] as RaftConfiguration;
      if (isVoter(known, id)) return true;
      if (known.index <= commitIndex) return false;
    }
    return false;
  }

  /**
   * The server votes, or at least listens, so it may run without a leader (spec: consensus 1.3).
   */
  isMember(id: RaftPeerId, commitIndex: number): boolean {
    return isListener(this.current, id) || this.hasVote(id, commitIndex);
  }

  /**
   * Role that a server without office has (spec: H-6, consensus 2.10). A voter of either side has
   * to vote: the old side's until the change is complete and committed, and the new side's as soon
   * as its majority counts, or one failure more would leave nobody to elect. Who is no member keeps
   * the present role.
   */
  roleOf(id: RaftPeerId, commitIndex: number, present: RaftPeerRole): FollowerRole {
    const { FOLLOWER, LISTENER } = RaftPeerRole;
    if (this.hasVote(id, commitIndex)) return FOLLOWER;
    return isListener(this.current, id) || present === LISTENER ? LISTENER : FOLLOWER;
  }

  /** Forgets what can never be in force again, because a later configuration is committed. */
  settle(commitIndex: number): void {
    let settled = 0;
    while (settled + 1 < this.#history.length) {
      if ((this.#history[settled + 1] as RaftConfiguration).index > commitIndex) break;
      settled++;
    }
    if (settled > 0) for (const old of this.#history.splice(0, settled)) this.#remember(old);
  }

  /** A committed configuration that has been superseded named this server. */
  wasMember(id: RaftPeerId): boolean {
    return this.#formerMembers.has(id);
  }

  /** This server is a member only by a joint configuration that is not known to be committed. */
  isJoining(id: RaftPeerId, commitIndex: number): boolean {
    const { old, index } = this.current;
    if (old === undefined || index <= commitIndex) return false;
    return ![...old.voters, ...old.listeners].some((peer) => peer.id === id);
  }

  #remember(configuration: RaftConfiguration): void {
    // The list that a server was started with may name servers that never joined.
    if (configuration.index < 0) return;
    const members = this.#formerMembers;
    for (const { id } of allPeers(configuration)) {
      members.delete(id);
      members.add(id);
    }
    for (const id of members) if (members.size > FORMER_MEMBERS_MAX) members.delete(id);
  }
}
