import { messageOf } from '../../common/errors.js';
import type { StateMachineBody } from '../../proto/wire/types.js';
import { RaftException, StateMachineException } from '../../protocol/exceptions.js';
import { INITIAL_TERM_INDEX } from '../../protocol/term-index.js';
import { BaseStateMachine } from '../../statemachine/base-state-machine.js';
import type { TransactionContext } from '../../statemachine/types.js';
import { evaluate } from './expression.js';
import {
  assignmentText,
  decodeAssignment,
  decodeExpression,
  decodeWholeAssignment,
  encodeValue,
} from './messages.js';
import { decodeArithmeticSnapshot, encodeArithmeticSnapshot } from './snapshot.js';

/**
 * Variables with values, assigned by expressions. Messages and snapshots are
 * those of the Java example. An assignment that cannot be carried out fails for its client, and
 * changes nothing; the servers of Ratis end there.
 */
export class ArithmeticStateMachine extends BaseStateMachine {
  #variables = new Map<string, number>();

  get variables(): ReadonlyMap<string, number> {
    return this.#variables;
  }

  /** Refuses what is no assignment. */
  override startTransaction(context: TransactionContext): void {
    try {
      decodeWholeAssignment(context.logData);
    } catch (error) {
      if (!(error instanceof RaftException)) throw error;
      context.exception = error;
    }
  }

  override applyTransaction(context: TransactionContext): Uint8Array {
    return encodeValue(definitely(() => this.#assign(context.logData)));
  }

  /** Evaluates an expression. */
  override query(message: Uint8Array): Uint8Array {
    return encodeValue(definitely(() => evaluate(decodeExpression(message), this.#variables)));
  }

  override takeSnapshot(): Promise<number> {
    return this.saveSnapshot(encodeArithmeticSnapshot(this.#variables));
  }

  override restore(content: Uint8Array): void {
    this.#variables = decodeArithmeticSnapshot(content);
  }

  /** Without a snapshot there is nothing to restore: the variables start anew. */
  override async reinitialize(): Promise<void> {
    this.#variables = new Map();
    this.setLastAppliedTermIndex(INITIAL_TERM_INDEX);
    await super.reinitialize();
  }

  override toStateMachineLogEntryString({ logData }: StateMachineBody): string {
    try {
      return assignmentText(decodeAssignment(logData));
    } catch (error) {
      return `${logData.length} bytes (${messageOf(error)})`;
    }
  }

  #assign(logData: Uint8Array): number | undefined {
    const { name, expression } = decodeAssignment(logData);
    const value = evaluate(expression, this.#variables);
    if (value === undefined) this.#variables.delete(name);
    else this.#variables.set(name, value);
    return value;
  }
}

/**
 * A failure as the client shall see it: the machine's answer, which another try does not change.
 */
function definitely<T>(work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (!(error instanceof RaftException)) throw error;
    throw new StateMachineException(undefined, error.javaClass, error.message);
  }
}
