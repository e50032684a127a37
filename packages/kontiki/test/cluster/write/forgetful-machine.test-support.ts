import { BaseStateMachine, type TransactionContext } from '#src/statemachine/index.js';

/** Discards all writes. */
export default class ForgetfulMachine extends BaseStateMachine {
  override applyTransaction(_context: TransactionContext): Uint8Array {
    return new Uint8Array(0);
  }

  override query(_message: Uint8Array): Uint8Array {
    return new Uint8Array(0);
  }
}
