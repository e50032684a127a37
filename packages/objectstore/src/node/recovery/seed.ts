/** Prepares the databases from which a restored or recovered cluster starts. */

import { installCopy } from 'kontiki/internal';
import { loopSize } from '../../common/loop-size.js';
import { INDEX_FORMAT, INDEX_RESIDENT } from '../../datanode/index.js';
import type { DatabaseName } from '../../db/backup-file.js';
import { type CopyPage, receiveCopy } from '../../db/copy.js';
import { Database } from '../../db/database.js';
import type { ServiceDefinition } from '../../db/definition.js';
import { type AnyCommand, execute, findMethod, type LoggedCommand } from '../../db/executor.js';
import { type Format, noteLevel } from '../../db/format.js';
import { isKnownLevel, LEVEL, RELEASE_LEVEL } from '../../db/levels.js';
import { noteLogAwaited } from '../../db/lost-log.js';
import { APPLIED } from '../../db/positions.js';
import { refuseIfMarked } from '../../db/rebuild.js';
import { storageOf } from '../../db/storage.js';
import { StoreError } from '../../model/errors.js';
import {
  omDefinition,
  prepareRestoredOm,
  recountReferences,
  recountUsage,
} from '../../om/index.js';
import type { OmStatistics } from '../../rpc/api/om-api.js';
import { decodeJson } from '../../rpc/control/control-protocol.js';
import { prepareRestoredScm, SCM_DEFINITION } from '../../scm/index.js';
import type { Platform } from '../platform.js';
import type { ServiceName } from '../startup/membership.js';
import type { ReadableLog } from './readable-log.js';

export type Pages = () => Promise<CopyPage>;

export interface Seeded {
  /** The last entry of the former log whose changes it has. */
  readonly appliedIndex: number;
  readonly statistics?: OmStatistics;
  /** Why its log could not be applied to the end. */
  readonly logProblem: string | undefined;
  /** The stored keys of the rows that were of no use without those that are missing. */
  readonly dropped: readonly string[];
}

const PAGE_ROWS = loopSize(4096, 7);

function definitionOf(name: ServiceName, { runtime }: Platform): ServiceDefinition<object, object> {
  const call = () => Promise.reject(new StoreError('Internal', 'a replay does not call the SCM'));
  return name === 'om' ? omDefinition({ scm: { call }, runtime }) : SCM_DEFINITION;
}

export function formatOf(name: DatabaseName, platform: Platform): Format {
  if (name === 'datanode') return INDEX_FORMAT;
  return { name, version: definitionOf(name, platform).formatVersion };
}

/** Every failure of the database also rejects the call that met it. */
export function openDatabase(
  platform: Platform,
  directory: string,
  format: Format,
): Promise<Database> {
  const storage = storageOf(platform);
  const { runtime } = platform;
  const mustExist = 'this node has had it';
  const name = format.name as DatabaseName;
  const resident = name === 'datanode' ? INDEX_RESIDENT : definitionOf(name, platform).resident;
  return Database.open({
    directory,
    format,
    resident,
    storage,
    runtime,
    mustExist,
    isThorough: true,
    onFailure() {},
  });
}

/** Makes a database of these pages. Its parent must exist. */
export async function createFrom(platform: Platform, directory: string, pages: Pages) {
  await receiveCopy(storageOf(platform), directory, pages);
  await installCopy(platform.fileSystem, directory);
}

/**
 * Fills `folder` with a role's database, for a Raft group with a new, empty log. The database keeps
 * a position, so the log begins after it, and a member that joins gets a copy of the database.
 *
 * The later entries of a stopped member's `log` are all applied, because one that the member does
 * not know to be committed may have been acknowledged. `missing` is given if the pages may lack
 * rows or have outdated ones, and has the keys of those that are known to be missing.
 */
export async function seed(
  platform: Platform,
  { name, folder }: { readonly name: ServiceName; readonly folder: string },
  pages: Pages,
  { log, missing }: { log: ReadableLog | undefined; missing: readonly string[] | undefined },
): Promise<Seeded> {
  const definition = definitionOf(name, platform);
  await createFrom(platform, `${folder}/db`, pages);
  await noteLogAwaited(platform.fileSystem, folder);
  const database = await openDatabase(platform, `${folder}/db`, formatOf(name, platform));
  try {
    if (!isKnownLevel(database.get(LEVEL, '') ?? 1)) throw laterRelease(name);
    const isRecounted = missing !== undefined && name === 'om';
    const dropped = isRecounted ? await recountReferences(database, missing) : [];
    if (isRecounted) await recountUsage(database);
    const logProblem = log && (await replayLog(definition, database, log));
    const appliedIndex = database.get(APPLIED, '')?.index ?? -1;
    database.write((tx) => {
      tx.put(APPLIED, '', { term: 0, index: Math.max(1, appliedIndex) });
      noteLevel(tx, RELEASE_LEVEL);
    });
    const seeded = { appliedIndex, logProblem, dropped };
    if (name === 'om') return { ...seeded, statistics: database.write(prepareRestoredOm) };
    await prepareRestoredScm(database);
    return seeded;
  } finally {
    await database.close();
  }
}

/** Gives `use` the rows of the database in the folder of a role. */
export async function pagesIn<Result>(
  platform: Platform,
  folder: string,
  name: DatabaseName,
  use: (pages: Pages) => Promise<Result>,
): Promise<Result> {
  const path = `${folder}/${name === 'datanode' ? 'index' : 'db'}`;
  await refuseIfMarked(platform.fileSystem, path);
  const source = await openDatabase(platform, path, formatOf(name, platform));
  const records = source.records();
  try {
    return await use(() => records.next(PAGE_ROWS));
  } finally {
    await records.close();
    await source.close();
  }
}

/** Applies the entries that the database lacks. Returns a reason if it could not apply them all. */
async function replayLog(
  { name, commands }: ServiceDefinition<object, object>,
  database: Database,
  { entries, lastIndex, problem }: ReadableLog,
): Promise<string | undefined> {
  const applied = database.get(APPLIED, '');
  let lastTerm = applied?.term ?? 0;
  for (let index = (applied?.index ?? -1) + 1; index <= lastIndex; index++) {
    const entry = entries.get(index);
    // Later entries may name ids that the missing one has given out, so they are not applied.
    if (entry === undefined) return `it lacks the entry ${index} of ${lastIndex}`;
    const { term, logData } = entry;
    // A backup may be ahead of a member whose last entries a later leader has replaced.
    if (term < lastTerm) return 'it ends with entries that were never committed';
    lastTerm = term;
    if (logData === undefined) continue;
    const logged = decodeJson(logData) as LoggedCommand;
    const command = findMethod<AnyCommand>(commands, logged.method);
    if (command === undefined || !isKnownLevel(logged.version)) throw laterRelease(name);
    await execute(database, command, logged, { term, index });
    await database.capacity();
  }
  return problem;
}

function laterRelease(name: string): StoreError {
  const what = `a later release has written the ${name.toUpperCase()}`;
  return new StoreError('UnsupportedFormat', `${what}. Run this command with that release`);
}
