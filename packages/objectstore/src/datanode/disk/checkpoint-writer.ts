/**
 * Fills the folder of a backup with checkpoints, and writes only what its disk lacks. A table is
 * copied from the live metadata, or shared with the backup before. It is never shared with the live
 * metadata, since one bad sector would then damage both (spec: O-136).
 */
import type { BackupHeader, DatabaseName } from '../../db/backup-file.js';
import {
  type BackedUpFile,
  type CheckpointFiles,
  checksumOfFile,
  copyStart,
  describeCheckpoint,
  type FileAt,
  foldersOf,
  readFileList,
} from '../../db/checkpoint.js';
import type { CheckpointFile } from '../../db/engine/types.js';
import { type StoreFileSystem, tryLink } from '../../rpc/file-system.js';
import type { CheckpointSource } from '../../rpc/role.js';

export type Sources = ReadonlyMap<DatabaseName, CheckpointSource>;

export interface CheckpointTarget {
  readonly fs: StoreFileSystem;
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
  const { fs, folder, previous } = target;
  // A backup whose list cannot be read shares nothing, and all tables are copied.
  const earlier = previous && (await readFileList(fs, previous).catch(() => undefined));
  const listed: CheckpointFiles = {};
  // It has the secrets of the access keys, and `cp -r` gives a copy the same mode.
  await fs.mkdir(folder, { recursive: false, mode: 0o700 });
  for (const [database, source] of sources) {
    const folders = foldersOf(`${folder}/${database}`, source.files);
    for (const one of folders) await fs.mkdir(one, { recursive: false });
    const before = new Map((earlier ? earlier[database] : [])?.map((one) => [one.name, one]));
    const files: BackedUpFile[] = [];
    for (const file of source.files) {
      const crc = await addFile(target, [database, source], file, before.get(file.name));
      files.push({ ...file, crc });
    }
    for (const one of folders) await fs.syncDirectory(one);
    await source.check();
    listed[database] = files;
  }
  await describeCheckpoint([fs, folder], header, listed);
  await fs.syncDirectory(folder);
}

/** Returns the checksum of the file. `before` is the file of that name in the previous backup. */
async function addFile(
  { fs, folder, previous, known, beforeWrite }: CheckpointTarget,
  [database, source]: readonly [DatabaseName, CheckpointSource],
  { name, sizeBytes, isTable }: CheckpointFile,
  before: BackedUpFile | undefined,
): Promise<number> {
  const from: FileAt = [source.fs, `${source.folder}/${name}`];
  const to = `${folder}/${database}/${name}`;
  beforeWrite(0);
  // Release 0.4.0 lists no checksums, and its tables may be those of the live metadata.
  if (isTable && before?.crc !== undefined) {
    const earlier = `${previous}/${database}/${name}`;
    const matches = async (file: FileAt) => (await checksumOfFile(file)) === before.crc;
    const isSame = async (): Promise<boolean> =>
      (await fs.stat(earlier)).sizeBytes === sizeBytes &&
      (known.includes(source.instance) ||
        ((await matches([fs, earlier])) && (await matches(from))));
    // A table that is missing there, or cannot be read, is copied.
    if ((await isSame().catch(() => false)) && (await tryLink(fs, earlier, to))) return before.crc;
  }
  if (isTable) await source.verify(name);
  const crc = await copyStart(from, [fs, to], sizeBytes, beforeWrite);
  if ((await checksumOfFile([fs, to])) !== crc)
    throw new Error(`${to} reads back with other bytes`);
  return crc;
}
