import type { Logger } from '../../common/logger.js';
import {
  configurationOf,
  createConfigurationEntry,
  parseStoredEntry,
} from '../../proto/wire/index.js';
import { EntryKind } from '../../proto/wire/types.js';
import type { RaftConfiguration } from '../../protocol/configuration.js';
import type { TermIndex } from '../../protocol/term-index.js';
import { systemCodeOf } from '../../runtime/vfs/errors.js';
import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import { replaceFile } from '../atomic-file.js';
import { toUnavailableError } from '../name-error.js';
import { joinPath } from '../paths.js';
import type { StoredConfiguration } from '../types.js';

export const CONFIGURATION_FILE = 'raft-meta.conf';
/** What a leader told with a snapshot, before the log or the snapshot is that far. */
export const SNAPSHOT_CONFIGURATION_FILE = 'raft-meta.told';
/** Is there while a state machine fetches a snapshot, until a later configuration is committed. */
export const FETCHING_FILE = 'raft-meta.fetching';
/** Tells that an operator wrote the configuration of one index, and the term of the group then. */
const RECOVERY_FILE = 'raft-meta.recovery';
const RECOVERY = /^term=(\d+) index=(\d+)$/;

/**
 * The configuration of raft-meta.conf; undefined when missing, and, with a warning, when it holds
 * none (spec: storage 3). Rejects when the disk does not give it: behind a purged log it is all
 * that tells who the members are, and those of the group's start may be others.
 */
export async function readConfigurationFile(
  fs: VirtualFileSystem,
  directory: string,
  logger: Logger,
): Promise<StoredConfiguration | undefined> {
  const configuration = await read(fs, joinPath(directory, CONFIGURATION_FILE), logger);
  if (configuration === undefined) return undefined;
  const mark = await contentOf(fs, joinPath(directory, RECOVERY_FILE));
  const [, term, index] = RECOVERY.exec(new TextDecoder().decode(mark).trim()) ?? [];
  const isRecovered = Number(index) === configuration.index;
  return { configuration, recoveredInTerm: isRecovered ? Number(term) : undefined };
}

/**
 * What a leader told last, and `writeSnapshotConfiguration` has written; undefined when there is
 * nothing.
 */
export function readTold(
  fs: VirtualFileSystem,
  directory: string,
  logger: Logger,
): Promise<RaftConfiguration | undefined> {
  return read(fs, joinPath(directory, SNAPSHOT_CONFIGURATION_FILE), logger);
}

/** Apart from the members that are known to be committed: these may be lost with the leader. */
export function writeSnapshotConfiguration(
  fs: VirtualFileSystem,
  directory: string,
  configuration: RaftConfiguration,
  logger: Logger,
): Promise<void> {
  const content = createConfigurationEntry(undefined, configuration).stored;
  return replaceFile(fs, directory, SNAPSHOT_CONFIGURATION_FILE, content, logger);
}

/** Removes a file that may not be there, durably. */
export async function removeMark(
  fs: VirtualFileSystem,
  directory: string,
  name: string,
): Promise<void> {
  const path = joinPath(directory, name);
  if (!(await fs.exists(path))) return;
  await fs.unlink(path);
  await fs.syncDirectory(directory);
}

/** Undefined when there is no such file. */
export async function contentOf(
  fs: VirtualFileSystem,
  path: string,
): Promise<Uint8Array | undefined> {
  try {
    return await fs.readFile(path);
  } catch (error) {
    if (systemCodeOf(error) === 'ENOENT') return undefined;
    throw toUnavailableError(error, `${path} cannot be read`);
  }
}

/** Undefined when there is no such file, and, with a warning, when it holds no configuration. */
async function read(
  fs: VirtualFileSystem,
  path: string,
  logger: Logger,
): Promise<RaftConfiguration | undefined> {
  const content = await contentOf(fs, path);
  if (content === undefined) return undefined;
  try {
    const entry = parseStoredEntry(content);
    if (entry.kind === EntryKind.CONFIGURATION) return configurationOf(entry);
    logger.log('warn', `${path} holds no configuration: ignored`);
  } catch (error) {
    logger.log('warn', `${path} is unreadable: ignored`, { error });
  }
  return undefined;
}

export function writeConfigurationFile(
  fs: VirtualFileSystem,
  directory: string,
  configuration: RaftConfiguration,
  logger: Logger,
): Promise<void> {
  const content = createConfigurationEntry(undefined, configuration).stored;
  return replaceFile(fs, directory, CONFIGURATION_FILE, content, logger);
}

/**
 * Marks the configuration at `index`, which is written after this, as one that an operator gives:
 * see `StoredConfiguration`.
 */
export function writeRecovery(
  fs: VirtualFileSystem,
  directory: string,
  { term, index }: TermIndex,
  logger: Logger,
): Promise<void> {
  const content = new TextEncoder().encode(`term=${term} index=${index}\n`);
  return replaceFile(fs, directory, RECOVERY_FILE, content, logger);
}
