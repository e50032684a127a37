import { KontikiError } from '../../common/errors.js';
import { type CheckOptions, checkLinearizability } from './check.js';
import { describeVerdict } from './describe.js';
import type { History } from './history.js';
import type { Model } from './model.js';

/**
 * A history is not linearizable, or no linearization was found within the limits.
 *
 * What to do: read the minimal contradiction in the message. If a limit was reached, partition the
 * history by key or allow more steps.
 */
export class NotLinearizableError extends KontikiError {
  readonly code = 'KONTIKI_TESTING_NOT_LINEARIZABLE';
}

/** Throws NotLinearizableError unless the history was shown to be linearizable. */
export function assertLinearizable<State, Input, Output>(
  model: Model<State, Input, Output>,
  history: History<Input, Output>,
  options: CheckOptions = {},
): void {
  const verdict = checkLinearizability(model, history, options);
  if (verdict.result !== 'linearizable') {
    throw new NotLinearizableError(describeVerdict(model, verdict));
  }
}
