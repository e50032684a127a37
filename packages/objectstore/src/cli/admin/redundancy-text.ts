/** The lines of `status` and `redundancy` on the policy, and on the losses that it survives. */

import { toleranceOf } from '../../client/admin/redundancy.js';
import { votersOf } from '../../client/status/member-findings.js';
import type { ClusterStatus } from '../../client/status/status.js';
import { codeOf, type Redundancy, widthOf } from '../../model/redundancy.js';
import { counted, sizeText } from '../../model/text.js';
import type { RedundancyStatus, Tolerance } from '../../rpc/api/coding-api.js';
import type { StorageStatus } from '../../rpc/api/scm-api.js';

const DIRECTORY_NOTE =
  'The policy does not cover the metadata in --dir. If that is lost, `restore` brings back its ' +
  'last backup from the disks.';

export const usesCoding = ({ redundancy }: StorageStatus): boolean =>
  redundancy !== undefined &&
  (redundancy.policy !== 'replicas' || redundancy.codedContainers + redundancy.unconverted > 0);

function policyText(policy: Redundancy, { replicas, redundancy }: StorageStatus): string {
  const code = codeOf(policy);
  if (code === undefined) return `replicas (${replicas} of each block)`;
  const places = `${redundancy?.domain ?? 'node'}s`;
  if (code.k === 1) return `${policy} (${widthOf(code)} copies spread over ${places})`;
  const factor = Number((widthOf(code) / code.k).toFixed(2));
  const pieces = `${code.k} data and ${code.m} parity pieces spread over ${places}`;
  return `${policy} (${pieces}; ${factor} times the space)`;
}

function toleranceText({ nodes, disks }: Tolerance): string {
  const any = (count: number, noun: string): string =>
    count === 1 ? `any one ${noun}` : `any ${count} ${noun}s`;
  const losses = [
    ...(nodes > 0 ? [any(nodes, 'node')] : []),
    ...(disks > nodes ? [any(disks, 'disk')] : []),
  ];
  return losses.length === 0
    ? 'no loss of a disk or a node'
    : `the loss of ${losses.join(', or of ')}`;
}

/** The code may survive more than the OM and the SCM do, without which no block is found. */
function metadataLines({ om, scm }: ClusterStatus, { nodes, disks }: Tolerance): string[] {
  if (om === undefined || scm === undefined) return [];
  const voters = Math.min(votersOf(om).length, votersOf(scm).length);
  if (voters === 1) return disks > 0 ? [DIRECTORY_NOTE] : [];
  const most = Math.floor((voters - 1) / 2);
  return most < nodes
    ? [`The OM and the SCM survive the loss of only ${most} of their ${voters} nodes.`]
    : [];
}

function conversionText({ codedContainers, unconverted, converting }: RedundancyStatus): string {
  const coded = `${counted(codedContainers, 'container')} coded`;
  if (unconverted === 0) return `no closed container waits; ${coded}`;
  return `${counted(unconverted, 'container')} left, ${converting} in progress; ${coded}`;
}

function spaceText(
  { codedBytes, storedBytes, savedBytes, survives }: RedundancyStatus,
  replicas: number,
): string {
  const difference = `${sizeText(Math.abs(savedBytes))} ${savedBytes < 0 ? 'more' : 'less'}`;
  const sizes = `${sizeText(codedBytes)} in ${sizeText(storedBytes)} on the disks`;
  // Pieces that are lost are no saving.
  if (survives === undefined) return sizes;
  return `${sizes}, ${difference} than with ${counted(replicas, 'replica')}`;
}

export function redundancyLines(status: ClusterStatus): string[] {
  const { storage } = status;
  if (storage === undefined) return [];
  const { redundancy } = storage;
  const head = `Redundancy: ${policyText(redundancy?.policy ?? 'replicas', storage)}`;
  if (redundancy === undefined) return [head];
  const { survives, codedBytes } = redundancy;
  const unknown = 'not known, because some data is missing, or is not yet known to be complete';
  return [
    head,
    ...(usesCoding(storage) ? [`Conversion: ${conversionText(redundancy)}`] : []),
    ...(codedBytes > 0 ? [`Coded data: ${spaceText(redundancy, storage.replicas)}`] : []),
    `Right now all data survives: ${survives ? toleranceText(survives) : unknown}`,
    ...(survives ? metadataLines(status, survives) : []),
  ];
}

/** What a policy that was just chosen will survive. */
export function promiseLines(policy: Redundancy, status: ClusterStatus): string[] {
  const { storage } = status;
  if (storage === undefined) return [];
  const tolerance = toleranceOf(policy, storage);
  const isWeaker = codeOf(policy)?.m === 1 && storage.replicas === 3;
  return [
    `Data with the policy ${policyText(policy, storage)} survives ${toleranceText(tolerance)}.`,
    ...(isWeaker
      ? ['That is weaker than three replicas: while a node is gone, one bad sector loses a block.']
      : []),
    ...metadataLines(status, tolerance),
  ];
}
