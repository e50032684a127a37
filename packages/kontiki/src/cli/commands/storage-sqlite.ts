import { chmod, chown, stat } from 'node:fs/promises';
import { NULL_LOGGER } from '../../common/logger.js';
import { escaped } from '../../common/printable.js';
import type { RaftGroupId } from '../../protocol/ids.js';
import type { RaftPeer } from '../../protocol/peer.js';
import { DEFAULT_GROUP_NAME, groupIdOf } from '../../runtime/group-name.js';
import { nodeFileSystem } from '../../runtime/index.js';
import { createFromState } from '../../server/offline/create-from-state.js';
import { whileLocked } from '../../server/offline/locked.js';
import { loadDriver } from '../../sqlite/driver.js';
import { DATABASE_FILE } from '../../sqlite/own-tables.js';
import { compactDatabase, importDatabase } from '../../sqlite/whole-file.js';
import { removeChecksums } from '../../statemachine/state-checksums.js';
import { DURABLE_STATE } from '../../statemachine/state-directory.js';
import { TEMPORARY_SUFFIX } from '../../storage/atomic-file.js';
import { join, resolve } from '../../storage/paths.js';
import { CliError } from '../cli-error.js';
import type { ConsoleIo } from '../console-io.js';
import { groupDirectoryOf } from '../group-directory.js';

export interface DriverOptions {
  readonly driver: string;
}

export interface ImportOptions extends DriverOptions {
  readonly storage: string;
  readonly peers: readonly RaftPeer[];
  readonly raftGroup?: RaftGroupId;
  readonly stateVersion: number;
}

const fs = nodeFileSystem();

async function syncFile(path: string): Promise<void> {
  const file = await fs.open(path, 'r+');
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}

/** `kontiki storage import-sqlite`: the directory of one member of a new group. */
export async function runImport(file: string, options: ImportOptions, io: ConsoleIo) {
  const driver = loadDriver(options.driver);
  const { peers, raftGroup = groupIdOf(DEFAULT_GROUP_NAME), stateVersion: version } = options;
  const root = resolve(options.storage, raftGroup.uuid);
  let digest = '';
  await createFromState(root, peers, { fs, logger: NULL_LOGGER }, async (directory, position) => {
    const target = join(directory, DATABASE_FILE);
    digest = importDatabase(driver, resolve(file), target, { version, position });
    await syncFile(target);
    return digest;
  });
  io.out.write(escaped`imported ${file} as ${root}\ndigest ${digest}\n`);
  if (peers.length > 1)
    io.out.write('Import the same file with the same --peers for every member; then start them.\n');
}

/**
 * `kontiki storage compact`. The copy replaces the database by one rename, after it was compared
 * and synced. A crash before that leaves the database as it was, and a file that the next run
 * removes.
 */
export async function runCompact(directory: string, options: DriverOptions, io: ConsoleIo) {
  const driver = loadDriver(options.driver);
  const root = groupDirectoryOf(directory);
  const state = join(root, 'sm', DURABLE_STATE);
  const path = join(state, DATABASE_FILE);
  const copy = path + TEMPORARY_SUFFIX;
  if (!(await fs.exists(path))) throw new CliError(`${root} has no database of SQLite`);
  await whileLocked(fs, root, 'kontiki storage compact', async () => {
    await removeChecksums(fs, state);
    await fs.syncDirectory(join(root, 'sm'));
    const removeCopy = () =>
      Promise.all([copy, `${copy}-journal`].map((one) => fs.removeTree(one)));
    await removeCopy();
    try {
      compactDatabase(driver, path, copy);
      const { size, mode, uid, gid } = await stat(path);
      await chmod(copy, mode);
      if (process.getuid?.() === 0) await chown(copy, uid, gid);
      await syncFile(copy);
      // The write-ahead log must be gone for good, before another file has the database's name.
      await fs.syncDirectory(state);
      await fs.rename(copy, path);
      await fs.syncDirectory(state);
      io.out.write(`compacted the database from ${size} to ${(await stat(path)).size} bytes\n`);
    } finally {
      await removeCopy();
    }
  });
}
