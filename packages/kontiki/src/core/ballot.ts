import type { RaftConfiguration } from '../protocol/configuration.js';
import type { RaftPeerId } from '../protocol/ids.js';
import type { TermIndex } from '../protocol/term-index.js';
import { compareLastEntries } from './last-entry.js';
import type { VoteReply } from './messages.js';
import { allVoters, hasMajority, isSingleMode, majorityRejects, priorityOf } from './quorum.js';

export type BallotResult =
  | { readonly kind: 'passed' | 'timeout' | 'shutdown' }
  /** `term` is the highest term in any reply. */
  | { readonly kind: 'rejected' | 'newTerm'; readonly term: number };

const PASSED: BallotResult = { kind: 'passed' };

/**
 * A last entry of (0, -1) means an empty log; an absent one or (0, 0) means unknown (spec:
 * consensus 2.4 step 6).
 */
function mayHoldEntries(reply: VoteReply): boolean {
  const last = reply.lastEntry;
  return last === undefined || last.term > 0 || last.index !== -1;
}

/** Counts the replies to one round of vote requests (spec: consensus 2.4). */
export class Ballot {
  readonly #conf: RaftConfiguration;
  readonly #singleMode: boolean;
  readonly #term: number;
  readonly #lastEntry: TermIndex | undefined;
  readonly #emptyCommit: boolean;
  readonly #voted: Set<RaftPeerId>;
  readonly #rejected = new Set<RaftPeerId>();
  /** Voters that granted with an empty log. They may have lost their disks: see `#isUnanimous`. */
  readonly #withoutLog = new Set<RaftPeerId>();
  readonly #pending: Set<RaftPeerId>;
  /** At least one voter replied. */
  isHeard = false;
  /** Higher-priority peers that may win and have not replied yet. */
  readonly #higher: Set<RaftPeerId>;

  constructor(
    conf: RaftConfiguration,
    selfId: RaftPeerId,
    own: {
      readonly term: number;
      readonly lastEntry: TermIndex | undefined;
      /** Nothing is committed here yet. */
      readonly emptyCommit: boolean;
      /** Whether a higher-priority voter may win, in which case it has a veto. */
      readonly mayWin: (id: RaftPeerId) => boolean;
    },
  ) {
    this.#conf = conf;
    this.#term = own.term;
    this.#lastEntry = own.lastEntry;
    this.#emptyCommit = own.emptyCommit;
    this.#singleMode = isSingleMode(conf, selfId);
    this.#voted = new Set([selfId]);
    const voters = allVoters(conf);
    const priority = priorityOf(conf, selfId);
    this.#pending = new Set(voters.map((peer) => peer.id).filter((id) => id !== selfId));
    const higher = voters.filter((peer) => peer.priority > priority && own.mayWin(peer.id));
    this.#higher = new Set(higher.map((peer) => peer.id));
  }

  /** The result before any reply: a server that needs no other vote has passed. */
  initial(): BallotResult | undefined {
    return this.#pending.size === 0 ? PASSED : undefined;
  }

  /**
   * Records a reply (undefined when the call failed). Returns undefined while the round is open.
   */
  onReply(from: RaftPeerId, reply: VoteReply | undefined): BallotResult | undefined {
    if (!this.#pending.delete(from)) return undefined;
    if (reply !== undefined) this.isHeard = true;
    const decided = reply === undefined ? undefined : this.#count(from, reply);
    if (decided !== undefined || this.#pending.size > 0) return decided;
    if (this.#hasMajority() || this.#singleMode || this.#isUnanimous()) return PASSED;
    return { kind: 'rejected', term: this.#term };
  }

  /** The round timed out. Silent higher-priority peers lose their veto (RATIS-1047). */
  expired(): BallotResult {
    return this.#hasMajority() || this.#singleMode ? PASSED : { kind: 'timeout' };
  }

  #count(from: RaftPeerId, reply: VoteReply): BallotResult | undefined {
    if (reply.shouldShutdown) return { kind: 'shutdown' };
    if (reply.term > this.#term) return { kind: 'newTerm', term: reply.term };
    const rejected: BallotResult = { kind: 'rejected', term: Math.max(this.#term, reply.term) };
    if (!reply.granted && this.#higher.has(from) && !this.#singleMode && !this.#isBehind(reply)) {
      return rejected;
    }
    this.#higher.delete(from);
    if (reply.granted && (this.#emptyCommit || mayHoldEntries(reply))) {
      this.#voted.add(from);
      return this.#higher.size === 0 && this.#hasMajority() ? PASSED : undefined;
    }
    if (reply.granted) this.#withoutLog.add(from);
    else this.#rejected.add(from);
    // In single mode nobody can be elected, and nothing was committed, without this server. A new
    // voter that does not know of its membership yet must not block its election.
    if (this.#singleMode) return undefined;
    if (this.#rejected.size === 0) return undefined;
    const isNoVote = (id: RaftPeerId): boolean =>
      this.#rejected.has(id) || this.#withoutLog.has(id);
    return majorityRejects(this.#conf, isNoVote) ? rejected : undefined;
  }

  /**
   * Every voter granted, and those with an empty log are not a majority of the configuration that
   * committed the existing entries. So every committing majority includes a voter that still has
   * its log. Without this rule, a change whose quorum needs a new member with an empty log could
   * leave the group without a leader forever.
   */
  #isUnanimous(): boolean {
    const { cur, old } = this.#conf;
    const hasGranted = (id: RaftPeerId): boolean => this.#voted.has(id) || this.#withoutLog.has(id);
    const sides = old === undefined ? [cur] : [cur, old];
    if (!sides.every(({ voters }) => voters.every(({ id }) => hasGranted(id)))) return false;
    const { voters } = old ?? cur;
    return 2 * voters.filter(({ id }) => this.#withoutLog.has(id)).length <= voters.length;
  }

  /**
   * The voter's log is older, so it could not lead and its refusal is no veto. It may be a listener
   * that does not know of its promotion yet.
   */
  #isBehind({ lastEntry }: VoteReply): boolean {
    if (lastEntry === undefined || (lastEntry.term === 0 && lastEntry.index !== -1)) return false;
    return compareLastEntries(lastEntry, this.#lastEntry) < 0;
  }

  #hasMajority(): boolean {
    return hasMajority(this.#conf, (id) => this.#voted.has(id));
  }
}
