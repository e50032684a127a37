/** What a datanode tells `status` about its disks, beyond its heartbeats. */

import type { NodeFinding } from '../model/findings.js';
import { finding } from '../model/findings.js';
import { counted } from '../model/text.js';
import { hasSetAside, setAsideDirectoryOf } from './disk/set-aside.js';
import type { Environment } from './environment.js';
import { noteNewFolders } from './storage/disk-scan.js';
import type { Store } from './storage/store.js';

const NAMED_PATHS = 3;

/**
 * The folders of unknown containers, and those that hold files which were set aside. It looks at
 * the disks, and updates their `keepsData`.
 */
export async function unaccountedIn(environment: Environment, store: Store): Promise<string[]> {
  const paths: string[] = [];
  for (const disk of store.disks.working) {
    await noteNewFolders(environment, store, disk);
    if (await hasSetAside(environment, disk)) paths.push(setAsideDirectoryOf(disk));
  }
  for (const path of [...store.unexpected.keys()]) {
    if (await environment.fs.exists(path)) paths.push(path);
  }
  for (const disk of store.disks.working) {
    disk.keepsData = paths.some(
      (path) =>
        path === setAsideDirectoryOf(disk) || path.startsWith(`${disk.containersDirectory}/`),
    );
  }
  return paths;
}

/** Keeps heartbeats from calling a disk empty that has such folders. */
export async function reviewEmptying(environment: Environment, store: Store): Promise<void> {
  if (store.disks.working.some(({ isEmptying }) => isEmptying))
    await unaccountedIn(environment, store);
}

/** `replaced` are those of the unaccounted paths that the node will remove by itself. */
export function findingsOf(
  store: Store,
  address: string,
  unaccounted: readonly string[],
  replaced: ReadonlySet<string>,
): NodeFinding[] {
  const findings: NodeFinding[] = absentFindings(store, address);
  const unverified = [...store.containers.values()].filter(
    ({ isReplica, row }) => isReplica && row.scrubbedAtMs === 0 && row.isCorrupt !== true,
  );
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
      'If its --dir is an old copy, put the current one back. Otherwise, as after a restore or ' +
      'the return of a disk, run `kontiki-objectstore fsck --repair`, which lists what it would ' +
      'delete';
    const named = paths.slice(0, NAMED_PATHS).join(', ');
    const fields = { node: address, path: paths[0], paths: paths.length };
    findings.push(finding('Orphans', fields, `${what}: ${named}${more}`, next));
  }
  return findings;
}

function absentFindings(store: Store, address: string): NodeFinding[] {
  const counts = new Map<string, number>();
  for (const { isAbsent, row } of store.containers.values()) {
    // The SCM deletes an empty layout instead of rebuilding it, so nothing would end the finding.
    const isEmptyShard = row.shard !== undefined && row.blockCount === 0;
    if (!isAbsent || (isEmptyShard && store.disks.isReplaced(row.diskId))) continue;
    counts.set(row.diskId, (counts.get(row.diskId) ?? 0) + 1);
  }
  return [...counts].map(([diskId, count]) => {
    const { path, failure } = store.disks.describe(diskId);
    const what = `${address} lacks ${counted(count, 'container')} of its disk ${path}`;
    const stays = store.disks.isReplaced(diskId) ? '. The disk now at that path stays in use' : '';
    const next =
      'Mount or restore the missing disk, at that path or as a further --disk, and restart the ' +
      'node. If it is permanently lost, run ' +
      `\`kontiki-objectstore disk write-off ${address} ${path}\`${stays}`;
    const why = failure?.problem ?? 'their folders are gone';
    const diskState = failure?.state ?? 'working';
    const fields = { node: address, path, containers: count, diskState } as const;
    return { ...finding('ContainersAbsent', fields, `${what}: ${why}`, next), blocksRepair: true };
  });
}
