/** Finds out which databases and logs in the directory of a stopped node are intact. */

import { isCorruption, readStoredLog } from 'kontiki';
import { inspectStorage } from 'kontiki/internal';
import { loopSize } from '../../common/loop-size.js';
import { INDEX_FORMAT, INDEX_ID } from '../../datanode/index.js';
import type { Database } from '../../db/database.js';
import { FLUSHES } from '../../db/flushes.js';
import type { Format } from '../../db/format.js';
import { numberOfKey } from '../../db/keys.js';
import { isLogAwaited } from '../../db/lost-log.js';
import { APPLIED } from '../../db/positions.js';
import { groupIdOf } from '../../db/raft-member.js';
import { refuseIfMarked } from '../../db/rebuild.js';
import { isCorrupt } from '../../db/records.js';
import { isUnreadable } from '../../db/salvage/damaged-files.js';
import type { Platform } from '../platform.js';
import type { ServiceName } from '../startup/membership.js';
import { formatOf, openDatabase } from './seed.js';

export interface Examination {
  readonly platform: Platform;
  /** The node's directory. */
  readonly path: string;
  readonly signal: AbortSignal;
}

export interface MemberCondition {
  /** The position of its database. Undefined if that is missing or corrupt. */
  readonly appliedIndex: number | undefined;
  /** The folder of its Raft log. Undefined if it has not had one yet. */
  readonly log: string | undefined;
  /** It can start as it is. */
  readonly isIntact: boolean;
}

const PAGE_ROWS = loopSize(4096, 7);

export async function examineMember(
  examination: Examination,
  name: ServiceName,
  clusterId: string,
): Promise<MemberCondition> {
  const { platform, path } = examination;
  const folder = `${path}/${name}`;
  const appliedIndex = await ifIntact(
    examination,
    [`${folder}/db`, formatOf(name, platform)],
    async (database) => database.get(APPLIED, '')?.index ?? -1,
  );
  const log = `${folder}/raft/${groupIdOf(name, clusterId).uuid}`;
  if (await isLogAwaited(platform.fileSystem, folder)) {
    return { appliedIndex, log: undefined, isIntact: appliedIndex !== undefined };
  }
  const isIntact = appliedIndex !== undefined && (await continues(platform, log, appliedIndex));
  return { appliedIndex, log, isIntact };
}

/**
 * The number of the block index's last flush. Undefined if the index is missing or corrupt, or is
 * not the one that the disks name.
 */
export function examineIndex(
  examination: Examination,
  indexId: string | undefined,
): Promise<number | undefined> {
  const path = `${examination.path}/datanode/index`;
  return ifIntact(examination, [path, INDEX_FORMAT], async (index) => {
    if (indexId !== undefined && index.get(INDEX_ID, '') !== indexId) return undefined;
    const [flush] = await index.all(FLUSHES);
    return flush && numberOfKey(flush[0]);
  });
}

/** Reads every row first, because an engine finds most corruption only then. */
async function ifIntact<Result>(
  { platform, signal }: Examination,
  [path, format]: readonly [string, Format],
  read: (database: Database) => Promise<Result>,
): Promise<Result | undefined> {
  if (!(await platform.fileSystem.exists(path))) return undefined;
  try {
    await refuseIfMarked(platform.fileSystem, path);
    const database = await openDatabase(platform, path, format);
    const records = database.records();
    try {
      while ((await records.next(PAGE_ROWS)).length > 0) signal.throwIfAborted();
      return await read(database);
    } finally {
      await records.close();
      await database.close();
    }
  } catch (error) {
    if (!isCorrupt(error) && !isUnreadable(error)) throw error;
    return undefined;
  }
}

/** Whether a log can be opened, and leaves no gap after a database at this position. */
async function continues({ fileSystem }: Platform, log: string, index: number): Promise<boolean> {
  const current = `${log}/current`;
  if (!(await fileSystem.exists(current)) || (await fileSystem.list(current)).length === 0) {
    return false;
  }
  try {
    if (!(await inspectStorage(log, { fs: fileSystem })).canStart) return false;
    const [first] = (await readStoredLog(log, { from: index + 1, fileSystem })).entries;
    return first === undefined || first.index === index + 1;
  } catch (error) {
    if (!isCorruption(error) && !isUnreadable(error)) throw error;
    return false;
  }
}
