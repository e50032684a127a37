/** Finds the backups that a stopped node is restored from, and checks that they belong together. */

import { listBackups, readDiskIdentity } from '../../datanode/index.js';
import { type BackupHeader, verifyBackup } from '../../db/backup-file.js';
import { isStoreError, problemOf, StoreError } from '../../model/errors.js';
import { type BackupKind, lineageOf } from '../../rpc/api/node-api.js';
import type { StoreFileSystem } from '../../rpc/file-system.js';
import type { NodeRecord } from '../startup/node-file.js';

export interface Source extends BackupHeader {
  readonly path: string;
}

/** The newest backup of a kind that is intact. `onSkipped` learns of each newer one that is not. */
export async function newestBackup(
  fs: StoreFileSystem,
  { disks, kind }: { readonly disks: readonly string[]; readonly kind: BackupKind },
  onSkipped: (why: string) => void,
): Promise<Source | undefined> {
  for (const { path } of (await listBackups(fs, disks)).filter((one) => one.kind === kind)) {
    try {
      return { path, ...(await verifyBackup(fs, path)) };
    } catch (error) {
      if (!isStoreError(error)) throw error;
      const isCorrupt = error.reason === 'Corrupt';
      onSkipped(isCorrupt ? `${problemOf(error)}, so it is not used` : error.message);
    }
  }
  return undefined;
}

export async function namedBackup(fs: StoreFileSystem, path: string): Promise<Source> {
  const header = await verifyBackup(fs, path);
  if (header.databases.includes('om') && header.databases.includes('scm'))
    return { path, ...header };
  const next = 'Name one with the OM and the SCM; the block index is found on the disks';
  throw new StoreError('InvalidArgument', `${path} is the backup of a block index. ${next}`);
}

/** Refuses disks that are none, or that belong to different nodes. Returns the id of their node. */
export async function ownerOf(
  fs: StoreFileSystem,
  disks: readonly string[],
  record: NodeRecord | undefined,
): Promise<string | undefined> {
  let owner = record?.id;
  for (const path of disks) {
    const identity = await readDiskIdentity(fs, path);
    if (identity === undefined) {
      const next = 'Mount it, and give the path that the node had as its --disk';
      throw new StoreError('InvalidArgument', `${path} is not a disk of the store. ${next}`);
    }
    owner ??= identity.nodeId;
    if (identity.nodeId === owner) continue;
    const what = `${path} belongs to the node ${identity.nodeId}, and not to ${owner}`;
    throw new StoreError('InvalidArgument', `${what}. Restore each node with its own disks`);
  }
  return owner;
}

export function checkSameStore(backup: Source, record: Pick<NodeRecord, 'cluster'>): void {
  const own = record.cluster && lineageOf(record.cluster);
  if (own === undefined || lineageOf(backup.cluster).some((id) => own.includes(id))) return;
  throw new StoreError(
    'WrongCluster',
    `${backup.path} is a backup of the cluster ${backup.cluster.id}, and this node belongs to ` +
      `${record.cluster?.id}. Name a backup of its own cluster`,
  );
}
