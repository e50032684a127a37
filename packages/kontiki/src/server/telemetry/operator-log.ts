import { withEvent } from '../../common/log-events.js';
import type { Logger } from '../../common/logger.js';
import type { VoteRequest } from '../../core/messages.js';
import { isMisrouted, isOtherGroup } from '../../protocol/misrouting.js';
import { RaftPeerRole, roleName } from '../../protocol/peer.js';
import { INVALID_INDEX } from '../../protocol/term-index.js';

/** A division's state when it opens. */
export interface OpenedState {
  readonly term: number;
  readonly startIndex: number;
  /** -1 when there is no entry. */
  readonly lastIndex: number;
  /** -1 when there is no snapshot. */
  readonly snapshotIndex: number;
}

/**
 * Logs a division's events for operators. Repeating problems, such as elections without a quorum or
 * calls to a peer that is down, are logged once and then at debug level.
 */
export class OperatorLog {
  readonly #logger: Logger;
  /** The last failure of each unresponsive peer; cleared when this server stops calling peers. */
  readonly #silentPeers = new Map<string, string>();
  /** Unresponsive peers whose address led to another server; logged once until they reply. */
  readonly #misrouted = new Set<string>();
  /** True if an election has been logged since the last known leader. */
  #isElecting = false;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** The peers whose last call failed, with the reason. */
  get failures(): ReadonlyMap<string, string> {
    return this.#silentPeers;
  }

  opened(state: OpenedState): void {
    const { term, startIndex, lastIndex, snapshotIndex } = state;
    const entries = lastIndex < startIndex ? 'no entries' : `entries ${startIndex} to ${lastIndex}`;
    const snapshot = snapshotIndex === INVALID_INDEX ? '' : `, snapshot at ${snapshotIndex}`;
    this.#logger.log('info', `opened at term ${term} with ${entries}${snapshot}`);
  }

  roleChanged(role: RaftPeerRole, term: number, reason: string | undefined): void {
    const isElection = role === RaftPeerRole.CANDIDATE || role === RaftPeerRole.FOLLOWER;
    const isRepeated = this.#isElecting && isElection && reason === undefined;
    const why = reason === undefined ? '' : ` (${reason})`;
    const name = roleName(role);
    const fields = withEvent({ code: 'role-changed', role: name });
    this.#logger.log(isRepeated ? 'debug' : 'info', `${name} at term ${term}${why}`, fields);
    this.#isElecting = isElection && (this.#isElecting || role === RaftPeerRole.CANDIDATE);
  }

  follows(leaderId: string, term: number): void {
    this.#isElecting = false;
    // A follower calls no peers, so it would never see them recover.
    this.#silentPeers.clear();
    this.#misrouted.clear();
    const fields = withEvent({ code: 'leader-followed' });
    this.#logger.log('info', `follows ${leaderId}, the leader of term ${term}`, fields);
  }

  /** Refusals are part of most elections, and a cut-off candidate asks again and again. */
  voteRefused(request: VoteRequest, reason: string): void {
    const { preVote, candidateId, candidateTerm } = request;
    const what = `${preVote ? 'pre-vote' : 'vote'} for ${candidateId} at term ${candidateTerm}`;
    this.#logger.log('debug', `refuses the ${what}: ${reason}`);
  }

  noLeaderForLong(): void {
    this.#logger.log(
      'warn',
      'there is no leader: it takes a majority of the group, up and in reach',
    );
  }

  /** Records a failed call to a peer. */
  peerFailed(peerId: string, reason: string): void {
    // The identity check has logged its own refusals.
    const isKnown = this.#silentPeers.has(peerId) || isOtherGroup(reason);
    this.#silentPeers.set(peerId, reason);
    if (isMisrouted(reason) && !this.#misrouted.has(peerId)) {
      this.#misrouted.add(peerId);
      const what = `${peerId} does not count toward a majority`;
      const problem = `${what}: its address leads to another server`;
      this.#logger.log('error', `${what}: ${reason}`, withEvent({ code: 'advice-given', problem }));
      return;
    }
    const fields = withEvent({ code: 'peer-failed', peerId, reason });
    this.#logger.log(isKnown ? 'debug' : 'warn', `no answer from ${peerId}: ${reason}`, fields);
  }

  peerReplied(peerId: string): void {
    if (!this.#silentPeers.delete(peerId)) return;
    this.#misrouted.delete(peerId);
    this.#logger.log(
      'info',
      `${peerId} answers again`,
      withEvent({ code: 'peer-replied', peerId }),
    );
  }
}
