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
 * Configurations by log index; the one with the highest index is in force (spec: consensus 0.3, C-1
 * to C-4).
 */
export class Configurations {
  readonly #history: RaftConfiguration[];
  /**
   * Term of the leader that sent the current configuration with a snapshot, while the log does not
   * reach it. Its entry may never arrive.
   */
  #receivedInTerm: number | undefined;
  /** The last configuration that a leader sent with a snapshot chunk. */
  #adopted: RaftConfiguration | undefined;
  readonly #formerMembers = new Set<RaftPeerId>();

  /**
   * `lastIndex` is the end of the log, or of the snapshot when that is later. `isOther` says
   * whether the log holds an entry of another kind at an index.
   */
  constructor(
    known: readonly RaftConfiguration[],
    lastIndex: number,
    isOther: (index: number) => boolean = () => false,
  ) {
    const byIndex = new Map(known.map((conf) => [conf.index, conf]));
    this.#history = [...byIndex.values()].sort((a, b) => a.index - b.index);
    if (this.#history.length === 0) this.#history.push(NO_PEERS);
    // The sender's term is unknown after a restart, so any entry of the log overrides it.
    const { index } = this.current;
    if (index > lastIndex || (index >= 0 && isOther(index))) this.#receivedInTerm = 0;
  }

  get current(): RaftConfiguration {
    return this.#history[this.#history.length - 1] as RaftConfiguration;
  }

  /** The newest known configuration at or before `index`. */
  upTo(index: number): RaftConfiguration | undefined {
    return this.#history.findLast((known) => known.index <= index);
  }

  /**
   * Records an appended entry; a configuration takes effect at once (spec: C-1, C-2). True when the
   * current configuration changed.
   */
  enter(entry: EntryHeader): boolean {
    const { current } = this;
    const { index } = entry;
    const configuration = entry.configuration && { ...entry.configuration, index };
    if (this.#isRefuted(entry.term, index, configuration)) {
      if (configuration !== undefined || this.#history.length > 1) this.#history.pop();
      this.#receivedInTerm = undefined;
    } else if (index >= current.index) this.#receivedInTerm = undefined;
    if (configuration !== undefined) this.#place(configuration);
    return this.current !== current;
  }

  /**
   * Adopts the configuration that a leader sent with a snapshot. It may lie far beyond the log, or
   * replace those known at its index and above (spec: consensus 5.3). True when the current
   * configuration changed.
   */
  adopt(conf: RaftConfiguration, leaderTerm: number, log: LogView, commitIndex: number): boolean {
    const before = this.current;
    if (conf.index < before.index && this.#outlives(leaderTerm, log, commitIndex)) return false;
    this.removeFrom(conf.index);
    if (this.current.index >= conf.index) this.#history.splice(0, this.#history.length, conf);
    else this.#history.push(conf);
    this.#adopted = conf;
    this.#receivedInTerm = conf.index > log.lastIndex ? leaderTerm : undefined;
    return !sameConfiguration(before, this.current);
  }

  /**
   * The current configuration is committed, or comes from the same leader, so an older one from
   * that leader is a delayed message.
   */
  #outlives(leaderTerm: number, log: LogView, commitIndex: number): boolean {
    const { index } = this.current;
    if (index <= commitIndex) return true;
    return (this.#receivedInTerm ?? log.termAt(index)) === leaderTerm;
  }

  /**
   * The current configuration came with a snapshot and its entry never arrived. It was lost with
   * its leader if a later leader writes a configuration before it, or another entry at its index.
   */
  #isRefuted(term: number, index: number, configuration: RaftConfiguration | undefined): boolean {
    const { current } = this;
    const receivedInTerm = this.#receivedInTerm;
    if (receivedInTerm === undefined || index > current.index) return false;
    if (index < current.index) return configuration !== undefined && term > receivedInTerm;
    return configuration === undefined || !sameConfiguration(configuration, current);
  }

  /** A known index must carry an equal configuration (spec: H-20). */
  #place(conf: RaftConfiguration): void {
    const current = this.#history[this.#history.length - 1];
    if (current === undefined || conf.index > current.index) this.#history.push(conf);
    else if (conf.index < current.index) this.#placeBehind(conf);
    else assert(sameConfiguration(conf, current), `two configurations at index ${conf.index}`);
  }

  /** The current configuration came with a snapshot, and the log is catching up with it. */
  #placeBehind(conf: RaftConfiguration): void {
    const at = this.#history.findIndex((known) => known.index >= conf.index);
    const known = this.#history[at];
    if (known?.index === conf.index) this.#history[at] = conf;
    else this.#history.splice(at, 0, conf);
  }

  /**
   * Drops the configurations from `index` on, except the first (spec: C-3). True when the current
   * one changed.
   */
  removeFrom(index: number): boolean {
    const { current } = this;
    while (this.#history.length > 1 && this.current.index >= index) this.#history.pop();
    if (this.current !== current) this.#receivedInTerm = undefined;
    return this.current !== current;
  }

  /**
   * A snapshot is about to replace the log from `index` on. The configuration that came with it
   * stays until the log contradicts it; otherwise former members could elect each other. True when
   * the current configuration changed.
   */
  replaceFrom(index: number): boolean {
    if (this.current !== this.#adopted || this.current.index < index) return this.removeFrom(index);
    this.#receivedInTerm = 0;
    return false;
  }

  /**
   * Whether the server is a voter of the current configuration, or of an earlier one back to the
   * last that is known to be committed. A leader that leaves the group may have the only log that
   * can win an election (Raft dissertation, 4.2.2), and each new leader adds a configuration.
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
   * The server is a voter or a listener, so it may run without hearing from a leader (spec:
   * consensus 1.3).
   */
  isMember(id: RaftPeerId, commitIndex: number): boolean {
    return isListener(this.current, id) || this.hasVote(id, commitIndex);
  }

  /**
   * The role of a server that is not the leader (spec: H-6, consensus 2.10). An old voter votes
   * until the change is committed, and a new one as soon as its majority counts; otherwise one more
   * failure would leave no quorum. A non-member keeps its role.
   */
  roleOf(id: RaftPeerId, commitIndex: number, present: RaftPeerRole): FollowerRole {
    const { FOLLOWER, LISTENER } = RaftPeerRole;
    if (this.hasVote(id, commitIndex)) return FOLLOWER;
    return isListener(this.current, id) || present === LISTENER ? LISTENER : FOLLOWER;
  }

  /** Forgets configurations that a later committed one has superseded. */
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
