import { BaseStateMachine } from '../../statemachine/index.js';
import type { TransactionContext } from '../../statemachine/types.js';

/**
 * Counts writes. A numeric write or query blocks the thread for that many milliseconds: a write on
 * every member, a query on the member that serves it.
 */
export default class StallingMachine extends BaseStateMachine {
  #count = 0;

  override applyTransaction(context: TransactionContext): Uint8Array {
    this.#count++;
    return this.#answer(context.logData);
  }

  override query(message: Uint8Array): Uint8Array {
    return this.#answer(message);
  }

  #answer(message: Uint8Array): Uint8Array {
    const blockMs = Number(new TextDecoder().decode(message));
    if (blockMs > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, blockMs);
    return new TextEncoder().encode(String(this.#count));
  }
}
