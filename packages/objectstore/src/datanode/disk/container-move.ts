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
import { crc32c } from 'kontiki/internal';
import { contentOf, makeDirectory, writeFile } from '../../common/files.js';
import type { Budget } from '../../common/scheduler.js';
import { isDriveError, isTimeout } from '../../drive/errors.js';
import { messageOf, StoreError } from '../../model/errors.js';
import type { Environment } from '../environment.js';
import type { Orphans } from '../orphans/orphans.js';
import { hasChunks, verifyBlock } from '../storage/block-reader.js';
import type { Container } from '../storage/container.js';
import { compact } from '../storage/deletion.js';
import { writeManifest } from '../storage/manifest.js';
import { MANIFEST, OWN_FILE } from '../storage/rows.js';
import type { Disk } from './disk.js';
import { assertMounted } from './disk-identity.js';

export const incomingDirectoryOf = (disk: Disk): string => `${disk.path}/incoming`;

/**
 * Nothing writes to it. A corrupt one moves only to empty its disk, and then as it is, so that a
 * block which is lost for good does not keep the others there.
 */
export function isMovable({ isReplica, integrity, row, disk }: Container): boolean {
  if (!isReplica || row.state !== 'closed' || (row.isUntidy && disk?.isWritable)) return false;
  return integrity === 'intact' || (integrity !== 'unverified' && disk?.isEmptying === true);
}

export interface MoveOrder {
  readonly container: Container;
  readonly target: Disk;
  readonly throttle: Budget;
  readonly orphans: Pick<Orphans, 'rescue' | 'adoptRecords' | 'leave'>;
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
  const mayGoOn = (): boolean => isMovable(container) && target.isWritable && order.isAllowed();
  if (source === undefined || !mayGoOn()) return false;
  await container.settled();
  await assertMounted(fs, target);
  try {
    await fs.removeTree(incoming);
    await makeDirectory(fs, incoming);
    const checksums = await copyFiles(environment, order, incoming);
    if (container.isCorrupt) await compareFiles(environment, checksums);
    else await verifyCopy(environment, order, incoming);
    await assertMounted(fs, target);
    if (!mayGoOn()) return false;
    container.beginMove(target);
    await index.flush();
    // Windows does not rename a folder with open files.
    files.forgetDirectory(incoming);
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
  await assertMounted(fs, source);
  if (source.isReadOnly) {
    await order.orphans.leave(from, { copy: container, disk: source });
    return true;
  }
  await fs.removeTree(from);
  files.forgetDirectory(from);
  await fs.syncDirectory(source.containersDirectory);
  container.endMove();
  return true;
}

/** Returns the checksum of each new file, by its path. */
async function copyFiles(environment: Environment, order: MoveOrder, folder: string) {
  const { fs, signal } = environment;
  const { container, target, throttle, orphans } = order;
  const checksums = new Map<string, number>();
  for (const { name } of await fs.list(container.directory)) {
    if (!OWN_FILE.test(name) && name !== MANIFEST) {
      if (container.disk?.isWritable) await orphans.rescue(container, name);
      continue;
    }
    const path = `${folder}/${name}`;
    checksums.set(path, 0);
    await writeFile(fs, path, async (append) => {
      for await (const part of originalOf(environment, order, name)) {
        await throttle.take(part.length, signal);
        target.take(part.length);
        checksums.set(path, crc32c(part, checksums.get(path)));
        await append(part);
      }
    });
  }
  await fs.syncDirectory(folder);
  return checksums;
}

/** The bytes of a file of the container. An error fails this move, and prepares the next one. */
async function* originalOf(environment: Environment, order: MoveOrder, name: string) {
  const path = `${order.container.directory}/${name}`;
  try {
    yield* contentOf(environment.fs, path);
  } catch (cause) {
    if (!isDriveError(cause) || isTimeout(cause)) throw cause;
    await bypassBadSector(environment, order, name);
    const details = { isUnreadable: true };
    throw new StoreError('Corrupt', `cannot read ${path}: ${messageOf(cause)}`, { cause, details });
  }
}

/**
 * Has a file replaced that cannot be read to its end. Reading its blocks marks the container if one
 * of them is affected, and its rebuild then stores that block anew. The sector may also lie in the
 * dead space of a pack, so the live blocks leave that pack. No byte that cannot be read is dropped
 * while a row names it (spec: O-42c).
 */
async function bypassBadSector(environment: Environment, order: MoveOrder, name: string) {
  const { container, orphans } = order;
  // Its rebuild comes first.
  if (container.isCorrupt) return;
  const isWritable = container.disk?.isWritable === true;
  const number = Number.parseInt(name, 10);
  if (name === MANIFEST) {
    if (isWritable) await writeManifest(environment, container, container.row);
    return;
  }
  const isPack = name.endsWith('.pack');
  for await (const block of isPack ? container.blocks() : container.blocks(number, number)) {
    if (isPack && block.record?.[0] !== number) continue;
    if ((await verifyBlock(environment, container, block)) !== undefined) return;
  }
  if (isPack && isWritable) await compact(environment, orphans, container, number);
}

/**
 * Every byte of a corrupt container counts, since a repair may yet put a block together from it.
 */
async function compareFiles({ fs }: Environment, checksums: ReadonlyMap<string, number>) {
  for (const [path, expected] of checksums) {
    let checksum = 0;
    for await (const part of contentOf(fs, path)) checksum = crc32c(part, checksum);
    if (checksum !== expected) throw new StoreError('Corrupt', `${path} differs from its original`);
  }
}

/** Reads every block from the copy. If one is bad, the original is read too, which may mark it. */
async function verifyCopy(environment: Environment, order: MoveOrder, directory: string) {
  const { container, throttle } = order;
  for await (const block of container.blocks()) {
    await throttle.take(0, environment.signal);
    if (await hasChunks(environment, { directory }, block)) continue;
    const corruption = await verifyBlock(environment, container, block);
    const why = `the copy of block ${block.localId} is corrupt`;
    throw corruption ?? new StoreError('Corrupt', why);
  }
}
