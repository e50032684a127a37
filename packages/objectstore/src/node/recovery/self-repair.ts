/**
 * Lets a node repair the last copy of a database by itself, if that loses nothing (spec: O-137c).
 * The damaged database is kept under another name. A repair that loses a row is left to `restore`.
 */
import type { Logger } from 'kontiki';
import { installCopy, join } from 'kontiki/internal';
import { logEvent } from '../../common/log-events.js';
import { receiveCopy } from '../../db/copy.js';
import { freeName } from '../../db/rebuild.js';
import { DatabaseError, isCorrupt } from '../../db/records.js';
import { isUnreadable } from '../../db/salvage/damaged-files.js';
import { storageOf } from '../../db/storage.js';
import type { Platform } from '../platform.js';
import type { NodeDirectory } from '../startup/node-file.js';
import { examineIndex, examineMember } from './condition.js';
import { folderOf, Leftovers } from './leftovers.js';
import { type ReadableLog, reachOf } from './readable-log.js';
import { isExact, type Salvaged, salvage } from './salvage.js';
import { formatOf } from './seed.js';
import { disksInUse } from './sources.js';

export interface SelfRepairContext {
  readonly platform: Platform;
  /** No role has it open. */
  readonly directory: NodeDirectory;
  readonly disks: readonly string[];
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

const MAX_NAMED_FILES = 3;

/** Whether a node has failed because a database is corrupt, or has a bad sector. */
export function isForDamage(error: unknown): boolean {
  if (error instanceof DatabaseError) return isCorrupt(error) || isUnreadable(error);
  return error instanceof Error && isForDamage(error.cause);
}

/** Resolves to whether it has repaired any. */
export async function repairDatabases(context: SelfRepairContext): Promise<boolean> {
  const { directory, logger, signal } = context;
  const { mirror, path, record } = directory;
  const { cluster, startedRoles = [] } = record ?? {};
  if (cluster === undefined) return false;
  const platform = directory.view(context.platform);
  const named = [...context.disks, join(path, 'blocks')];
  const { paths: disks, owner } = await disksInUse(platform.fileSystem, named);
  const examination = { platform, path, signal };
  let hasRepaired = false;
  for (const name of ['om', 'scm', 'datanode'] as const) {
    if (!startedRoles.includes(name)) continue;
    const folder = join(path, folderOf(name));
    const position = await (name === 'datanode'
      ? examineIndex(examination, undefined)
      : examineMember(examination, name, cluster.id).then((one) => one.appliedIndex));
    if (position !== undefined) continue;
    const found = new Leftovers({ platform: context.platform, mirror, cluster, disks });
    const log = name === 'datanode' ? undefined : await found.log(name);
    const leftovers = await found.of(name);
    // A database that is gone may be a mistake of the operator, who should decide.
    if (log?.problem || !leftovers.some((one) => one.isCurrent && one.database.flush > 0)) continue;
    logger.log('warn', `${folder} is damaged: looking for its rows in all copies and backups`);
    const format = formatOf(name, platform);
    const request = { name, format, leftovers, log, indexId: owner?.indexId, beyond: -1, signal };
    const salvaged = await salvage({ ...request, onProgress: () => undefined });
    if (salvaged === undefined || !losesNothing(salvaged, log)) continue;
    const aside = await freeName(platform.fileSystem, folder);
    if (aside === undefined) continue;
    await replaceDatabase(platform, [folder, aside], salvaged);
    const damage = [...found.files.problems].map(([file, problem]) => `${file} ${problem}`);
    const what = [`${folder} was rebuilt without loss`, ...damage.slice(0, MAX_NAMED_FILES)];
    const kept = mirror.copies.members.map((copy) => copy.path + aside.slice(path.length));
    const next = `The damaged one is kept as ${kept.join(', ')}. Check the disks`;
    const text = `${what.join('; ')}. ${next}`;
    logger.log('error', text, logEvent({ code: 'database-rebuilt' }));
    hasRepaired = true;
  }
  return hasRepaired;
}

/** Whether a database can take the place of the damaged one. A block index has no `log`. */
export function losesNothing(salvaged: Salvaged, log?: ReadableLog): boolean {
  const { position, isCurrent } = salvaged;
  return isExact(salvaged) && (log ? reachOf(log, position) === log.lastIndex : isCurrent);
}

/** The damaged database gets the name `aside` only when its successor is durable. */
export async function replaceDatabase(
  platform: Platform,
  [folder, aside]: readonly [string, string],
  salvaged: Salvaged,
): Promise<void> {
  await receiveCopy(storageOf(platform), folder, salvaged.read());
  await installCopy(platform.fileSystem, folder, aside);
}
