/** The lines of `status` and `redundancy` on the policy, and on the losses that it survives. */

import { toleranceOf } from '../../client/admin/redundancy.js';
import { soleVoterOf } from '../../client/status/losses.js';
import { votersOf } from '../../client/status/member-findings.js';
import type { ClusterStatus } from '../../client/status/status.js';
import { codeOf, type Redundancy, widthOf } from '../../model/redundancy.js';
import { counted, sizeText } from '../../model/text.js';
import type { RedundancyStatus, Tolerance } from '../../rpc/api/coding-api.js';
import { sharingDrives } from '../../rpc/api/drives.js';
import type { StorageStatus } from '../../rpc/api/scm-api.js';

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

/** Undefined if it survives no failure. */
function toleranceText({ nodes, disks }: Tolerance): string | undefined {
  const any = (count: number, noun: string): string =>
    count === 1 ? `any one ${noun}` : `any ${count} ${noun}s`;
  const losses = [
    ...(nodes > 0 ? [any(nodes, 'node')] : []),
    ...(disks > nodes ? [any(disks, 'drive')] : []),
  ];
  return losses.length === 0 ? undefined : losses.join(' or ');
}

/** The set-up that makes a node survive less than its number of disks suggests. */
function folderNotes({ nodes }: StorageStatus): string[] {
  const [first, ...others] = nodes.filter(({ disks }) => sharingDrives(disks).length > 0);
  if (first === undefined) return [];
  const paths = sharingDrives(first.disks).map(({ path }) => path);
  const more = others.length > 0 ? `, and some of ${counted(others.length, 'other node')}` : '';
  return [
    `Folders on one drive fail together, and count once: ${paths.join(', ')} of ` +
      `${first.address}${more}.`,
  ];
}

function deviceNotes({ nodes }: StorageStatus, tolerance: Tolerance): string[] {
  const unknown = nodes.flatMap(({ disks }) => disks.filter((disk) => disk.isDeviceUnknown));
  if (unknown.length === 0 || tolerance.disks <= tolerance.nodes) return [];
  const paths = [...new Set(unknown.map(({ path }) => path))].join(', ');
  return [`That is not certain: the drives below ${paths} are unknown, and may be the same.`];
}

/** The code may survive more than the OM and the SCM do, without which no block is found. */
function metadataNotes(status: ClusterStatus, { nodes }: Tolerance): string[] {
  const { om, scm } = status;
  if (om === undefined || scm === undefined) return [];
  const sole = soleVoterOf([om, scm]);
  if (sole !== undefined) {
    const drives = status.nodes?.find(({ id }) => id === sole.id)?.metadata?.devices ?? 1;
    return [`The metadata is on ${counted(drives, 'drive')} of ${sole.address}.`];
  }
  const voters = Math.min(votersOf(om).length, votersOf(scm).length);
  const most = Math.floor((voters - 1) / 2);
  return most < nodes
    ? [`The OM and the SCM survive the loss of only ${most} of their ${voters} nodes.`]
    : [];
}

function survivalLine(status: ClusterStatus, storage: StorageStatus): string {
  const survives = storage.redundancy?.survives;
  if (survives === undefined) {
    return 'Right now some data is missing, or is not yet known to be complete.';
  }
  const failures = toleranceText(survives);
  const claim = failures
    ? `Right now ${failures} may fail without a loss of data.`
    : 'Right now the failure of a single drive can lose data.';
  const folders = survives.nodes > 0 ? [] : folderNotes(storage);
  return [
    claim,
    ...deviceNotes(storage, survives),
    ...folders,
    ...metadataNotes(status, survives),
  ].join(' ');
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
  const { codedBytes } = redundancy;
  return [
    head,
    ...(usesCoding(storage) ? [`Conversion: ${conversionText(redundancy)}`] : []),
    ...(codedBytes > 0 ? [`Coded data: ${spaceText(redundancy, storage.replicas)}`] : []),
    survivalLine(status, storage),
  ];
}

/** What a policy that was just chosen will survive. */
export function promiseLines(policy: Redundancy, status: ClusterStatus): string[] {
  const { storage } = status;
  if (storage === undefined) return [];
  const tolerance = toleranceOf(policy, storage);
  const isWeaker = codeOf(policy)?.m === 1 && storage.replicas === 3;
  const failures = toleranceText(tolerance);
  const claim = failures ? `survives the loss of ${failures}` : 'can be lost with a single drive';
  return [
    `Data with the policy ${policyText(policy, storage)} ${claim}.`,
    ...deviceNotes(storage, tolerance),
    ...(isWeaker
      ? ['That is weaker than three replicas: while a node is gone, one bad sector loses a block.']
      : []),
    ...(tolerance.nodes > 0 ? metadataNotes(status, tolerance) : folderNotes(storage)),
  ];
}
