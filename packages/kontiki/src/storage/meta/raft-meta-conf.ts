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
import { StorageCorruptedError } from '../errors.js';
import { toUnavailableError } from '../name-error.js';
import { join } from '../paths.js';
import type { StoredConfiguration } from '../types.js';
import { checkedEntryOf, withChecksum } from './configuration-checksum.js';

export const CONFIGURATION_FILE = 'raft-meta.conf';
/** The configuration that a leader sent with a snapshot, until the log or snapshot reaches it. */
export const SNAPSHOT_CONFIGURATION_FILE = 'raft-meta.told';
/** Exists from when a state machine fetches a snapshot until a later configuration is committed. */
export const FETCHING_FILE = 'raft-meta.fetching';
/**
 * Records that an operator wrote the configuration at an index, and the group's term at the time.
 */
const RECOVERY_FILE = 'raft-meta.recovery';
const RECOVERY = /^term=(\d+) index=(\d+)$/;

/**
 * Reads raft-meta.conf. Returns undefined when it is missing or, with a warning, holds no
 * configuration (spec: storage 3). Rejects on a read error: once the log is purged, this file is
 * the only record of the members, which may differ from the initial ones.
 */
export async function readConfigurationFile(
  fs: VirtualFileSystem,
  directory: string,
  logger: Logger,
): Promise<StoredConfiguration | undefined> {
  const configuration = await read(fs, join(directory, CONFIGURATION_FILE), logger);
  if (configuration === undefined) return undefined;
  const mark = await contentOf(fs, join(directory, RECOVERY_FILE));
  const [, term, index] = RECOVERY.exec(new TextDecoder().decode(mark).trim()) ?? [];
  const isRecovered = Number(index) === configuration.index;
  return { configuration, recoveredInTerm: isRecovered ? Number(term) : undefined };
}

/** For an unreadable raft-meta.conf beside a purged log without a configuration entry. */
export function lostMembersError(directory: string): StorageCorruptedError {
  const what = 'it is unreadable, and the purged log no longer names the members either';
  const next = 'Replace this member, or if it is the only one, run `kontiki storage recover`';
  const path = join(directory, CONFIGURATION_FILE);
  return new StorageCorruptedError(path, undefined, `${what}. ${next}`);
}

/** Reads what `writeSnapshotConfiguration` last wrote; undefined when there is nothing. */
export function readTold(
  fs: VirtualFileSystem,
  directory: string,
  logger: Logger,
): Promise<RaftConfiguration | undefined> {
  return read(fs, join(directory, SNAPSHOT_CONFIGURATION_FILE), logger);
}

/** Stored separately from the committed configuration, since it may be lost with its leader. */
export function writeSnapshotConfiguration(
  fs: VirtualFileSystem,
  directory: string,
  configuration: RaftConfiguration,
  logger: Logger,
): Promise<void> {
  const content = withChecksum(createConfigurationEntry(undefined, configuration).stored);
  return replaceFile(fs, directory, SNAPSHOT_CONFIGURATION_FILE, content, logger);
}

/** Durably removes a file, if it exists. */
export async function removeFileDurably(
  fs: VirtualFileSystem,
  directory: string,
  name: string,
): Promise<void> {
  const path = join(directory, name);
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
    const entry = parseStoredEntry(checkedEntryOf(content));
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
  const content = withChecksum(createConfigurationEntry(undefined, configuration).stored);
  return replaceFile(fs, directory, CONFIGURATION_FILE, content, logger);
}

/**
 * Marks the configuration at `index`, which is written next, as set by an operator: see
 * `StoredConfiguration`.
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
