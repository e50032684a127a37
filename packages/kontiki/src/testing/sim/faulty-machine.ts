import { KontikiError } from '../../common/errors.js';
import type { Timers } from '../../common/runtime.js';
import type { SeededRandom } from '../../common/seeded-random.js';
import type { StateMachine } from '../../statemachine/types.js';

/**
 * The simulator injected a state machine failure.
 *
 * What to do: nothing; a server must tolerate this.
 */
export class SimulatedMachineError extends KontikiError {
  readonly code = 'KONTIKI_TESTING_MACHINE';
}

/** The active faults of a server's state machine. */
export interface MachineFaults {
  /** The maximum delay of an apply's result in milliseconds; 0 for none. */
  slowMs: number;
  /** Makes the next apply throw. */
  isToFail: boolean;
  /** Whether an apply has thrown since this flag was last reset. */
  hasFailed: boolean;
}

/** Wraps a state machine so that its applies can be delayed or made to fail. */
export function disturb(
  machine: StateMachine,
  faults: MachineFaults,
  { random, timers }: { readonly random: SeededRandom; readonly timers: Timers },
): StateMachine {
  const apply = machine.applyTransaction.bind(machine);
  machine.applyTransaction = (context) => {
    if (faults.isToFail) {
      faults.isToFail = false;
      faults.hasFailed = true;
      throw new SimulatedMachineError('the state machine fails');
    }
    const result = apply(context);
    if (faults.slowMs === 0) return result;
    const delayMs = 1 + random.below(faults.slowMs);
    return new Promise((resolve) => timers.schedule(delayMs, () => resolve(result)));
  };
  return machine;
}
