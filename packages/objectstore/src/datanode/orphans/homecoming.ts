/**
 * A drive that returns intact keeps its shards, although they were rebuilt on other drives while it
 * was away (spec: O-13i). Otherwise its folders would be removed, and moves would write the same
 * bytes to it again. Only `Orphans` calls this.
 *
 * 1. Every block is read from the returned folder, and its files are fsynced. Nothing has changed.
 * 2. One write to the index names that disk and its records, and the disk of the rebuilt folder as
 *    `replacedDiskId`. The next startup verifies the returned folder, and removes the rebuilt one.
 */
import type { Budget } from '../../common/scheduler.js';
import { isDriveError } from '../../drive/errors.js';
import { messageOf } from '../../model/errors.js';
import type { Disk } from '../disk/disk.js';
import { isMounted } from '../disk/disk-identity.js';
import type { Environment } from '../environment.js';
import { hasChunks } from '../storage/block-reader.js';
import type { Container } from '../storage/container.js';
import type { Block } from '../storage/rows.js';
import { matchFolder } from './adoption.js';

export interface Homecoming {
  readonly shard: Container;
  readonly home: Disk;
  readonly throttle: Budget;
  /** Is asked again after the reads. */
  isWanted(): boolean;
  /** Is called in the same step as the change of the rows. */
  onSwitch(): void;
}

type Change = readonly [before: Block, after: Block];

/** The caller holds `Container.exclusive`. Resolves to whether the shard uses that folder now. */
export async function returnHome(environment: Environment, order: Homecoming): Promise<boolean> {
  const { index, files, logger } = environment;
  const { shard, home } = order;
  const directory = `${home.containersDirectory}/${shard.id}`;
  const changes = await verifiedChanges(environment, order, directory).catch((error) => {
    if (!isDriveError(error)) throw error;
    logger.log('warn', `${directory} is not used again: ${messageOf(error)}`);
    return undefined;
  });
  files.forgetDirectory(directory);
  if (changes === undefined) return false;
  const localIds = changes.map(([{ localId }]) => localId);
  const records = changes.map(([, { record }]) => record);
  const isDone = await shard.withChangeable(localIds, records, () => {
    if (!order.isWanted()) return false;
    index.write((tx) => {
      for (const change of changes) shard.replace(tx, change[0].localId, change);
    });
    shard.commitMove(home);
    order.onSwitch();
    // The folder still has the blocks that were deleted while its drive was away.
    shard.markForCleanup();
    return true;
  });
  if (isDone) await index.flush();
  return isDone;
}

/** The rows that must change, or undefined unless the folder durably has every block intact. */
async function verifiedChanges(environment: Environment, order: Homecoming, directory: string) {
  const { fs, files, signal } = environment;
  const match = await matchFolder(environment, order.shard, [order.home, directory]);
  if (!match.isComplete || match.namesakes.length > 0) return undefined;
  const changes: Change[] = [];
  for (const [localId, before] of match.blocks) {
    const after = { ...before, record: match.records.get(localId) };
    await order.throttle.take(before.length, signal);
    if (!(await hasChunks(environment, { directory }, after))) return undefined;
    if (`${after.record}` !== `${before.record}`) changes.push([before, after]);
  }
  // The process that wrote these files may have ended before their fsync.
  for (const path of new Set(match.paths)) {
    await files.use(path, 'existing', (file) => file.datasync());
  }
  await fs.syncDirectory(directory);
  return (await isMounted(fs, order.home)) ? changes : undefined;
}
