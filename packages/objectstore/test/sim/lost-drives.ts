/** The operator's part when a node waits for drives (O-84a, O-84b). */
import { isStoreError } from '#src/model/errors.js';
import { declareLost } from '#src/node/recovery/declare-lost.js';
import { whileDown } from './faults/fault.js';
import type { Observer } from './observer.js';
import { restoreRequest } from './operator.js';
import type { Run } from './run.js';
import type { Machine } from './world/machine.js';

export const awaitsDrives = (error: unknown): boolean =>
  isStoreError(error) && error.details['awaitsDrives'] === true;

/** Runs `declare-lost --yes`. */
export function declareDrivesLost(run: Run, machine: Machine): Promise<void> {
  const declare = async (): Promise<void> => {
    const outcome = await machine.command((one) => declareLost(one, restoreRequest(machine), true));
    const { result, error } = outcome ?? {};
    run.note('fault', `the operator declares drives lost: ${result?.lost ?? error?.message}`);
    if (result?.lost.length) run.reach('drives declared lost');
  };
  return whileDown([machine], (one) => one.kill(), declare);
}

/** A node that waits although no drive has lost anything gets no help, and so fails the run. */
function isBeyondReturn({ nowMs }: Run, machine: Machine): boolean {
  const drives = [machine.home, ...machine.disks];
  const mounted = [...machine.mounts.values()];
  const isEachThere = drives.every(
    (one) => mounted.includes(one) && one.faults.size === 0 && one.hungUntilMs <= nowMs,
  );
  if (!isEachThere || machine.covers.size > 0) return false;
  if (Object.keys(machine.mistakenFlags).length > 0) return false;
  return machine.isDoomed || drives.some((one) => one.wasWiped || one.hasLostMetadata);
}

export function lostDrives(run: Run): Observer {
  return {
    onLog(machine, _level, _message, _error, event) {
      if (event?.code === 'drives-awaited') run.spawn(machine.limitWait(event.error));
    },
    onFailure(machine, error) {
      if (!awaitsDrives(error) || machine.isHeld || !isBeyondReturn(run, machine)) return;
      run.spawn(declareDrivesLost(run, machine));
    },
  };
}
