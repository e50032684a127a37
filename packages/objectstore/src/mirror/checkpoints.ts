/** Takes checkpoints in all copies of a database, and opens those of a backup (spec: O-136). */
import { codeOf } from '../common/files.js';
import { allFinished } from '../common/tasks.js';
import type { DatabaseName } from '../db/backup-file.js';
import { brokenCheckpoint, copyStart, foldersOf, readCheckpointFiles } from '../db/checkpoint.js';
import { withSnapshot } from '../db/engine/pages.js';
import { CHECKPOINT_FOLDER, type CheckpointFile, type StoredSnapshot } from '../db/engine/types.js';
import { isCorrupt } from '../db/records.js';
import { isOutOfSpace } from '../drive/errors.js';
import { type StoreFileSystem, tryLink } from '../rpc/file-system.js';
import type { CheckpointSource } from '../rpc/role.js';
import type { Copies } from './copies.js';
import { WRITING } from './copy-engine.js';
import type { Instance, MirroredRows } from './mirrored-rows.js';
import { type Place, SCRATCH_FOLDER } from './place.js';

/** These say nothing against a copy, and the backup is then written row by row. */
const isShortage = (error: unknown): boolean => isOutOfSpace(error) || codeOf(error) === 'EMFILE';

/** The verified checkpoints of one state, in the copies that can keep one. One call at a time. */
export async function takeCheckpoints(
  database: MirroredRows,
  signal: AbortSignal,
): Promise<CheckpointSource[]> {
  const take = async (instance: Instance) => {
    const { place, rows, giveUp } = instance;
    const fail = (error: unknown) => (isShortage(error) ? undefined : giveUp(error));
    const files = await place.drive.run(() => rows.checkpoint(), WRITING).catch(fail);
    return files?.length ? [{ ...instance, files }] : [];
  };
  const taken = (await database.betweenBatches((all) => Promise.all(all.map(take)))).flat();
  const verifications = taken.map(async ({ place, rows, isOpen, giveUp }) => {
    while (isOpen() && (await place.engine.scan(() => rows.verifyCheckpoint()).catch(giveUp))) {
      signal.throwIfAborted();
    }
  });
  await allFinished(verifications);
  const sound = taken.filter(({ isOpen }) => isOpen());
  return sound.map(({ place, rows, files, isOpen, giveUp }) => ({
    instance: rows,
    fs: place.fs,
    folder: `${place.path}${database.name}/${CHECKPOINT_FOLDER}`,
    files,
    copy: { path: place.path, device: place.device },
    verify: (name) =>
      place.engine.scan(() => rows.verify(`${CHECKPOINT_FOLDER}/${name}`)).catch(giveUp),
    async check() {
      await place.check();
      if (!isOpen()) throw new Error(`the copy in ${place.path} was given up meanwhile`);
    },
  }));
}

export interface StoredCheckpoint {
  readonly fs: StoreFileSystem;
  readonly path: string;
  readonly name: DatabaseName;
  readonly signal: AbortSignal;
}

/** An engine changes the database that it opens, so this opens a copy. One call at a time. */
export async function readCheckpoint<Result>(
  copies: Copies,
  checkpoint: StoredCheckpoint,
  read: (snapshot: StoredSnapshot, place: Place) => Promise<Result>,
): Promise<Result> {
  const { fs, path, name } = checkpoint;
  const { drive } = await fs.deviceOf(path);
  const place =
    copies.readable.find(({ device }) => device === drive) ?? (copies.readable[0] as Place);
  const scratch = `${place.path}/${SCRATCH_FOLDER}`;
  try {
    await fill(place, `${scratch}/db`, checkpoint, await readCheckpointFiles(fs, path, name));
    const rows = await place.engine.open('verify', `/${SCRATCH_FOLDER}/db`);
    const close = () => place.drive.release(() => rows.close(), WRITING);
    return await withSnapshot(rows, (snapshot) => read(snapshot, place)).finally(close);
  } catch (error) {
    if (!isCorrupt(error) || !error.message.includes(scratch)) throw error;
    throw brokenCheckpoint(path, `in its folder ${name}, ${error.details['what']}`);
  } finally {
    await place.fs.removeTree(scratch);
  }
}

async function fill(
  place: Place,
  folder: string,
  { fs, path, name: database, signal }: StoredCheckpoint,
  files: readonly CheckpointFile[],
): Promise<void> {
  for (const one of foldersOf(folder, files))
    await place.fs.mkdir(one, { recursive: true, mode: 0o700 });
  for (const { name, sizeBytes, isTable } of files) {
    const [from, to] = [`${path}/${database}/${name}`, `${folder}/${name}`];
    if (isTable && (await tryLink(place.fs, from, to))) continue;
    await copyStart([fs, from], [place.fs, to], sizeBytes, () => signal.throwIfAborted());
  }
}
