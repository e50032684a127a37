/** The refusals and warnings of `restore` and `recover`. */
import type { Mirror } from '../../mirror/mirror.js';
import { describeDamagedRecord } from '../../mirror/startup-errors.js';
import { StoreError } from '../../model/errors.js';
import type { ServiceName } from '../startup/membership.js';
import type { Remains } from './remains.js';
import type { Member } from './running.js';

/** The warnings about folders whose copies of the metadata are left out. */
export function unusedDriveWarnings({ doubt, copies, damaged }: Mirror): string[] {
  const missing = doubt === undefined ? [] : copies.missingPaths;
  const warnings = damaged.map((path) => {
    const risk = missing.includes(path) ? '. That folder may have later writes' : '';
    return `${describeDamagedRecord(path)}${risk}`;
  });
  const absent = missing.filter((path) => !damaged.includes(path));
  if (absent.length === 0) return warnings;
  const what = `the drives last seen at ${absent.join(', ')} are not used`;
  const next = 'If they still work, mount them instead';
  return [...warnings, `${what}, and may have later writes. ${next}`];
}

export function othersAreDown(
  { backup }: Remains,
  others: readonly string[],
  broken: readonly ServiceName[],
): StoreError {
  const names = broken.map((name) => name.toUpperCase()).join(' and the ');
  return new StoreError(
    'PreconditionFailed',
    `the ${names} of this node cannot be used, and no leader answers at ${others.join(', ')}. ` +
      'Start those nodes, and repeat the command. If too few of them are left, run `recover` on ' +
      `one that is. If none is, go back to a backup with --from ${backup?.path ?? 'FILE'}`,
  );
}

export function hasSurvived(survivor: Member): StoreError {
  return new StoreError(
    'PreconditionFailed',
    `${survivor.address} still has the OM, which a backup would replace with an earlier state. ` +
      'Start the other members. If too few of them are left, stop that node, run `recover` on ' +
      'it, and start it. Then start this node',
  );
}

export function survivorWarning(others: readonly string[]): string {
  const what = `if any of ${others.join(', ')} still has its metadata, that is later than a backup`;
  return `${what}. Start those nodes or run \`recover\` on one, and then repeat this command`;
}

const LOST_INDEX = 'the block index of this node is missing or corrupt';

export const NEW_NODE_ADVICE =
  'If all of its disks are lost, the node has no blocks left. Move its --dir aside, and start it ' +
  'with empty folders and --join. It then joins as a new node';

export function noIndex(disks: readonly string[]): StoreError {
  const why = `there is no usable backup of it on ${disks.join(', ')}`;
  const next = 'Name every --disk of the node. If the store has other nodes, bring them up first';
  return new StoreError('InvalidArgument', `${LOST_INDEX}, and ${why}. ${next}`);
}

/** Only a disk knows the id of the index. With another id, unmounted disks could not return. */
export function noDisks(named: readonly string[], hasOthers: boolean): StoreError {
  const why =
    named.length === 0 ? 'no --disk was named' : `there is no data on ${named.join(', ')}`;
  const otherwise = hasOthers
    ? NEW_NODE_ADVICE
    : 'If the store has other nodes, bring them up first';
  const next = `Mount and name every --disk of the node. ${otherwise}`;
  return new StoreError('InvalidArgument', `${LOST_INDEX}, and ${why}. ${next}`);
}
