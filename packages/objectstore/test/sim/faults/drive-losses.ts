/** Destroys a drive for good, and decides from the policy what that excuses. */
import { codeOf } from '#src/model/redundancy.js';
import type { Run } from '../run.js';
import type { Machine } from '../world/machine.js';
import { outlasts } from '../world/places.js';
import type { Volume } from '../world/volume.js';

/** How many drives may fail under every policy that the run has had. */
export function parityOf({ scenario, operator }: Run): number {
  return Math.min(...[scenario.redundancy, ...operator.policies].map((one) => codeOf(one)?.m ?? 0));
}

/** A single node was founded with its policy, which covers all drives that have had a fault. */
function isWithinPolicy(run: Run, machine: Machine, lost: Volume): boolean {
  if (run.machines.length > 1 || machine.flags.redundancy === undefined) return false;
  if (machine.isDoomed || run.operator.hasRestored) return false;
  const isTouched = (one: Volume): boolean =>
    one === lost || one.isHarmed || one.isUnreliable || one.hasLostMetadata || one.wasWiped;
  return machine.disks.filter(isTouched).length <= parityOf(run);
}

/** Beyond the policy, the last copy of the metadata is spared: other faults are for its loss. */
export function destroyDrive(run: Run, machine: Machine, volume: Volume): boolean {
  const isCovered = isWithinPolicy(run, machine, volume);
  const what = `the policy survives the loss of ${volume.name}`;
  if (!outlasts(machine, [volume])) {
    if (isCovered) run.fail('metadata copies', `${what}, and no other drive has the metadata`);
    return false;
  }
  const safe = run.ledger.needed.filter(({ mayBeLost }) => !mayBeLost);
  run.tolerance.harm(machine, [volume], () => volume.wipe());
  if (isCovered) run.reach('drive destroyed within the policy');
  const lost = isCovered && run.scenario.syncWrites && safe.find(({ mayBeLost }) => mayBeLost);
  if (lost)
    run.fail('whole shards', `${what}, and a block of container ${lost.containerId} does not`);
  return true;
}
