/** Fills the folder of a backup with checkpoints, and writes only what its disk lacks. */
import type { BackupHeader, DatabaseName } from '../../db/backup-file.js';
import {
  type CheckpointFiles,
  checksumOfFile,
  copyStart,
  describeCheckpoint,
  type FileAt,
  foldersOf,
} from '../../db/checkpoint.js';
import type { CheckpointFile } from '../../db/engine/types.js';
import { type StoreFileSystem, tryLink } from '../../rpc/file-system.js';
import type { CheckpointSource } from '../../rpc/role.js';

export type Sources = ReadonlyMap<DatabaseName, CheckpointSource>;

export interface CheckpointTarget {
  readonly fs: StoreFileSystem;
  readonly diskPath: string;
  readonly folder: string;
  /** The latest backup of this kind on the disk. */
  readonly previous: string | undefined;
  /** The instances whose tables that one is known to have. Other tables are compared first. */
  readonly known: readonly object[];
  /** Throws if the node stops. */
  beforeWrite(bytes: number): void;
}

/** All of it is durable and has been read back, except for the name of the folder. */
export async function writeCheckpoint(
  target: CheckpointTarget,
  header: BackupHeader,
  sources: Sources,
): Promise<void> {
  const { fs, folder } = target;
  const listed: CheckpointFiles = {};
  // It has the secrets of the access keys, and `cp -r` gives a copy the same mode.
  await fs.mkdir(folder, { recursive: false, mode: 0o700 });
  for (const [database, source] of sources) {
    const folders = foldersOf(`${folder}/${database}`, source.files);
    for (const one of folders) await fs.mkdir(one, { recursive: false });
    for (const file of source.files) await addFile(target, database, source, file);
    for (const one of folders) await fs.syncDirectory(one);
    await source.check();
    listed[database] = source.files;
  }
  await describeCheckpoint([fs, folder], header, listed);
  await fs.syncDirectory(folder);
}

async function addFile(
  { fs, diskPath, folder, previous, known, beforeWrite }: CheckpointTarget,
  database: DatabaseName,
  source: CheckpointSource,
  { name, sizeBytes, isTable }: CheckpointFile,
): Promise<void> {
  const from: FileAt = [source.fs, `${source.folder}/${name}`];
  const to = `${folder}/${database}/${name}`;
  beforeWrite(0);
  if (isTable && source.sharesWith === diskPath && (await tryLink(fs, from[1], to))) return;
  if (isTable && previous !== undefined) {
    const earlier = `${previous}/${database}/${name}`;
    const isSame = async (): Promise<boolean> =>
      (await fs.stat(earlier)).sizeBytes === sizeBytes &&
      (known.includes(source.instance) ||
        (await checksumOfFile([fs, earlier])) === (await checksumOfFile(from)));
    // A table that is missing there, or cannot be read, is copied.
    if ((await isSame().catch(() => false)) && (await tryLink(fs, earlier, to))) return;
  }
  if (isTable) await source.verify(name);
  const crc = await copyStart(from, [fs, to], sizeBytes, beforeWrite);
  if ((await checksumOfFile([fs, to])) !== crc)
    throw new Error(`${to} reads back with other bytes`);
}
