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
 * Variables that are assigned by expressions. Messages and snapshots are compatible with the Ratis
 * example. An invalid assignment fails for its client and changes nothing, whereas Ratis servers
 * terminate.
 */
export class ArithmeticStateMachine extends BaseStateMachine {
  /** False for a subclass, whose own state the snapshots may not hold. */
  readonly snapshotsByDefault: boolean = this.constructor === ArithmeticStateMachine;
  #variables = new Map<string, number>();

  get variables(): ReadonlyMap<string, number> {
    return this.#variables;
  }

  /** Rejects anything that is not an assignment. */
  override startTransaction(context: TransactionContext): void {
    try {
      decodeWholeAssignment(context.logData);
    } catch (error) {
      if (!(error instanceof RaftException)) throw error;
      context.exception = error;
    }
  }

  override applyTransaction(context: TransactionContext): Uint8Array {
    return encodeValue(noRetry(() => this.#assign(context.logData)));
  }

  /** Evaluates an expression. */
  override query(message: Uint8Array): Uint8Array {
    return encodeValue(noRetry(() => evaluate(decodeExpression(message), this.#variables)));
  }

  override takeSnapshot(): Promise<number> {
    return this.saveSnapshot(encodeArithmeticSnapshot(this.#variables));
  }

  override restore(content: Uint8Array): void {
    this.#variables = decodeArithmeticSnapshot(content);
  }

  /** Clears the variables first, in case there is no snapshot to restore. */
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

/** Turns a failure into a StateMachineException, which clients do not retry. */
function noRetry<T>(work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (!(error instanceof RaftException)) throw error;
    throw new StateMachineException(undefined, error.javaClass, error.message);
  }
}
