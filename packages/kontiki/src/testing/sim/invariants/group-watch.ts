import type { RaftEngine } from '../../../core/types.js';
import { allPeers } from '../../../protocol/configuration.js';
import type { StateMachine } from '../../../statemachine/types.js';
import type { SeenBehaviour } from '../behaviours.js';
import type { Delivery, Departure } from '../network/sim-stream.js';
import type { SimMember } from '../sim-member.js';
import { AgreedLog } from './agreed-log.js';
import { ApplyWatch } from './apply-watch.js';
import { ClientClaims } from './client-claims.js';
import { Departures } from './departures.js';
import { mixedHistories } from './histories.js';
import { LeaderWatch, voterSets } from './leader-watch.js';
import { MemberWatch } from './member-watch.js';
import { MoveWatch } from './move-watch.js';
import type { ReadTruth } from './read-beliefs.js';
import type { GroupKnowledge } from './replication-watch.js';
import { TransferWatch } from './transfer-watch.js';
import { check, type InvariantViolation } from './violation.js';

/**
 * Checks the invariants of a group (spec: consensus 10) after every event of one of its servers.
 * Observations are kept across restarts.
 */
export class GroupWatch implements GroupKnowledge, ReadTruth {
  readonly agreed = new AgreedLog();
  readonly claims = new ClientClaims(this.agreed, (id) => this.#servedRead(id));
  readonly departures = new Departures();
  readonly #transfers = new TransferWatch();
  readonly #moves = new MoveWatch();
  readonly #watches = new Map<string, MemberWatch>();
  readonly #watchNamed = (id: string): MemberWatch | undefined => this.#watches.get(id);
  /** The checkers of the current leaders. */
  readonly #leaderWatches = new Map<MemberWatch, LeaderWatch>();
  readonly #leaders = new Map<number, string>();
  #lastLeaderTerm = 0;
  /** When each server was last seen as leader. */
  readonly #lastLedMs = new Map<string, number>();
  /** When the leaders of earlier terms stepped down. */
  readonly #deposedMs = new Map<number, number>();
  /** Called when a server reaches a tracked behaviour. */
  reached: (what: SeenBehaviour) => void = () => undefined;
  /** The message that is being delivered. */
  delivery: Delivery | undefined;
  /** A violation found in a message. Thrown after the event, outside the server that sent it. */
  violation: InvariantViolation | undefined;
  #checkedCommit = -1;

  /** Checks a reply to an operator that says leadership was transferred to this server. */
  transferred(id: string, sinceMs: number): void {
    this.claims.add(() => {
      const led = this.#lastLedMs.get(id) ?? -1;
      // A frozen leader still counts as leader.
      const leads = this.#watches.get(id)?.leaderTerm !== undefined;
      check(leads || led >= sinceMs, 'own acts', () => {
        return `a reply claims a transfer to ${id}, which never became leader`;
      });
    });
  }

  /** Called when this server has served a linearizable read. */
  #servedRead(id: string): void {
    const { member } = this.#watches.get(id) ?? {};
    const engine = member?.division?.inspection?.engine;
    const nowMs = member?.process?.clock.nowMs();
    if (nowMs !== undefined && engine?.hasLease(nowMs)) this.reached('lease read served');
  }

  /** Checks a server after one of its events. Throws InvariantViolation. */
  look(member: SimMember, nowMs: number): void {
    const watch = this.#watchOf(member);
    const { changes, leaderTerm } = watch;
    const { division } = member;
    const life = division?.inspection;
    const isElected =
      division !== undefined && life !== undefined && watch.look(division, life, nowMs);
    if (leaderTerm !== undefined && leaderTerm !== watch.leaderTerm) {
      this.#deposedMs.set(leaderTerm, nowMs);
    }
    if (isElected) this.#lookAtLeader(watch);
    if (life !== undefined) this.departures.note(life.engine);
    if (division?.lifeCycleState === 'CLOSED' && member.hasLeft) this.departures.left(member.id);
    // Also covers a leader that steps down in this event, after replying to its clients.
    if (watch.changes !== changes) this.#noteLevels();
    if (watch.leaderTerm === undefined) this.#leaderWatches.delete(watch);
    else {
      this.#lastLedMs.set(member.id, nowMs);
      if (this.agreed.last.index > this.#checkedCommit) this.#lookAtCommit(watch);
      if (life !== undefined) this.#leaderWatches.get(watch)?.look(life.engine);
      if (this.#leaderWatches.size > 1) this.#lookAtLeases();
    }
  }

  #noteLevels(): void {
    for (const leader of this.#leaderWatches.keys()) {
      const configuration = leader.member.division?.configuration;
      if (configuration !== undefined) this.claims.note(configuration, this.#watchNamed);
    }
  }

  /** Starts checking the new, still empty state machine of a starting server. */
  applies(member: SimMember, machine: StateMachine): void {
    this.#watchOf(member).applies = new ApplyWatch(member.id, machine, this.agreed);
  }

  /** Called when this server's process has ended. */
  ended(member: SimMember): void {
    const watch = this.#watchOf(member);
    watch.ended();
    this.#leaderWatches.delete(watch);
  }

  /** Called when any process sends a message. */
  sends(message: Departure): void {
    this.violation ??= mixedHistories(message) ?? this.#transfers.check(message);
    this.violation ??= this.#moves.check(message);
    const watch = this.#watches.get(message.from.host);
    if (watch?.member.process === message.from) watch.sends(message);
  }

  committedIndex(): number {
    return this.agreed.last.index;
  }

  acknowledgedIndex(): number {
    return this.claims.acknowledgedIndex;
  }

  sender(): string | undefined {
    return this.delivery?.from;
  }

  /** Spec: I-25. */
  isSentTooLate(leaderId: string, term: number): boolean {
    const { from, sentUs } = this.delivery ?? {};
    const deposedMs = this.#deposedMs.get(term);
    if (from !== leaderId || sentUs === undefined || deposedMs === undefined) return false;
    return sentUs / 1000 > deposedMs;
  }

  /** Spec: I-16. */
  committedByAll({ configuration }: RaftEngine): number {
    const known = allPeers(configuration).map(({ id }) => this.#watches.get(id)?.most.committed);
    return Math.min(...known.map((index) => index ?? -1));
  }

  /** The number of terms that had a leader. */
  get leaderTerms(): number {
    return this.#leaders.size;
  }

  #watchOf(member: SimMember): MemberWatch {
    let watch = this.#watches.get(member.id);
    if (watch === undefined) {
      watch = new MemberWatch(member, this.agreed, this);
      this.#watches.set(member.id, watch);
    }
    return watch;
  }

  /** Spec: I-1, I-6. */
  #lookAtLeader(watch: MemberWatch): void {
    const { member, leaderTerm = 0 } = watch;
    this.#leaderWatches.set(watch, new LeaderWatch(watch, this.agreed, this.#watchNamed));
    const other = this.#leaders.get(leaderTerm);
    check(other === undefined || other === member.id, 'I-1', () => {
      return `${other} and ${member.id} both lead in term ${leaderTerm}`;
    });
    this.#leaders.set(leaderTerm, member.id);
    this.#lastLeaderTerm = Math.max(this.#lastLeaderTerm, leaderTerm);
    if ((member.division?.inspection?.log.startIndex ?? 0) > 0) {
      this.reached('elected after a snapshot');
    }
    const { last } = this.agreed;
    if (last.inTerm < leaderTerm) this.#lookForCommitted(member, leaderTerm);
  }

  /**
   * A leader with a lease would serve a read now, so it must know every committed entry, and no
   * later leader may exist (spec: I-19, I-21).
   */
  #lookAtLeases(): void {
    const holders = [...this.#leaderWatches.keys()].filter(({ member }) => {
      const nowMs = member.process?.clock.nowMs();
      const engine = member.division?.inspection?.engine;
      return nowMs !== undefined && engine?.hasLease(nowMs) === true;
    });
    check(holders.length < 2, 'I-21', () => {
      return `${holders.map(({ member }) => member.id).join(' and ')} have leases at once`;
    });
    const { last } = this.agreed;
    for (const { member, leaderTerm = 0 } of holders) {
      check(leaderTerm >= this.#lastLeaderTerm, 'I-21', () => {
        return `${member.id} has a lease, and term ${this.#lastLeaderTerm} has a leader, too`;
      });
      check(leaderTerm >= last.inTerm, 'I-19', () => {
        return (
          `${member.id} has a lease in term ${leaderTerm}, and does not know of entry ` +
          `(${last.term}, ${last.index}), which is committed`
        );
      });
    }
  }

  /** The leader's log must hold the last committed entry, and therefore all earlier ones. */
  #lookForCommitted(member: SimMember, leaderTerm: number): void {
    const life = member.division?.inspection;
    const { last } = this.agreed;
    if (life === undefined || last.index < life.log.startIndex) return;
    const term = life.log.termAt(last.index);
    check(term === last.term, 'I-6', () => {
      const found = term === undefined ? 'has no such entry' : `has one of term ${term}`;
      return (
        `entry (${last.term}, ${last.index}) was committed in term ${last.inTerm}, but ` +
        `${member.id}, which leads term ${leaderTerm}, ${found}`
      );
    });
  }

  /** Spec: I-9, and I-6 for existing leaders of later terms. */
  #lookAtCommit({ member, leaderTerm = 0 }: MemberWatch): void {
    const { last } = this.agreed;
    const engine = member.division?.inspection?.engine;
    if (engine === undefined) return;
    this.#checkedCommit = last.index;
    if (last.inTerm !== leaderTerm) return;
    for (const watch of this.#watches.values()) {
      const isLater = watch.leaderTerm !== undefined && watch.leaderTerm > leaderTerm;
      if (isLater) this.#lookForCommitted(watch.member, watch.leaderTerm ?? 0);
    }
    const { configuration } = engine;
    for (const voters of voterSets(configuration)) {
      const holders = voters.filter((id) => this.#holds(id, last.index));
      check(2 * holders.length > voters.length, 'I-9', () => {
        return (
          `${member.id} commits ${last.index}, which is durable only on ` +
          `${holders.join(', ') || 'no voter'}`
        );
      });
    }
  }

  #holds(id: string, index: number): boolean {
    const { member, durable } = this.#watches.get(id) ?? {};
    if (durable === undefined || durable.index < index) return false;
    const term = member?.division?.inspection?.log.termAt(index);
    return term === undefined || term === this.agreed.committedTermAt(index);
  }
}
