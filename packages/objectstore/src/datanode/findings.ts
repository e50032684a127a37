/** What a datanode tells `status` about its disks, beyond its heartbeats. */

import { finding, type NodeFinding } from '../model/findings.js';
import { counted } from '../model/text.js';
import type { ContainerSet } from './storage/container-set.js';

const NAMED_PATHS = 3;

/** `unaccounted` has the paths of all orphans, also those that the node removes by itself. */
export function findingsOf(
  containers: ContainerSet,
  address: string,
  unaccounted: readonly string[],
): NodeFinding[] {
  const replaced = new Set(containers.orphans.replacedPaths);
  const findings: NodeFinding[] = absentFindings(containers, address);
  const unverified = containers.unverified();
  if (unverified.length > 0) {
    const what = `${address} is verifying ${counted(unverified.length, 'container')}`;
    const why = 'because a disk was away, or is from another time than the block index';
    const fields = { node: address, containers: unverified.length };
    findings.push({
      ...finding('ContainersUnverified', fields, `${what}, ${why}`, 'Wait until that is done'),
      blocksStop: true,
    });
  }
  if (replaced.size > 0) {
    const what = `${address} keeps the former ${replaced.size === 1 ? 'folder' : 'folders'} of`;
    const next = 'Wait: each is removed when its copy has been read and found intact';
    const fields = { node: address, containers: replaced.size };
    findings.push(
      finding('FormerFolders', fields, `${what} ${counted(replaced.size, 'container')}`, next),
    );
  }
  const paths = unaccounted.filter((path) => !replaced.has(path));
  if (paths[0] !== undefined) {
    const more = paths.length > NAMED_PATHS ? ` and ${paths.length - NAMED_PATHS} more` : '';
    const what = `${address} keeps data that its block index does not account for`;
    const next =
      'If its metadata is an old copy, put the current one back. Otherwise, as after a restore ' +
      'or the return of a disk, run `kontiki-objectstore fsck --repair`, which lists what it ' +
      'would delete';
    const named = paths.slice(0, NAMED_PATHS).join(', ');
    const fields = { node: address, path: paths[0], paths: paths.length };
    findings.push(finding('Orphans', fields, `${what}: ${named}${more}`, next));
  }
  return findings;
}

function absentFindings(containers: ContainerSet, address: string): NodeFinding[] {
  const counts = new Map<string, { count: number; bytes: number }>();
  for (const { row } of containers.missing()) {
    // The SCM deletes an empty shard set instead of rebuilding it, so nothing would end the
    // finding.
    const isEmptyShard = row.shard !== undefined && row.blockCount === 0;
    if (isEmptyShard && containers.disks.isReplaced(row.diskId)) continue;
    const totals = counts.get(row.diskId) ?? { count: 0, bytes: 0 };
    if (totals.count++ === 0) counts.set(row.diskId, totals);
    totals.bytes += row.usedBytes;
  }
  return [...counts].map(([diskId, { count, bytes }]) => {
    const { path, failure } = containers.disks.describe(diskId);
    const what = `${address} lacks ${counted(count, 'container')} of its disk ${path}`;
    const isReplaced = containers.disks.isReplaced(diskId);
    const stays = isReplaced ? '. The disk now at that path stays in use' : '';
    let bring = 'Put the disk or its folders back at that path, and restart the node';
    if (isReplaced) {
      bring =
        'Wait while they are rebuilt. If the number stays, restart the node with the former ' +
        'disk as a further --disk';
    } else if (containers.disks.all.some((disk) => disk.path === path && disk.failure)) {
      bring = 'Bring that disk back, or swap it for an empty one';
    }
    const next =
      `${bring}. If it is permanently lost, run ` +
      `\`kontiki-objectstore disk write-off ${address} ${path}\`${stays}`;
    const why = failure?.problem ?? 'their folders are gone';
    const diskState = failure?.state ?? 'working';
    const fields = { node: address, path, containers: count, diskState, bytes } as const;
    return { ...finding('ContainersAbsent', fields, `${what}: ${why}`, next), blocksRepair: true };
  });
}
