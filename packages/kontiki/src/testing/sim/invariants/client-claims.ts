import type { RaftConfiguration } from '../../../protocol/configuration.js';
import { type RaftClientReply, ReplicationLevel } from '../../../protocol/requests.js';
import type { ClientObserver } from '../clients/sim-client.js';
import { type AgreedLog, callKey } from './agreed-log.js';
import type { MemberWatch } from './member-watch.js';
import { check } from './violation.js';

const NONE = Number.NEGATIVE_INFINITY;

/**
 * Checks what servers claim in replies to clients against their actual state (spec: I-18, I-20).
 */
export class ClientClaims implements ClientObserver {
  readonly read: ClientObserver['read'];
  /** The highest index of a write that a client has a reply for. */
  acknowledgedIndex = -1;
  readonly #agreed: AgreedLog;
  readonly #claims: (() => void)[] = [];
  /** The highest index that each replication level has ever reached. */
  readonly #reached = new Map<ReplicationLevel, number>();
  /** A scratch buffer for `note`, which is called after most events. */
  readonly #committed: number[] = [];

  /** `read` is called with the server that served a linearizable read. */
  constructor(agreed: AgreedLog, read: (serverId: string) => void) {
    this.#agreed = agreed;
    this.read = ({ serverId }) => read(serverId);
  }

  /** Throws InvariantViolation if a claim was false. */
  examine(): void {
    if (this.#claims.length === 0) return;
    for (const claim of this.#claims.splice(0)) claim();
  }

  /**
   * Records the current indices of a leader's voters. A level that was reached once stays reached.
   */
  note({ cur }: RaftConfiguration, watchOf: (id: string) => MemberWatch | undefined): void {
    const committed = this.#committed;
    // Setting the length is slow, even if it does not change.
    if (committed.length !== cur.voters.length) committed.length = cur.voters.length;
    let durable = Number.POSITIVE_INFINITY;
    for (let i = 0; i < cur.voters.length; i++) {
      const most = watchOf(cur.voters[i]?.id ?? '')?.most;
      durable = Math.min(durable, most?.durable ?? NONE);
      insert(committed, i, most?.committed ?? NONE);
    }
    this.#raise(ReplicationLevel.ALL, durable);
    this.#raise(ReplicationLevel.ALL_COMMITTED, committed[0] ?? NONE);
    const majority = committed[(committed.length - 1) >> 1] ?? NONE;
    this.#raise(ReplicationLevel.MAJORITY_COMMITTED, majority);
  }

  /** Queues a claim to be checked after this event. */
  add(claim: () => void): void {
    this.#claims.push(claim);
  }

  wrote({ clientId, callId, logIndex }: RaftClientReply): void {
    this.acknowledgedIndex = Math.max(this.acknowledgedIndex, logIndex);
    this.#claims.push(() => {
      const index = this.#agreed.indexOf(callKey(clientId.bytes, callId));
      const { last } = this.#agreed;
      const text = `a reply to a client puts its write at ${logIndex}`;
      check(index === undefined || index === logIndex, 'I-18', () => `${text}: it is at ${index}`);
      check(logIndex <= last.index, 'I-18', () => `${text}: only ${last.index} is committed`);
    });
  }

  ordered(earlierIndex: number, laterIndex: number): void {
    this.#claims.push(() => {
      check(earlierIndex < laterIndex, 'call order', () => {
        return `an ordered write is at ${laterIndex}, and an earlier one at ${earlierIndex}`;
      });
    });
  }

  replicated(level: ReplicationLevel, index: number): void {
    // Clients open their sliding window with a watch on index 0, which waits for nothing.
    if (index === 0) return;
    this.#claims.push(() => {
      const isOfCommit = level === ReplicationLevel.MAJORITY;
      const reached = isOfCommit ? this.#agreed.last.index : this.#reached.get(level);
      check(index <= (reached ?? NONE), 'I-20', () => {
        return `a reply claims that level ${level} has reached ${index}: it is at ${reached}`;
      });
    });
  }

  #raise(level: ReplicationLevel, index: number): void {
    if (index > (this.#reached.get(level) ?? NONE)) this.#reached.set(level, index);
  }
}

/** Inserts a value in order among the first `count` elements of `ascending`. */
function insert(ascending: number[], count: number, value: number): void {
  let at = count;
  for (let before = ascending[at - 1]; before !== undefined && before > value; ) {
    ascending[at--] = before;
    before = ascending[at - 1];
  }
  ascending[at] = value;
}
