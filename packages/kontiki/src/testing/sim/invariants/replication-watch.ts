import type { RaftEngine } from '../../../core/types.js';
import { isDataStream } from '../../../proto/wire/log-entry.js';
import { RaftPeerRole } from '../../../protocol/peer.js';
import type { TermIndex } from '../../../protocol/term-index.js';
import type { DivisionInspection } from '../../../server/division/division-context.js';
import type { RaftLog } from '../../../storage/types.js';
import type { SeenBehaviour } from '../behaviours.js';
import { InvariantViolation } from './violation.js';

/** Global knowledge that a server is checked against. */
export interface GroupKnowledge {
  /** Whether the leader of a term had stepped down before it sent the request being handled. */
  isSentTooLate(leaderId: string, term: number): boolean;
  /** Records that a server reached a tracked behaviour. */
  readonly reached: (what: SeenBehaviour) => void;
  /** The lowest commit index among all members of a server's configuration. */
  committedByAll(engine: RaftEngine): number;
}

/** Evidence from a request that this server's log matches a leader's up to an entry. */
interface Proof {
  readonly shared: TermIndex;
  /** The commit index that the request supports. */
  readonly upTo: number;
}

/**
 * Observes the requests and replies passed to the engine and the log, for one incarnation of a
 * server. Some rules restrict a single call and cannot be checked from the state after an event.
 */
export class ReplicationWatch {
  /**
   * The first violation. Thrown outside the server, which would otherwise treat it as its own
   * failure.
   */
  violation: InvariantViolation | undefined;
  readonly #id: string;
  readonly #life: DivisionInspection;
  readonly #group: GroupKnowledge;
  readonly #snapshotIndex: () => number;
  #proofs: Proof[] = [];
  #provenIndex: number;
  /**
   * The role after the last event. A leader commits on its own, and may step down in the same
   * event.
   */
  #isLeader = false;
  /** The server's last term as leader. Its proposals may reach the log after it steps down. */
  #ownTerm = -1;
  /** The last entry of each received request that may still append to the log. */
  #arrived: TermIndex[] = [];

  constructor(
    id: string,
    life: DivisionInspection,
    group: GroupKnowledge,
    snapshotIndex: () => number,
  ) {
    this.#id = id;
    this.#life = life;
    this.#group = group;
    this.#snapshotIndex = snapshotIndex;
    this.#provenIndex = life.engine.commitIndex;
    this.#watchEngine(life.engine);
    this.#watchLog(life.log);
  }

  /** Checks after each event that a follower's commit index is backed by evidence (spec: I-12). */
  look(): void {
    const { engine } = this.#life;
    const { commitIndex } = engine;
    const wasLeader = this.#isLeader;
    this.#isLeader = engine.role === RaftPeerRole.LEADER;
    if (this.#isLeader) this.#ownTerm = engine.currentTerm;
    if (commitIndex > this.#provenIndex) {
      if (!this.#isLeader && !wasLeader) this.#lookForProof(commitIndex);
      this.#provenIndex = Math.max(this.#provenIndex, commitIndex);
    }
    if (this.violation !== undefined) throw this.violation;
  }

  #lookForProof(commitIndex: number): void {
    this.#settle();
    this.#check(commitIndex <= this.#provenIndex, 'I-12', () => {
      return `treats ${commitIndex} as committed; its leaders have proven ${this.#provenIndex}`;
    });
  }

  /** Accepts the evidence whose entries are now in the log. */
  #settle(): void {
    const { log } = this.#life;
    this.#proofs = this.#proofs.filter((proof) => !this.#isSettled(proof, log));
    this.#proofs = this.#proofs.filter(({ upTo }) => upTo > this.#provenIndex);
  }

  #watchEngine(engine: RaftEngine): void {
    const onAppendRequest = engine.onAppendRequest.bind(engine);
    engine.onAppendRequest = (requestId, request, nowMs) => {
      const { leaderId, leaderTerm, entries, previous, leaderCommit } = request;
      this.#check(!this.#group.isSentTooLate(leaderId, leaderTerm), 'I-25', () => {
        return `hears from ${leaderId} as leader of term ${leaderTerm}, who had stepped down`;
      });
      const last = entries.at(-1);
      if (last !== undefined) this.#arrived.push(last);
      // Entries that never reach the log prove nothing, but their previous entry still does.
      for (const shared of [previous, last]) {
        if (shared === undefined) continue;
        const upTo = Math.min(leaderCommit, shared.index);
        if (upTo > this.#provenIndex) this.#proofs.push({ shared, upTo });
      }
      onAppendRequest(requestId, request, nowMs);
    };
    const onAppendReply = engine.onAppendReply.bind(engine);
    engine.onAppendReply = (peerId, epoch, reply, nowMs) => {
      const before = engine.matchIndexOf(peerId) ?? -1;
      onAppendReply(peerId, epoch, reply, nowMs);
      if (!reply.isHeartbeat) return;
      const matchIndex = engine.matchIndexOf(peerId) ?? -1;
      // A follower that knows an entry to be committed has that entry.
      const proven = Math.max(before, Math.min(reply.followerCommit, engine.commitIndex));
      this.#check(matchIndex <= proven, 'I-11', () => {
        return `counts on ${peerId} for ${matchIndex} after a heartbeat that proves ${proven}`;
      });
    };
  }

  #watchLog(log: RaftLog): void {
    const { engine, config } = this.#life;
    const append = log.append.bind(log);
    const streams = new Map<number, number>();
    log.append = (entries, generation) => {
      for (const entry of entries) if (isDataStream(entry)) streams.set(entry.index, entry.term);
      const last = entries.at(-1);
      if (engine.role === RaftPeerRole.LEADER) this.#arrived = [];
      else if (last !== undefined && last.term !== this.#ownTerm) this.#lookAtOrder(last);
      return append(entries, generation);
    };
    const truncate = log.truncate.bind(log);
    log.truncate = (index, generation) => {
      const term = log.lastTermIndex?.term ?? 0;
      // A data stream that could not be fetched was never durable here, so never acknowledged.
      const isUnlinked = index > log.flushIndex && streams.get(index) === log.termAt(index);
      this.#check(term < engine.currentTerm || index > log.lastIndex || isUnlinked, 'I-24', () => {
        return `truncates entries of term ${term} at ${index} while their leader appends`;
      });
      // Evidence from one leader stays valid when the next leader replaces the entries it rested
      // on.
      this.#settle();
      truncate(index, generation);
    };
    const purge = log.purge.bind(log);
    log.purge = (index, force) => {
      const isOfAll = force !== true && !config.snapshot.purgeUptoSnapshotIndex;
      const limit = isOfAll ? this.#group.committedByAll(engine) : Number.POSITIVE_INFINITY;
      this.#check(force === true || index <= this.#snapshotIndex(), 'I-16', () => {
        return `purges up to ${index}, and its snapshot is at ${this.#snapshotIndex()}`;
      });
      this.#check(index <= limit, 'I-16', () => {
        return `purges up to ${index}, and a member knows of ${limit} at most`;
      });
      return purge(index, force);
    };
    const installSnapshot = log.installSnapshot.bind(log);
    log.installSnapshot = (snapshotIndex) => {
      this.#provenIndex = Math.max(this.#provenIndex, snapshotIndex);
      installSnapshot(snapshotIndex);
    };
  }

  /** Entries must be appended in the order in which their requests arrived (spec: I-24). */
  #lookAtOrder(last: TermIndex): void {
    const at = this.#arrived.findIndex(({ term, index }) => {
      return term === last.term && index === last.index;
    });
    this.#check(at >= 0, 'I-24', () => {
      return `appends (${last.term}, ${last.index}) after entries that arrived later`;
    });
    this.#arrived.splice(0, at + 1);
  }

  /** Whether the evidence has been used. A composed request may still be waiting to be appended. */
  #isSettled({ shared, upTo }: Proof, log: RaftLog): boolean {
    const isShared = log.termAt(shared.index) === shared.term || shared.index < log.startIndex;
    if (isShared) this.#provenIndex = Math.max(this.#provenIndex, upTo);
    return isShared;
  }

  #check(holds: boolean, invariant: string, message: () => string): void {
    if (holds || this.violation !== undefined) return;
    this.violation = new InvariantViolation(invariant, `${this.#id} ${message()}`);
  }
}
