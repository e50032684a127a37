import type { RaftConfiguration } from '../protocol/configuration.js';
import type { RaftPeerId } from '../protocol/ids.js';
import type { TermIndex } from '../protocol/term-index.js';
import { compareLastEntries } from './last-entry.js';
import type { VoteReply } from './messages.js';
import { allVoters, hasMajority, isSingleMode, majorityRejects, priorityOf } from './quorum.js';

export type BallotResult =
  | { readonly kind: 'passed' | 'timeout' | 'shutdown' }
  /** `term`: the greatest that was heard. */
  | { readonly kind: 'rejected' | 'newTerm'; readonly term: number };

const PASSED: BallotResult = { kind: 'passed' };

/**
 * (0, -1) tells an empty log; absent or (0, 0) comes from voters that do not tell (spec: consensus
 * 2.4 step 6).
 */
function mayHoldEntries(reply: VoteReply): boolean {
  const last = reply.lastEntry;
  return last === undefined || last.term > 0 || last.index !== -1;
}

/** Counts the answers to one round of vote requests (spec: consensus 2.4). */
export class Ballot {
  readonly #conf: RaftConfiguration;
  readonly #singleMode: boolean;
  readonly #term: number;
  readonly #lastEntry: TermIndex | undefined;
  readonly #emptyCommit: boolean;
  readonly #voted: Set<RaftPeerId>;
  readonly #rejected = new Set<RaftPeerId>();
  /** They grant their votes, but may have lost their disks: these count only with all others. */
  readonly #withoutLog = new Set<RaftPeerId>();
  readonly #unanswered: Set<RaftPeerId>;
  /** Somebody answered, whatever it was. */
  isHeard = false;
  /** Peers of higher priority that may win, and did not answer yet. */
  readonly #higher: Set<RaftPeerId>;

  constructor(
    conf: RaftConfiguration,
    selfId: RaftPeerId,
    own: {
      readonly term: number;
      readonly lastEntry: TermIndex | undefined;
      /** Nothing is committed here yet. */
      readonly emptyCommit: boolean;
      /** A voter of higher priority may win, so it has a veto. */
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
    this.#unanswered = new Set(voters.map((peer) => peer.id).filter((id) => id !== selfId));
    const higher = voters.filter((peer) => peer.priority > priority && own.mayWin(peer.id));
    this.#higher = new Set(higher.map((peer) => peer.id));
  }

  /** What is decided without any answer: a server that needs nobody else has passed. */
  initial(): BallotResult | undefined {
    return this.#unanswered.size === 0 ? PASSED : undefined;
  }

  /** `reply` undefined: the call failed. Undefined while the outcome is open. */
  answer(from: RaftPeerId, reply: VoteReply | undefined): BallotResult | undefined {
    if (!this.#unanswered.delete(from)) return undefined;
    if (reply !== undefined) this.isHeard = true;
    const decided = reply === undefined ? undefined : this.#count(from, reply);
    if (decided !== undefined || this.#unanswered.size > 0) return decided;
    if (this.#hasMajority() || this.#singleMode || this.#isUnanimous()) return PASSED;
    return { kind: 'rejected', term: this.#term };
  }

  /** The time is over. Silent peers of higher priority do not matter any more (RATIS-1047). */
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
    // Nobody can be elected without this server's vote, and nothing was committed without it: a new
    // voter that does not know yet that it is one must not keep it out of office.
    if (this.#singleMode) return undefined;
    if (this.#rejected.size === 0) return undefined;
    const isNoVote = (id: RaftPeerId): boolean =>
      this.#rejected.has(id) || this.#withoutLog.has(id);
    return majorityRejects(this.#conf, isNoVote) ? rejected : undefined;
  }

  /**
   * Everybody votes for this server, and those with an empty log are no majority of the members
   * that committed what there is: of each majority that committed something, one has its log still,
   * and votes for this server. Members that a change brings may all be without entries. Without
   * this, a change to members that need the vote of one with an empty log could leave the group
   * without a leader for ever.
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
   * The voter's log is older, so it does not refuse for the sake of its priority: it could not
   * lead. (It may be a listener that does not know yet that it was promoted.)
   */
  #isBehind({ lastEntry }: VoteReply): boolean {
    if (lastEntry === undefined || (lastEntry.term === 0 && lastEntry.index !== -1)) return false;
    return compareLastEntries(lastEntry, this.#lastEntry) < 0;
  }

  #hasMajority(): boolean {
    return hasMajority(this.#conf, (id) => this.#voted.has(id));
  }
}
