import { BaseStateMachine, type TransactionContext } from '#src/statemachine/index.js';

/** Keeps nothing of what is written. */
export default class ForgetfulMachine extends BaseStateMachine {
  override applyTransaction(_context: TransactionContext): Uint8Array {
    return new Uint8Array(0);
  }

  override query(_message: Uint8Array): Uint8Array {
    return new Uint8Array(0);
  }
}
