/** The backups in the folder `backups` of a disk. A node numbers them across all its disks. */

import type { VirtualFileSystem } from 'kontiki';
import { namesIn } from '../../common/files.js';
import type { BackupKind } from '../../rpc/api/node-api.js';

export interface StoredBackup {
  readonly path: string;
  readonly number: number;
  readonly kind: BackupKind;
  /** The start of the id of its cluster. */
  readonly cluster: string;
}

const NAME = /^(\d+)-(metadata|index)-([\da-f]{8})\.backup(.*)$/;

export const backupFolderOf = (disk: string): string => `${disk}/backups`;

export function backupNameOf(number: number, kind: BackupKind, clusterId: string): string {
  return `${`${number}`.padStart(6, '0')}-${kind}-${clusterId.slice(0, 8)}.backup`;
}

/** A backup that has come further than the metadata leaves the rotation by this suffix. */
export const LATER = '.later';

/** The newest first. With a suffix, only those whose names have it. */
export async function listBackups(
  fs: VirtualFileSystem,
  disks: readonly string[],
  suffix = '',
): Promise<StoredBackup[]> {
  const found: StoredBackup[] = [];
  for (const folder of disks.map(backupFolderOf)) {
    for (const name of await namesIn(fs, folder)) {
      const [, number, kind, cluster, rest] = NAME.exec(name) ?? [];
      if (cluster === undefined || rest !== suffix) continue;
      const path = `${folder}/${name}`;
      found.push({ path, number: Number(number), kind: kind as BackupKind, cluster });
    }
  }
  return found.sort((a, b) => b.number - a.number);
}
