/** A node fails only for a reason, never by a bug of its own, and no two nodes pass for one. */
import { isProgrammingError } from 'kontiki/internal/simulator';
import { messageOf } from '#src/model/errors.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';

export function nodes(run: Run): Observer {
  const checkError = (who: string, error: unknown): void => {
    if (isProgrammingError(error)) run.fail('assertions', `${who}: ${error.stack}`);
  };
  return {
    onLog(machine, _level, message, error) {
      // Metadata without a checksum can make an assertion fail, which is what it is there for.
      if (!machine.isDoomed && !run.tolerance.isRolledBack)
        checkError(`${machine.host}: ${message}`, error);
    },
    onClientError: (error) => checkError('a client', error),
    onFailure(machine, error) {
      const { isMishandled, isDoomed, isClone, volumes } = machine;
      if (isDoomed || isClone || run.tolerance.isExceeded) return;
      checkError(machine.host, error);
      if (isMishandled || volumes.some(({ hasFailed }) => hasFailed)) return;
      run.fail('availability', `${machine.host} has failed without a cause: ${messageOf(error)}`);
    },
    onReady(machine) {
      const twin = run.machines.find((one) => one !== machine && one.node?.id === machine.node?.id);
      if (twin === undefined) return;
      run.fail('one history', `${machine.host} and ${twin.host} are both ready as the same node`);
    },
  };
}
