/** Finds the backups that a stopped node is restored from, and checks that they belong together. */

import { basename, join, resolve } from 'kontiki/internal';
import {
  type DiskIdentity,
  isEmptyDisk,
  LATER,
  listBackups,
  readDiskIdentity,
} from '../../datanode/index.js';
import type { BackupHeader, DatabaseName } from '../../db/backup-file.js';
import { readBackupHeader } from '../../db/checkpoint.js';
import { FLUSHES } from '../../db/flushes.js';
import { numberOfKey } from '../../db/keys.js';
import { APPLIED } from '../../db/positions.js';
import { decodeRecord } from '../../db/records.js';
import { isUnreadable } from '../../db/salvage/damaged-files.js';
import { isStoreError, problemOf, StoreError } from '../../model/errors.js';
import { type BackupKind, type ClusterDescription, lineageOf } from '../../rpc/api/node-api.js';
import type { StoreFileSystem } from '../../rpc/file-system.js';
import type { NodeRecord } from '../startup/node-record.js';
import { type Reading, verifiedHeader, withPages } from './backup-reading.js';

/** The disks that a node has formatted. */
export interface StoreDisks {
  readonly paths: readonly string[];
  /** What they name. Undefined if there are none. */
  readonly owner?: Omit<DiskIdentity, 'id'>;
  /** Their cluster, of which they know only the id. */
  readonly cluster?: ClusterDescription;
}

export interface Source extends BackupHeader {
  readonly path: string;
}

/** The newest backup of a kind that is intact. `onSkipped` learns of each newer one that is not. */
export async function newestBackup(
  reading: Reading,
  { disks, kind }: { readonly disks: readonly string[]; readonly kind: BackupKind },
  onSkipped: (why: string) => void,
): Promise<Source | undefined> {
  const all = await listBackups(reading.mirror.fileSystem, disks);
  const ofKind = all.filter((one) => one.kind === kind);
  return await firstIntact(reading, ofKind, onSkipped);
}

async function firstIntact(
  reading: Reading,
  backups: readonly { readonly path: string }[],
  onSkipped: (why: string) => void,
): Promise<Source | undefined> {
  for (const { path } of backups) {
    try {
      return { path, ...(await verifiedHeader(reading, path)) };
    } catch (error) {
      if (isUnreadable(error)) onSkipped(`the backup ${path} cannot be read: ${problemOf(error)}`);
      // The drive that a checkpoint is opened on has failed, and not the backup.
      else if (!isStoreError(error) || error.reason === 'Unavailable') throw error;
      else onSkipped(error.reason === 'Corrupt' ? problemOf(error) : error.message);
    }
  }
  return undefined;
}

/** The newest header of a kind that can be read, even if the rest of its backup is damaged. */
export async function newestHeader(
  fs: StoreFileSystem,
  disks: readonly string[],
  kind: BackupKind,
): Promise<Source | undefined> {
  for (const { path } of (await listBackups(fs, disks)).filter((one) => one.kind === kind)) {
    // `newestBackup` has reported it.
    const header = await readBackupHeader(fs, path).catch(() => undefined);
    if (header !== undefined) return { path, ...header };
  }
  return undefined;
}

export async function namedBackup(reading: Reading, path: string): Promise<Source> {
  const header = await verifiedHeader(reading, path);
  if (header.databases.includes('om') && header.databases.includes('scm'))
    return { path, ...header };
  const next = 'Name one with the OM and the SCM; the block index is found on the disks';
  throw new StoreError('InvalidArgument', `${path} is the backup of a block index. ${next}`);
}

/**
 * The block index that was kept together with this backup, if that has left the rotation: the first
 * one after it, or else the last one before it, since a round skips an index that is unchanged.
 */
export async function laterIndexOf(
  reading: Reading,
  { disks, path }: { readonly disks: readonly string[]; readonly path: string },
  onSkipped: (why: string) => void,
): Promise<Source | undefined> {
  const all = await listBackups(reading.mirror.fileSystem, disks, LATER);
  const named = all.find((one) => basename(one.path) === basename(path));
  if (named === undefined) return undefined;
  const own = all.filter(({ kind, cluster }) => kind === 'index' && cluster === named.cluster);
  const after = own.filter(({ number }) => number > named.number).reverse();
  const before = own.filter(({ number }) => number < named.number);
  return await firstIntact(reading, [...after, ...before], onSkipped);
}

/** How far a database in a backup has come: the entry of a log, or the flush of a block index. */
export async function positionIn(
  reading: Reading,
  { path }: Source,
  name: DatabaseName,
): Promise<number> {
  const { prefix } = name === 'datanode' ? FLUSHES : APPLIED;
  return await withPages(reading, path, name, async (pages) => {
    for (let page = await pages(); page.length > 0; page = await pages()) {
      const row = page.find(([key]) => key.startsWith(prefix));
      if (row === undefined) continue;
      if (name === 'datanode') return numberOfKey(row[0], prefix.length);
      return (decodeRecord(...row, path) as { index: number }).index;
    }
    return -1;
  });
}

interface NamedDisks {
  readonly named: readonly string[];
  /** It may have the default disk. */
  readonly directory: string;
  readonly record: NodeRecord | undefined;
  /** The node waits for drives, and has a copy of the metadata that may be current. */
  readonly mayDeclareLost: boolean;
}

function notDisks(paths: readonly string[], mayDeclareLost: boolean): StoreError {
  const what = paths.map((path) => `${path} is not a disk of the store`).join(', and ');
  const ifLost = mayDeclareLost
    ? 'run `kontiki-objectstore declare-lost` with the same flags, since this node needs no restore'
    : 'repeat this command without the --disk of that drive';
  const next =
    `If a drive is permanently lost, ${ifLost}. ` +
    'Otherwise mount the drive, and give the path that the node had as its --disk';
  return new StoreError('InvalidArgument', `${what}. ${next}`);
}

/** A read error is no proof that the drive is lost, so the operator decides. */
async function identityOfNamed(
  fs: StoreFileSystem,
  path: string,
): Promise<DiskIdentity | undefined> {
  try {
    return await readDiskIdentity(fs, path);
  } catch (error) {
    if (!isUnreadable(error)) throw error;
    const text =
      `${path} cannot be read: ${problemOf(error)}. Check its cable and its controller. If the ` +
      'error stays, repeat this command without the --disk of that drive, and do not erase it';
    throw new StoreError('Unavailable', text, { cause: error });
  }
}

/** The disks for a restore. Refuses a path that is neither a disk nor an empty replacement. */
export async function findDisks(
  fs: StoreFileSystem,
  { named, directory, record, mayDeclareLost }: NamedDisks,
  warn: (text: string) => void,
): Promise<StoreDisks> {
  const others: string[] = [];
  for (const path of named.map((one) => resolve(one))) {
    if ((await identityOfNamed(fs, path)) !== undefined) continue;
    if (!(await fs.exists(path)) || !(await isEmptyDisk(fs, path))) others.push(path);
    else
      warn(`${path} is empty, and is taken for a new disk. If its drive is not mounted, mount it`);
  }
  if (others.length > 0) throw notDisks(others, mayDeclareLost);
  const ownerId = record?.diskOwnerId ?? record?.id;
  return await disksInUse(fs, [...named, join(directory, 'blocks')], ownerId);
}

/** Those of the paths that are disks. Refuses disks of different nodes. */
export async function disksInUse(
  fs: StoreFileSystem,
  given: readonly string[],
  ownerId?: string,
): Promise<StoreDisks> {
  const paths: string[] = [];
  let owner: DiskIdentity | undefined;
  for (const path of new Set(given.map((one) => resolve(one)))) {
    // The datanode reports a disk that it cannot read.
    const identity = await readDiskIdentity(fs, path).catch(() => undefined);
    if (identity === undefined) continue;
    owner ??= identity;
    const wanted = ownerId ?? owner.nodeId;
    if (identity.nodeId !== wanted) {
      const what = `${path} belongs to the node ${identity.nodeId}, and not to ${wanted}`;
      throw new StoreError('InvalidArgument', `${what}. Give each node only its own disks`);
    }
    paths.push(path);
  }
  if (owner === undefined) return { paths };
  return { paths, owner, cluster: { id: owner.clusterId, founders: [], om: [], scm: [] } };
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
