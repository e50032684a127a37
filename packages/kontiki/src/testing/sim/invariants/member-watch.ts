import type { RaftConfiguration } from '../../../protocol/configuration.js';
import { RaftPeerRole } from '../../../protocol/peer.js';
import type { TermIndex } from '../../../protocol/term-index.js';
import type { Division } from '../../../server/division/division.js';
import type { DivisionInspection } from '../../../server/division/division-context.js';
import { isProgrammingError } from '../behaviours.js';
import { DurableState } from '../disk/durable-state.js';
import type { Departure } from '../network/sim-stream.js';
import type { SimMember } from '../sim-member.js';
import type { AgreedLog } from './agreed-log.js';
import type { ApplyWatch } from './apply-watch.js';
import { LogBeliefs } from './log-beliefs.js';
import { brokenPromise, type Sender } from './promises.js';
import { ReadBeliefs, type ReadTruth } from './read-beliefs.js';
import { type GroupKnowledge, ReplicationWatch } from './replication-watch.js';
import { RestartLease } from './restart-lease.js';
import { RetryBeliefs } from './retry-beliefs.js';
import { check, InvariantViolation } from './violation.js';

const SEGMENT = /\/log_\w+(-\d+)?$/;

/** Tracks and checks the state of one server across its restarts. */
export class MemberWatch {
  readonly member: SimMember;
  /** The last entry that the server reported as durable. */
  durable: TermIndex | undefined;
  /** The highest indices that the server has ever had, across restarts. */
  readonly most = { durable: -1, committed: -1, applied: -1 };
  /** Incremented on every change that affects the checks of replication levels. */
  changes = 0;
  /** The apply checker of the current incarnation. */
  applies: ApplyWatch | undefined;
  /** The term in which the server is leader, if it is. */
  leaderTerm: number | undefined;
  readonly #agreed: AgreedLog;
  readonly #group: GroupKnowledge & ReadTruth;
  readonly #votes = new Map<number, string>();
  /** Whether the log is fsynced before it is reported as flushed. */
  #isSynced = true;
  /** The highest snapshot index that the log has ever started after. */
  #snapshotIndex = -1;
  #persistedTerm = 0;
  #votedFor: string | undefined;
  #life: DivisionInspection | undefined;
  /** The engine as it was when the server went down. */
  #before: DivisionInspection['engine'] | undefined;
  #replication: ReplicationWatch | undefined;
  #beliefs: { log: LogBeliefs; reads: ReadBeliefs; retries: RetryBeliefs } | undefined;
  #restartLease: RestartLease | undefined;
  #sender: Sender | undefined;
  /** Thrown after the event, outside of the server that sent the message. */
  #brokenPromise: InvariantViolation | undefined;
  #commitIndex = -1;
  #appliedIndex = -1;
  #last: TermIndex | undefined;
  #configuration: RaftConfiguration | undefined;

  constructor(member: SimMember, agreed: AgreedLog, group: GroupKnowledge & ReadTruth) {
    this.member = member;
    this.#agreed = agreed;
    this.#group = group;
  }

  /** Called when the server goes down, which ends its leadership. */
  ended(): void {
    this.#before = this.#life?.engine ?? this.#before;
    this.#life = undefined;
    this.leaderTerm = undefined;
  }

  /** Called when the server sends a message. */
  sends(message: Departure): void {
    if (this.#life === undefined || this.#sender === undefined) return;
    if (message.isRequest && message.path.endsWith('/readIndex')) this.#beliefs?.reads.asked();
    this.#brokenPromise ??= brokenPromise(this.#sender, message);
  }

  /** Whether the disk has this entry. Also true if that is unknown, as within a snapshot. */
  mayHold({ term, index }: TermIndex): boolean {
    const { disk } = this.#sender ?? {};
    if (disk === undefined || index <= this.#snapshotIndex || !this.#isDiskReliable) return true;
    return disk.termAt(index) === term;
  }

  get #isDiskReliable(): boolean {
    const { isRotten, isLost } = this.member;
    return !isRotten && !isLost && this.#isSynced;
  }

  /** The last term that the server persisted. */
  get persistedTerm(): number {
    return this.#persistedTerm;
  }

  /**
   * Checks the changes since the last event, and returns whether the server became leader. This is
   * a hot path, so violations are reported in separate methods: their closures would allocate even
   * when nothing is wrong.
   */
  look(division: Division, life: DivisionInspection, nowMs: number): boolean {
    const { failure } = division;
    if (isProgrammingError(failure)) {
      throw new InvariantViolation('own acts', failure.message, { cause: failure });
    }
    if (this.#brokenPromise !== undefined) throw this.#brokenPromise;
    if (life !== this.#life) this.#begin(division, life);
    this.#replication?.look();
    this.applies?.look();
    const { term, votedFor } = life.storage.metadata;
    if (term !== this.#persistedTerm || votedFor !== this.#votedFor) {
      this.#lookAtVote(term, votedFor);
    }
    this.#lookAtLog(life, division);
    const { commitIndex, appliedIndex } = life.engine;
    if (commitIndex !== this.#commitIndex || appliedIndex !== this.#appliedIndex) {
      this.#lookAtCommit(life, nowMs);
    }
    this.#snapshotIndex = Math.max(this.#snapshotIndex, life.log.startIndex - 1);
    this.#beliefs?.log.look();
    this.#beliefs?.reads.look();
    this.#beliefs?.retries.look(nowMs);
    this.#restartLease?.look();
    return this.#lookAtRole(life);
  }

  #watchBeliefs(division: Division, life: DivisionInspection): void {
    const { groupId, stateMachine, remoteReadIndices } = division;
    const { id } = this.member;
    const disk = new DurableState(this.member.disk, life.storage.currentDirectory);
    this.#isSynced = !life.config.log.unsafeFlushEnabled;
    const log = new LogBeliefs(life, {
      id,
      disk,
      isDiskReliable: () => this.#isDiskReliable,
      latestSnapshot: () => stateMachine.getLatestSnapshot(),
    });
    const reads = new ReadBeliefs(id, life, this.#group);
    if (remoteReadIndices !== undefined) reads.watchFollowerReads(remoteReadIndices);
    this.#beliefs = { log, reads, retries: new RetryBeliefs(id, life, this.#agreed) };
    const currentTerm = () => life.engine.currentTerm;
    const missingAt = (index: number) => log.missingAt(index);
    const termAt = (index: number) => life.engine.termAt(index);
    this.#sender = { id, groupId, disk, currentTerm, missingAt, termAt };
  }

  /**
   * A restarted server relies on everything it found in its log, so all of it must be durable
   * (spec: I-3).
   */
  #lookAtDisk(groupUuid: string): void {
    for (const [path, file] of this.member.disk.tree.files()) {
      if (!SEGMENT.test(path) || !path.includes(groupUuid)) continue;
      check(file.isFullyDurable, 'I-3', () => {
        return `${this.member.id} relies on entries in ${path} that a power failure would lose`;
      });
    }
  }

  /** After a restart, everything that was durable must still be there (spec: I-3). */
  #begin(division: Division, life: DivisionInspection): void {
    this.#life = life;
    this.#commitIndex = -1;
    this.#appliedIndex = -1;
    this.#last = undefined;
    this.leaderTerm = undefined;
    const { stateMachine, groupId } = division;
    this.#lookAtDisk(groupId.uuid);
    this.#watchBeliefs(division, life);
    const { id, process } = this.member;
    this.#restartLease = process && new RestartLease(id, life, process.clock.nowMs());
    this.#replication = new ReplicationWatch(
      id,
      life,
      this.#group,
      () => stateMachine.getLatestSnapshot()?.termIndex.index ?? -1,
    );
    const { durable } = this;
    if (durable === undefined) return;
    const { log, engine } = life;
    const term = engine.termAt(durable.index);
    const isCovered = durable.index < log.startIndex && engine.commitIndex >= durable.index;
    // A state machine that fetches its own snapshot has it before the log is notified.
    const snapshot = stateMachine.getLatestSnapshot()?.termIndex;
    const replaced = snapshot && this.#before?.termAt(snapshot.index);
    const isRefuted = replaced !== undefined && replaced !== snapshot?.term;
    check(term === durable.term || isCovered || isRefuted, 'I-3', () => {
      const found = term === undefined ? `the log ends at ${log.lastIndex}` : `it is of ${term}`;
      return `${this.member.id} lost durable entry (${durable.term}, ${durable.index}): ${found}`;
    });
  }

  /** Spec: I-2. */
  #lookAtVote(term: number, votedFor: string | undefined): void {
    const { id } = this.member;
    this.#votedFor = votedFor;
    if (term !== this.#persistedTerm) {
      check(term > this.#persistedTerm, 'I-2', () => {
        return `${id} goes back from term ${this.#persistedTerm} to ${term}`;
      });
      this.#persistedTerm = term;
    }
    if (votedFor === undefined) return;
    const before = this.#votes.get(term);
    if (before === undefined) this.#votes.set(term, votedFor);
    else check(before === votedFor, 'I-2', () => `${id} votes for ${before} and ${votedFor}`);
  }

  #lookAtLog(life: DivisionInspection, division: Division): void {
    const { log, engine } = life;
    const { flushIndex } = engine;
    const wasDurable = this.durable?.index ?? -1;
    if (this.durable?.index !== flushIndex) {
      const term = engine.termAt(flushIndex);
      this.durable = term === undefined ? undefined : { term, index: flushIndex };
      this.changes++;
      this.most.durable = Math.max(this.most.durable, flushIndex);
    }
    const { lastIndex } = log;
    const last = this.#last;
    if (last?.index !== lastIndex || log.termAt(lastIndex) !== last.term) {
      this.#lookAtEntries(life, wasDurable);
      this.#lookAtLimits(life, division);
    }
  }

  /** A leader must not exceed its limit of pending writes (spec: consensus 7.3). */
  #lookAtLimits({ config }: DivisionInspection, division: Division): void {
    const { permits = 0 } = division.outstanding;
    check(permits <= config.writeElementLimit, 'bounded queues', () => {
      return `${this.member.id} has ${permits} writes, and may have ${config.writeElementLimit}`;
    });
  }

  /** Spec: I-4, I-5. */
  #lookAtEntries({ log, engine }: DivisionInspection, wasDurable: number): void {
    const { lastIndex, startIndex } = log;
    const last = this.#last;
    let from = Math.max(startIndex, (last?.index ?? -1) + 1);
    const isCut =
      last !== undefined && last.index >= startIndex && log.termAt(last.index) !== last.term;
    if (isCut) {
      this.#group.reached('conflict truncated');
      // A leader that cannot fetch a data stream steps down, and then drops what is not durable.
      const hasGivenUp = engine.role !== RaftPeerRole.LEADER && lastIndex >= wasDurable;
      check(this.leaderTerm !== engine.currentTerm || hasGivenUp, 'I-4', () => {
        return (
          `${this.member.id} truncates its log at ${last.index} as leader of term ` +
          `${this.leaderTerm}`
        );
      });
      from = Math.max(startIndex, this.#commitIndex + 1);
    }
    for (let index = from; index <= lastIndex; index++) {
      this.#agreed.entered(this.member.id, log, index);
    }
    const term = log.termAt(lastIndex);
    this.#last = term === undefined ? undefined : { term, index: lastIndex };
  }

  /** Spec: I-7, I-8. */
  #lookAtCommit({ log, engine }: DivisionInspection, nowMs: number): void {
    const { commitIndex, appliedIndex } = engine;
    const { id } = this.member;
    check(commitIndex >= this.#commitIndex, 'I-8', () => {
      return `the commit index of ${id} goes back from ${this.#commitIndex} to ${commitIndex}`;
    });
    check(appliedIndex <= commitIndex, 'I-8', () => {
      return `${id} has applied ${appliedIndex}, but only ${commitIndex} is committed`;
    });
    check(appliedIndex >= this.#appliedIndex, 'I-7', () => `${id} applies ${appliedIndex} again`);
    const from = Math.max(log.startIndex, this.#commitIndex + 1);
    const inTerm = engine.currentTerm;
    this.#agreed.committed(id, log, [from, commitIndex], { inTerm, nowMs });
    this.#commitIndex = commitIndex;
    this.#appliedIndex = appliedIndex;
    this.changes++;
    this.most.committed = Math.max(this.most.committed, commitIndex);
    this.most.applied = Math.max(this.most.applied, appliedIndex);
  }

  #lookAtRole({ engine }: DivisionInspection): boolean {
    const { configuration } = engine;
    if (configuration !== this.#configuration) {
      this.#configuration = configuration;
      this.changes++;
    }
    const term = engine.role === RaftPeerRole.LEADER ? engine.currentTerm : undefined;
    if (term === this.leaderTerm) return false;
    this.leaderTerm = term;
    this.changes++;
    return term !== undefined;
  }
}
