/** Reads a backup, whether it is a file of rows or a folder of checkpoints. */
import { loopSize } from '../../common/loop-size.js';
import {
  type BackupHeader,
  BackupReader,
  type DatabaseName,
  pagesOf,
  verifyBackup,
} from '../../db/backup-file.js';
import { isCheckpoint, readBackupHeader } from '../../db/checkpoint.js';
import { EVERYTHING, pagerOf } from '../../db/engine/pages.js';
import { readCheckpoint } from '../../mirror/checkpoints.js';
import type { Mirror } from '../../mirror/mirror.js';
import type { Pages } from './seed.js';

export interface Reading {
  readonly mirror: Mirror;
  readonly signal: AbortSignal;
}

const PAGE_ROWS = loopSize(4096, 7);

/** Gives `use` the rows of one database. */
export async function withPages<Result>(
  { mirror: { fileSystem: fs, copies }, signal }: Reading,
  path: string,
  name: DatabaseName,
  use: (pages: Pages) => Promise<Result>,
): Promise<Result> {
  const untilAborted =
    (pages: Pages): Pages =>
    () =>
      signal.aborted ? Promise.reject(signal.reason) : pages();
  if (await isCheckpoint(fs, path)) {
    return await readCheckpoint(copies, { fs, path, name, signal }, (snapshot, { engine }) => {
      const nextPage = pagerOf(snapshot, EVERYTHING);
      return use(untilAborted(() => engine.scan(() => nextPage(PAGE_ROWS))));
    });
  }
  await using reader = await BackupReader.open(fs, path);
  await reader.header();
  return await use(untilAborted(pagesOf(reader, name)));
}

/** Reads all of it. */
export async function verifiedHeader(reading: Reading, path: string): Promise<BackupHeader> {
  const fs = reading.mirror.fileSystem;
  if (!(await isCheckpoint(fs, path))) return await verifyBackup(fs, path);
  const header = await readBackupHeader(fs, path);
  for (const name of header.databases) {
    await withPages(reading, path, name, async (pages) => {
      while ((await pages()).length > 0);
    });
  }
  return header;
}
