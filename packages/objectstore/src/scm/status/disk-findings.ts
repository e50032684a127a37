/** The problems of single disks. Pure. */

import { type Finding, finding, OWN_OBJECTS } from '../../model/findings.js';
import { counted } from '../../model/text.js';
import type { Tolerance } from '../../rpc/api/coding-api.js';
import { isWritable, takesNewData } from '../../rpc/api/drives.js';
import type { DiskReport } from '../../rpc/api/heartbeat-api.js';
import type { Cluster } from '../cluster.js';
import { lacksSpaceForParity } from '../coding/domains.js';
import { isFull, type NodeState } from '../state/state.js';

/** `margin` is what all data survives now. It is absent if some is missing, or may be. */
export function diskFindings(
  cluster: Cluster,
  address: string,
  disk: DiskReport,
  margin: Tolerance | undefined,
): Finding[] {
  const { path, state, failure, isEmptying, containersLeft } = disk;
  const fields = { node: address, path };
  const name = `The disk ${path} of ${address}`;
  if (isEmptying && (!failure || containersLeft === 0)) {
    return [emptyingFinding(cluster, address, disk)];
  }
  if (failure) return [failureFinding(cluster, address, disk, margin)];
  const denial = denialOf(disk);
  if (denial !== undefined) {
    const what = `${name} gets no new data, and its reads may fail: ${denial.problem}`;
    const next = `${denial.next}. The disk is then used again by itself`;
    return [finding('DiskReadOnly', fields, what, next)];
  }
  if (state === 'read-only') {
    const what = `${name} is read-only: it serves reads, and gets no new data`;
    return [finding('DiskReadOnly', fields, what, readOnlyAdvice(cluster, fields, margin))];
  }
  if (state !== 'slow') return [];
  const next = 'If this lasts, check the health, the cable and the load of that drive';
  return [finding('DiskSlow', fields, `${name} is slow, and is used last`, next)];
}

const denialOf = ({ state, failureParts }: DiskReport) =>
  state === 'read-only' ? failureParts : undefined;

/** Files that the node may not read look corrupt, so `usual` could be advice to give them up. */
export function adviceOnLoss({ nodes }: Cluster, usual: string): string {
  if (![...nodes.values()].some(({ disks }) => disks.some(denialOf))) return usual;
  return (
    "First correct the owner of the files that the node's user may not use, and repeat `status`. " +
    'Those files may be intact'
  );
}

const MAX_NAMED_DISKS = 4;

const fullDisksOf = ({ settings }: Cluster, { disks }: NodeState) =>
  disks.filter((disk) => takesNewData(disk) && disk.freeBytes < settings.minFreeBytes);

export const isTooFullForCode = (cluster: Cluster): boolean =>
  lacksSpaceForParity(cluster, cluster.policy) &&
  [...cluster.nodes.values()].some((node) => fullDisksOf(cluster, node).length > 0);

/** A node is full when all its disks are, or too many for its code, and then has one finding. */
export function fullFindings(cluster: Cluster, node: NodeState): Finding[] {
  const { address } = node.row;
  const full = fullDisksOf(cluster, node);
  const isRefusing = full.length > 0 && isTooFullForCode(cluster);
  const lacking = isFull(cluster, node) ? node.disks.filter(isWritable) : isRefusing ? full : [];
  const paths = lacking.map(({ path }) => path);
  if (paths.length > 0) {
    const more = paths.length - MAX_NAMED_DISKS;
    const rest = more > 0 ? ` and ${counted(more, 'other disk')}` : '';
    const names = `${paths.slice(0, MAX_NAMED_DISKS).join(', ')}${rest}`;
    const what = `${address} is full: there is no space for new data on ${names}`;
    return [
      finding(
        'NodeFull',
        { node: address },
        what,
        `Free or add disk space, or inodes if \`df -i\` shows few. ${OWN_OBJECTS}`,
      ),
    ];
  }
  return full.map(({ path }) => {
    const what = `The disk ${path} of ${address} is full, and gets no new data`;
    const next = `Free space or inodes on its file system, or add a disk. ${OWN_OBJECTS}`;
    return finding('DiskFull', { node: address, path }, what, next);
  });
}

function failureFinding(
  cluster: Cluster,
  node: string,
  { path, state = 'failing', failure = '', failureParts }: DiskReport,
  margin: Tolerance | undefined,
): Finding {
  const usual =
    margin === undefined
      ? 'Reconnect or repair it, and it is used again by itself. Keep this drive: it may have ' +
        'the only copy of some data'
      : 'Reconnect or repair it, or swap it for an empty drive with that directory. Either is ' +
        'used without a restart, and `status` shows the rebuild. Keep the former drive until then';
  const { problem = failure, next = usual, ownerId } = failureParts ?? {};
  // The datanode knows the disk's owner only by its id, and an operator knows it by its address.
  const owner = ownerId === undefined ? undefined : cluster.nodes.get(ownerId)?.row;
  const why = owner === undefined ? problem : problem.replace(owner.id, owner.address);
  const what = `The disk ${path} of ${node} ${state === 'hung' ? 'hangs' : 'failed'}: ${why}`;
  return finding('DiskFailed', { node, path, state }, what, next);
}

/**
 * An operator may swap all read-only drives at once, so the data must survive that (spec: O-96).
 */
function readOnlyAdvice(
  { nodes }: Cluster,
  { node, path }: { readonly node: string; readonly path: string },
  margin: Tolerance | undefined,
): string {
  const all = [...nodes.values()].flatMap(({ disks }) => disks);
  const readOnly = all.filter(({ state }) => state === 'read-only').length;
  const replace =
    (margin?.disks ?? 0) >= readOnly
      ? 'Or swap it for an empty drive with that directory: its data can be rebuilt from the others'
      : 'To replace it, first add a disk and run ' +
        `\`kontiki-objectstore disk empty ${node} ${path}\`, since its data may be needed`;
  return `Check its file system and mount it writable, and it is used again by itself. ${replace}`;
}

function emptyingFinding(cluster: Cluster, address: string, disk: DiskReport): Finding {
  const name = `The disk ${disk.path} of ${address}`;
  const { containersLeft = 0 } = disk;
  const fields = { node: address, path: disk.path };
  if (containersLeft === 0 && disk.keepsData === true) {
    const what = `${name} is being emptied, and keeps data that its node does not account for`;
    const next = 'Leave the disk in, and deal with that data first: it may be a last copy';
    return finding('DiskEmptyingHasOrphans', fields, what, next);
  }
  if (containersLeft === 0) {
    const next = 'Restart the node without that --disk, and take the disk out';
    return finding('DiskEmptied', fields, `${name} is empty`, next);
  }
  const isFrozen = cluster.row.isFrozen === true;
  const next = isFrozen
    ? 'Nothing moves until you run `kontiki-objectstore unfreeze`'
    : 'Wait. If the number stays, free or add disk space';
  const what = `${name} is being emptied: ${counted(containersLeft, 'container')} left`;
  return finding('DiskEmptying', { ...fields, containers: containersLeft, isFrozen }, what, next);
}
