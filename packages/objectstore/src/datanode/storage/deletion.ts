/** Deleting blocks, and reclaiming their space. Callers hold `Container.exclusive`. */

import { loopSize } from '../../common/loop-size.js';
import { allFinished } from '../../common/tasks.js';
import type { Chunk } from '../../model/checksums.js';
import { isStoreError } from '../../model/errors.js';
import { assertRule } from '../../model/rules.js';
import type { Environment } from '../environment.js';
import type { Orphans } from '../orphans/orphans.js';
import { readSlice } from './block-reader.js';
import type { Container } from './container.js';
import { emptiestFirst, isPreserved, mostLiveBytesOf } from './dead-space.js';
import { type Block, keyOf, PACKS, type PackRow } from './rows.js';
import { trailerSliceOf } from './trailers.js';

/** The blocks that compaction moves at a time. */
const MOVE_BATCH = loopSize(64, 2);
const MOVE_BATCH_BYTES = 16 * 1024 * 1024;

export interface Deletion {
  readonly sequence: number;
  readonly localIds: readonly number[];
}

/** Applies those of the deletions that come next. */
export async function deleteBlocks(
  environment: Environment,
  container: Container,
  deletions: readonly Deletion[],
): Promise<void> {
  const { index, metrics } = environment;
  const withFiles: number[] = [];
  const apply = ({ sequence, localIds }: Deletion): void => {
    if (!container.isReplica || sequence !== container.row.deletionSequence + 1) return;
    // A closed container takes no write that a tombstone would have to stop.
    const after = container.row.state === 'closed' ? undefined : 'deleted';
    const shrunk = container.shrunkPacks && new Set(container.shrunkPacks);
    index.write((tx) => {
      for (const localId of new Set(localIds)) {
        const found = container.find(localId);
        if (found === 'deleted') continue;
        container.replace(tx, localId, [found, after]);
        if (found?.record === undefined) withFiles.push(localId);
        else shrunk?.add(found.record[0]);
        if (found !== undefined) metrics.blocksDeleted.increment();
      }
      container.recordDeletion(tx, sequence);
    });
    container.shrunkPacks = shrunk && [...shrunk];
  };
  for (const deletion of deletions) {
    await container.withChangeable(deletion.localIds, [], () => apply(deletion));
    await index.capacity();
  }
  await removeBlockFiles(environment, container, withFiles);
}

/** Removes the files of blocks, once it is durable that they have no rows. */
export async function removeBlockFiles(
  environment: Environment,
  container: Container,
  localIds: readonly number[],
): Promise<void> {
  // The cleanup removes them if the disk takes writes again.
  if (localIds.length === 0 || container.disk?.isReadOnly === true) return;
  await environment.index.flush();
  for (const localId of localIds) {
    environment.signal.throwIfAborted();
    const found = await container.load(localId);
    const isUnused = typeof found !== 'object' || found.record !== undefined;
    assertRule(isUnused, 'O-8', `the file of block ${container.id}/${localId} is still in use`);
    // The block's new pack may be lost or unsynced, and a repair then needs this file.
    if (typeof found === 'object' && container.isCorrupt) continue;
    const open = container.openBlocks.get(localId);
    container.openBlocks.delete(localId);
    await (open?.remove() ?? environment.files.remove(container.blockPath(localId)));
  }
}

/** Removes the files that no row refers to, and the tombstones of a closed container. */
export async function sweep(
  environment: Environment,
  orphans: Pick<Orphans, 'rescue'>,
  container: Container,
): Promise<void> {
  const { state } = container.row;
  // Until the whole log is applied, a file without a row may belong to an entry that is still to
  // come.
  const isFinal = state !== 'open' && !container.hasLostLog;
  if (isFinal) {
    for (const block of container.openBlocks.values()) block.forget();
    await container.settled();
    container.openBlocks.clear();
    container.packs.staged.clear();
  }
  const localIds: number[] = [];
  for (const { name } of await environment.fs.list(container.directory)) {
    const path = `${container.directory}/${name}`;
    if (/^\d+\.block\.new$/.test(name) && !container.isWritingDraft(path)) {
      await environment.files.remove(path);
    }
    if (/^\d+\.block$/.test(name)) localIds.push(Number.parseInt(name, 10));
  }
  const isUnused = (localId: number) => {
    const found = container.find(localId);
    return found === undefined ? isFinal : found === 'deleted' || found.record;
  };
  const unused = await container.withBlocks(localIds, () => localIds.filter(isUnused));
  for (const localId of unused) await orphans.rescue(container, `${localId}.block`);
  await removeBlockFiles(environment, container, unused);
  if (state === 'closed') await container.clearRows('tombstones');
}

/**
 * Moves the live blocks out of packs that are mostly garbage, and removes those packs. False if a
 * pack must wait for log entries to be applied. With `only`, that pack is emptied however much of
 * it is live, and no other.
 */
export async function compact(
  environment: Environment,
  orphans: Pick<Orphans, 'rescue' | 'adoptRecords'>,
  container: Container,
  only?: number,
): Promise<boolean> {
  const { index, fs, metrics, scheduler, signal } = environment;
  const { packs } = container;
  // A record without a row may be an acknowledged block whose log entry was never applied.
  if (container.hasLostLog) return true;
  // The same holds until the log is opened after a start, which may never happen.
  if (container.row.state === 'open' && container.needsRecovery) return false;
  let isComplete = true;
  const due = only === undefined ? (container.shrunkPacks ?? (await packs.list())) : [only];
  for (const pack of await emptiestFirst(environment, container, due)) {
    const key = keyOf(container.id, pack);
    const { sizeBytes } = await fs.stat(packs.pathOf(pack));
    const loaded = await index.load(PACKS, key);
    // The pack's last record may have got its row during that load.
    const [liveBytes = 0] = index.peek(PACKS, key)?.row ?? loaded ?? [];
    if (liveBytes > mostLiveBytesOf(container, pack, sizeBytes) && pack !== only) continue;
    if (!packs.retire(pack)) {
      isComplete = false;
      continue;
    }
    if (isPreserved(container, pack)) container.disk?.consume(liveBytes);
    const row = await index.load(PACKS, key);
    if (row !== undefined) await moveBlocks(environment, container, pack, row);
    const wasEmptied = (await index.load(PACKS, key)) === undefined;
    // This fsyncs the new pack, and then the index.
    await index.flush();
    // If the new pack was removed meanwhile, its blocks go back to the old one.
    if (row !== undefined) await packs.checkActive();
    // On a disk that was put back from a copy, a block may be only where it was before a
    // compaction.
    if (container.isCorrupt && !(await orphans.adoptRecords(container, pack))) continue;
    // A block that could not be moved keeps its pack until it is rebuilt.
    if ((await index.load(PACKS, key)) !== undefined || !wasEmptied) continue;
    const isUnused = (await index.load(PACKS, key)) === undefined;
    assertRule(isUnused, 'O-8', `pack ${pack} of container ${container.id} is still in use`);
    // After a failed fsync, the old pack may have the only durable copies until the repair.
    if (container.disk === undefined || container.integrity === 'unsynced') break;
    await orphans.rescue(container, `${pack}.pack`);
    await environment.files.remove(packs.pathOf(pack));
    metrics.compactions.increment();
    container.recordFiles({ deadBytes: Math.max(0, (container.row.deadBytes ?? 0) - sizeBytes) });
    if (row !== undefined) await scheduler.task('compaction').step('routine', signal);
  }
  return isComplete;
}

async function moveBlocks(
  environment: Environment,
  container: Container,
  pack: number,
  [, minLocalId, maxLocalId]: PackRow,
): Promise<void> {
  const move = async (block: Block): Promise<void> => {
    const { localId, chunks } = block;
    const [chunk] = chunks;
    if (chunk === undefined) return;
    const read = (slice: Chunk): Promise<Buffer | undefined> =>
      readSlice(environment, container, block, slice).catch((error) => {
        // That has marked the container.
        if (isStoreError(error, 'Corrupt')) return undefined;
        throw error;
      });
    const data = await read(chunk);
    if (data === undefined) return;
    const last = trailerSliceOf(block);
    const trailer = last && (await read(last));
    if (last !== undefined && trailer === undefined) return;
    const record = await container.packs.append({ localId, chunk, data, trailer });
    await container.setBlock({ ...block, record });
  };
  const batch: Block[] = [];
  for await (const block of container.blocks(minLocalId, maxLocalId)) {
    if (block.record?.[0] === pack) batch.push(block);
    const bytes = batch.reduce((sum, { length }) => sum + length, 0);
    if (batch.length >= MOVE_BATCH || bytes >= MOVE_BATCH_BYTES)
      await allFinished(batch.splice(0).map(move));
  }
  await allFinished(batch.map(move));
}
