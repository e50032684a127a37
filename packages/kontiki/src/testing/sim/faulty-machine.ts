import { KontikiError } from '../../common/errors.js';
import type { Timers } from '../../common/runtime.js';
import type { SeededRandom } from '../../common/seeded-random.js';
import type { StateMachine } from '../../statemachine/types.js';

/**
 * The simulator had a state machine fail.
 *
 * What to do: nothing, a server has to bear it.
 */
export class SimulatedMachineError extends KontikiError {
  readonly code = 'KONTIKI_TESTING_MACHINE';
}

/** What is wrong with the state machine of a server now. */
export interface MachineFaults {
  /** Longest time until it answers an apply, ms; 0: it answers at once. */
  slowMs: number;
  /** The next apply throws. */
  isToFail: boolean;
  /** It did, since this was set to false. */
  hasFailed: boolean;
}

/** Has a state machine do its work as before, but answer late, or fail, when it is told to. */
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
