/** Prepares the databases from which a restored or recovered cluster starts. */
import { isCorruption, readStoredLog, type StoredEntry } from 'kontiki';
import { type CopyPage, installCopy, receiveCopy } from '../../db/copy.js';
import { Database } from '../../db/database.js';
import type { ServiceDefinition } from '../../db/definition.js';
import {
  type AnyCommand,
  APPLIED,
  execute,
  findMethod,
  type LoggedCommand,
} from '../../db/executor.js';
import { isKnownLevel, LEVEL, RELEASE_LEVEL } from '../../db/levels.js';
import { noteLogAwaited } from '../../db/lost-log.js';
import { groupIdOf } from '../../db/raft-member.js';
import { refuseIfMarked } from '../../db/rebuild.js';
import { storageOf } from '../../db/storage.js';
import { messageOf, StoreError } from '../../model/errors.js';
import { omDefinition, prepareRestoredOm } from '../../om/index.js';
import type { OmStatistics } from '../../rpc/api/om-api.js';
import { decodeJson } from '../../rpc/control/control-protocol.js';
import { prepareRestoredScm, SCM_DEFINITION } from '../../scm/index.js';
import type { Platform } from '../platform.js';
import type { ServiceName } from '../startup/membership.js';

export type Pages = () => Promise<CopyPage>;

export interface Seeded {
  /** The last entry of the former log whose changes it has. */
  readonly appliedIndex: number;
  readonly statistics?: OmStatistics;
}

const PAGE_ROWS = 4096;

function definitionOf(name: ServiceName, { runtime }: Platform): ServiceDefinition<object, object> {
  const call = () => Promise.reject(new StoreError('Internal', 'a replay does not call the SCM'));
  return name === 'om' ? omDefinition({ scm: { call }, runtime }) : SCM_DEFINITION;
}

/** Every failure of the database also rejects the call that met it. */
export function openDatabase(
  platform: Platform,
  directory: string,
  format: { readonly name: string; readonly version: number },
): Promise<Database> {
  const storage = storageOf(platform);
  const { runtime } = platform;
  const mustExist = 'this node has had it';
  return Database.open({ directory, format, storage, runtime, mustExist, onFailure() {} });
}

/** Makes a database of these pages. Its parent must exist. */
export async function createFrom(platform: Platform, directory: string, pages: Pages) {
  await receiveCopy(storageOf(platform), directory, pages);
  await installCopy(platform.fileSystem, directory);
}

/**
 * Fills `folder` with a role's database, for a Raft group with a new, empty log. The database keeps
 * a position, so the log begins after it, and a member that joins gets a copy of the database.
 */
export async function seed(
  platform: Platform,
  { name, folder }: { readonly name: ServiceName; readonly folder: string },
  pages: Pages,
  replay?: (database: Database) => Promise<void>,
): Promise<Seeded> {
  const { formatVersion: version } = definitionOf(name, platform);
  await createFrom(platform, `${folder}/db`, pages);
  await noteLogAwaited(platform.fileSystem, folder);
  const database = await openDatabase(platform, `${folder}/db`, { name, version });
  try {
    if (!isKnownLevel(database.get(LEVEL, '') ?? 1)) throw laterRelease(name);
    await replay?.(database);
    const appliedIndex = database.get(APPLIED, '')?.index ?? -1;
    database.write((tx) => {
      tx.put(APPLIED, '', { term: 0, index: Math.max(1, appliedIndex) });
      tx.put(LEVEL, '', RELEASE_LEVEL);
    });
    if (name === 'om') return { appliedIndex, statistics: database.write(prepareRestoredOm) };
    await prepareRestoredScm(database);
    return { appliedIndex };
  } finally {
    await database.close();
  }
}

/**
 * Runs `seed` with a stopped member's own database and its whole log. An entry that it does not
 * know to be committed may have been acknowledged, so all are applied. If the log is lost or
 * corrupt, the database is taken as it is, and `warn` is called.
 */
export async function seedFromMember(
  platform: Platform,
  target: { readonly name: ServiceName; readonly folder: string },
  { folder, clusterId }: { readonly folder: string; readonly clusterId: string },
  warn: (text: string) => void,
): Promise<Seeded> {
  const { name } = target;
  const definition = definitionOf(name, platform);
  await refuseIfMarked(platform.fileSystem, `${folder}/db`);
  const source = await openDatabase(platform, `${folder}/db`, {
    name,
    version: definition.formatVersion,
  });
  const records = source.records();
  const log = `${folder}/raft/${groupIdOf(name, clusterId).uuid}`;
  try {
    const replay = async (database: Database): Promise<void> => {
      const why = await replayLog(platform, definition, database, log);
      if (why === undefined) return;
      const lost = 'What only that log had is lost: usually the changes of the last second';
      warn(`the log in ${log} cannot be used (${why}). ${lost}`);
    };
    return await seed(platform, target, () => records.next(PAGE_ROWS), replay);
  } finally {
    await records.close();
    await source.close();
  }
}

/** Applies the entries that the database lacks. Returns a reason if it could not apply them all. */
async function replayLog(
  { fileSystem }: Platform,
  { name, commands }: ServiceDefinition<object, object>,
  database: Database,
  directory: string,
): Promise<string | undefined> {
  const from = (database.get(APPLIED, '')?.index ?? -1) + 1;
  if (!(await fileSystem.exists(`${directory}/current`))) return 'it is missing';
  let entries: readonly StoredEntry[];
  try {
    ({ entries } = await readStoredLog(directory, { from, fileSystem }));
  } catch (error) {
    if (!isCorruption(error)) throw error;
    return messageOf(error);
  }
  for (const [n, { term, index, logData }] of entries.entries()) {
    if (index !== from + n) return `it lacks the entry ${from + n}`;
    if (logData === undefined) continue;
    const logged = decodeJson(logData) as LoggedCommand;
    const command = findMethod<AnyCommand>(commands, logged.method);
    if (command === undefined || !isKnownLevel(logged.version)) throw laterRelease(name);
    await execute(database, command, logged, { term, index });
    await database.capacity();
  }
  return undefined;
}

function laterRelease(name: string): StoreError {
  const what = `a later release has written the ${name.toUpperCase()}`;
  return new StoreError('UnsupportedFormat', `${what}. Run this command with that release`);
}
