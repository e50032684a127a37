/**
 * Moves a closed container to another disk of its node (spec: O-42). Its files keep their names and
 * contents, so of all its rows only its disk changes. What a crash leaves at each step:
 *
 * 1. The files are copied to the folder `incoming` of the target, and every block is read back from
 *    there. That folder is never a replica, and is removed at the next start.
 * 2. The row names the target as `replacedDiskId`, and the folder is renamed to the container's. A
 *    start verifies the replica on the source, and then removes the folder on the target.
 * 3. The row names the target as its disk, and the source as `replacedDiskId`. A start verifies
 *    the replica on the target, and then removes the folder on the source.
 */
import { loanOf } from 'kontiki/internal';
import { StoreError } from '../../model/errors.js';
import { type Environment, makeDirectory } from '../environment.js';
import type { Throttle } from '../limits.js';
import type { Orphans } from '../orphans/orphans.js';
import { readSlice, SLICE_BYTES, slicesOf } from '../storage/block-reader.js';
import type { Container } from '../storage/container.js';
import { readChunkAt } from '../storage/open-block.js';
import { RECORD_HEADER_BYTES } from '../storage/pack-records.js';
import { MANIFEST, OWN_FILE } from '../storage/rows.js';
import type { Disk } from './disk.js';
import { readDiskIdentity } from './disk-identity.js';

export const incomingDirectoryOf = (disk: Disk): string => `${disk.path}/incoming`;

/** Nothing writes to it, and it is not known or suspected to be corrupt. */
export function isMovable({ isReplica, integrity, row }: Container): boolean {
  return isReplica && row.state === 'closed' && integrity === 'intact' && !row.isUntidy;
}

export interface MoveOrder {
  readonly container: Container;
  readonly target: Disk;
  readonly throttle: Throttle;
  readonly orphans: Pick<Orphans, 'rescue'>;
  /** Is asked again before anything is removed. */
  isAllowed(): boolean;
}

/** The caller holds `Container.exclusive`. Resolves to whether the container was moved. */
export async function moveContainer(environment: Environment, order: MoveOrder): Promise<boolean> {
  const { fs, files, index, metrics } = environment;
  const { container, target } = order;
  const { disk: source, directory: from } = container;
  const incoming = incomingDirectoryOf(target);
  const to = `${target.containersDirectory}/${container.id}`;
  const mayGoOn = (): boolean =>
    isMovable(container) && target.failure === undefined && order.isAllowed();
  if (source === undefined || !mayGoOn()) return false;
  await container.settled();
  await checkMounted(environment, target);
  try {
    await fs.removeTree(incoming);
    await makeDirectory(fs, incoming);
    await copyFiles(environment, order, incoming);
    await verifyCopy(environment, container, incoming);
    await checkMounted(environment, target);
    if (!mayGoOn()) return false;
    container.beginMove(target);
    await index.flush();
    // This fails if a folder with files is there, which is then an orphan.
    await fs.rename(incoming, to);
  } finally {
    files.forgetDirectory(incoming);
    await fs.removeTree(incoming);
  }
  await fs.syncDirectory(target.containersDirectory);
  await fs.syncDirectory(target.path);
  if (target.failure !== undefined) return false;
  files.forgetDirectory(to);
  container.commitMove(target);
  await index.flush();
  metrics.moved.increment(container.row.usedBytes);
  if (!container.isReplica) return true;
  await checkMounted(environment, source);
  await fs.removeTree(from);
  files.forgetDirectory(from);
  await fs.syncDirectory(source.containersDirectory);
  container.endMove();
  return true;
}

async function checkMounted({ fs }: Environment, disk: Disk): Promise<void> {
  if ((await readDiskIdentity(fs, disk.path))?.id === disk.id) return;
  throw new StoreError('Unavailable', `${disk.path} is not mounted`);
}

async function copyFiles(environment: Environment, order: MoveOrder, folder: string) {
  const { fs, signal } = environment;
  const { container, target, throttle, orphans } = order;
  const buffer = Buffer.allocUnsafe(SLICE_BYTES);
  for (const { name } of await fs.list(container.directory)) {
    if (!OWN_FILE.test(name) && name !== MANIFEST) {
      await orphans.rescue(container, name);
      continue;
    }
    const original = await fs.open(`${container.directory}/${name}`, 'r');
    try {
      const copy = await fs.open(`${folder}/${name}`, 'w');
      try {
        for (let position = 0, count = 0; ; position += count) {
          count = await original.read(buffer, position);
          if (count === 0) break;
          await throttle.take(count, signal);
          target.consume(count);
          if (target.isExhausted) throw new StoreError('ClusterFull', `${target.path} is full`);
          await copy.writev([buffer.subarray(0, count)], position);
        }
        await copy.datasync();
      } finally {
        await copy.close();
      }
    } finally {
      await original.close();
    }
  }
  await fs.syncDirectory(folder);
}

/** Reads every block from the copy. If one is bad, the original is read too, which may mark it. */
async function verifyCopy(environment: Environment, container: Container, folder: string) {
  for await (const page of container.blocks()) {
    for (const block of page) {
      const { localId, record } = block;
      const name = record === undefined ? `${localId}.block` : `${record[0]}.pack`;
      const base = record === undefined ? 0 : record[1] + RECORD_HEADER_BYTES;
      for (const slice of slicesOf(block)) {
        environment.signal.throwIfAborted();
        const data = await readChunkAt(
          environment,
          `${folder}/${name}`,
          base + slice.offset,
          slice,
        );
        loanOf(data ?? (await readSlice(environment, container, block, slice)))?.release();
        if (data === undefined) throw new StoreError('Corrupt', `the copy of ${name} is corrupt`);
      }
    }
  }
}
