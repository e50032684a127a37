import { messageOf } from '#src/common/errors.js';
import { decodeRequestVoteReply } from '#src/proto/convert/index.js';
import { decodeAppendEntriesReply } from '#src/proto/wire/index.js';
import { BaseStateMachine } from '#src/statemachine/index.js';
import type { TransactionContext } from '#src/statemachine/types.js';
import { OtherHistoryError } from '#src/storage/errors.js';
import { bytes, text } from '#src/testing/recording-state-machine.js';
import { check, InvariantViolation } from '#src/testing/sim/invariants/violation.js';
import type { Departure } from '#src/testing/sim/network/sim-stream.js';
import type { SimMember } from '#src/testing/sim/sim-member.js';

const INVARIANT = 'one history';

/** Its state is its history: every write, each of which is unique. */
export class HistoryMachine extends BaseStateMachine {
  writes: string[] = [];

  override applyTransaction(context: TransactionContext): undefined {
    this.writes.push(text(context.logData));
  }

  override takeSnapshot(): Promise<number> {
    return this.saveSnapshot(bytes(JSON.stringify(this.writes)));
  }

  protected override restore(content: Uint8Array): void {
    this.writes = JSON.parse(text(content)) as string[];
  }
}

export function writesOf({ division }: SimMember): readonly string[] {
  return (division?.stateMachine as HistoryMachine | undefined)?.writes ?? [];
}

export const agree = (a: readonly string[], b: readonly string[]): boolean =>
  a.every((write, position) => position >= b.length || write === b[position]);

function supports({ path, bytes: reply }: Departure): string | undefined {
  if (path.endsWith('/requestVote')) {
    return decodeRequestVoteReply(reply).granted ? 'votes for' : undefined;
  }
  if (!path.endsWith('/appendEntries')) return undefined;
  const { success, isHeartbeat } = decodeAppendEntriesReply(reply);
  return success && !isHeartbeat ? 'acknowledges entries of' : undefined;
}

/** Compares what the state machines have applied, without any knowledge of terms or lineages. */
export class HistoryWatch {
  /** Members that have stopped because of their history. */
  readonly stopped = new Set<SimMember>();
  /** Whether the operator has made two histories possible. */
  mayFork = false;
  readonly #members: readonly SimMember[];
  /** The longest history that each member has applied, and must know to be committed. */
  readonly #applied = new Map<SimMember, readonly string[]>();
  #violation: InvariantViolation | undefined;

  constructor(members: readonly SimMember[]) {
    this.#members = members;
  }

  /** After a kill a member may not know what was committed; after a restore it has forgotten. */
  forget(member: SimMember): void {
    this.#applied.delete(member);
  }

  sends(message: Departure): void {
    const [from, to] = [message.from, message.to].map((process) =>
      this.#members.find((member) => member.process === process),
    );
    if (message.isRequest || from === undefined || to === undefined) return;
    const what = supports(message);
    if (what === undefined || agree(writesOf(from), writesOf(to))) return;
    const text = `${from.id} ${what} ${to.id}, which has applied other writes`;
    this.#violation ??= new InvariantViolation(INVARIANT, text);
  }

  /** Runs after each event of a member. Throws InvariantViolation. */
  look(member: SimMember): void {
    if (this.#violation !== undefined) throw this.#violation;
    const { id, endedBy, division } = member;
    if (endedBy !== undefined) {
      check(endedBy instanceof OtherHistoryError, 'own acts', () => `${id}: ${messageOf(endedBy)}`);
      check(this.mayFork, INVARIANT, () => `${id} stops without a cause: ${messageOf(endedBy)}`);
      // Only a closed division has recorded its stop.
      if (division?.lifeCycleState === 'CLOSED') this.stopped.add(member);
    }
    if (division?.lifeCycleState === 'RUNNING') {
      check(!this.stopped.has(member), INVARIANT, () => `${id} has stopped, and runs again`);
    }
    const [before = [], now] = [this.#applied.get(member), writesOf(member)];
    check(agree(before, now), INVARIANT, () => `${id} has replaced writes that it had applied`);
    if (now.length > before.length) this.#applied.set(member, [...now]);
  }
}
