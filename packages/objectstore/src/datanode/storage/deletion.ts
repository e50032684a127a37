/** Deleting blocks, and reclaiming their space. Callers hold `Container.exclusive`. */

import { SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import { matchesChunk } from '../../model/checksums.js';
import { isStoreError } from '../../model/errors.js';
import { assertRule } from '../../model/rules.js';
import { isDoubtful, setAside } from '../disk/set-aside.js';
import { type Environment, removeFile, writeAgain } from '../environment.js';
import { allFinished } from '../limits.js';
import { hasChunks, readPiece } from './block-reader.js';
import type { Container } from './container.js';
import { RECORD_HEADER_BYTES, recordsIn } from './pack-records.js';
import { type Block, keyOf, PACKS, type PackPosition, type PackRow } from './rows.js';

/** A pack is compacted when at most this part of it is live. */
const LIVE_RATIO = 0.5;
/** The blocks that compaction moves at a time. */
const MOVE_BATCH = 64;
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
  for (const { sequence, localIds } of deletions) {
    if (!container.isReplica || sequence !== container.row.deletionSequence + 1) continue;
    // A closed container takes no write that a tombstone would have to stop.
    const after = container.row.state === 'closed' ? undefined : 'deleted';
    index.write((tx) => {
      for (const localId of new Set(localIds)) {
        const found = container.find(localId);
        if (found === 'deleted') continue;
        container.replace(tx, localId, [found, after]);
        if (found?.record === undefined) withFiles.push(localId);
        if (found !== undefined) metrics.blocksDeleted.increment();
      }
      container.update({ deletionSequence: sequence, isUntidy: true, stamp: undefined }, tx);
    });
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
  if (localIds.length === 0) return;
  await environment.index.flush();
  for (const localId of localIds) {
    environment.signal.throwIfAborted();
    const found = container.find(localId);
    const isUnused = typeof found !== 'object' || found.record !== undefined;
    assertRule(isUnused, 'O-8', `the file of block ${container.id}/${localId} is still in use`);
    // The block's new pack may be lost or unsynced, and a repair then needs this file.
    if (typeof found === 'object' && container.row.isCorrupt) continue;
    const open = container.openBlocks.get(localId);
    container.openBlocks.delete(localId);
    await (open?.remove() ?? removeFile(environment, container.blockPath(localId)));
  }
}

/** Removes the files that no row refers to, and the tombstones of a closed container. */
export async function sweep(environment: Environment, container: Container): Promise<void> {
  const { state, logEnd } = container.row;
  const isFinal = state === 'closed' || (state === 'sealed' && logEnd !== undefined);
  if (isFinal) {
    for (const block of container.openBlocks.values()) block.forget();
    await container.settled();
    container.openBlocks.clear();
    container.packs.staged.clear();
  }
  const unused: number[] = [];
  for (const { name } of await environment.fs.list(container.directory)) {
    if (/^\d+\.block\.new$/.test(name))
      await removeFile(environment, `${container.directory}/${name}`);
    if (!/^\d+\.block$/.test(name)) continue;
    const localId = Number.parseInt(name, 10);
    const found = container.find(localId);
    const isUnused = found === undefined ? isFinal : found === 'deleted' || found.record;
    if (isUnused && isDoubtful(container, name)) await setAside(environment, container, name);
    else if (isUnused) unused.push(localId);
  }
  await removeBlockFiles(environment, container, unused);
  if (state === 'closed') await container.clearRows('tombstones');
}

/**
 * Moves the live blocks out of packs that are mostly garbage, and removes those packs. False if a
 * pack must wait for log entries to be applied.
 */
export async function compact(environment: Environment, container: Container): Promise<boolean> {
  const { index, fs, metrics } = environment;
  const { packs } = container;
  // Its log is lost, so a record without a row may be an acknowledged block.
  if (container.row.state === 'sealed' && container.row.logEnd === undefined) return true;
  // The same holds until its log is opened, which may never happen.
  if (container.row.state === 'open' && container.needsRecovery) return false;
  let isComplete = true;
  for (const pack of await packs.list()) {
    const key = keyOf(container.id, pack);
    const { sizeBytes } = await fs.stat(packs.pathOf(pack));
    if ((index.get(PACKS, key)?.[0] ?? 0) > sizeBytes * LIVE_RATIO) continue;
    if (!packs.retire(pack)) {
      isComplete = false;
      continue;
    }
    const row = index.get(PACKS, key);
    if (row !== undefined) await moveBlocks(environment, container, pack, row);
    const wasEmptied = index.get(PACKS, key) === undefined;
    // This fsyncs the new pack, and then the index.
    await index.flush();
    // If the new pack was removed meanwhile, its blocks go back to the old one.
    if (row !== undefined) await packs.checkActive();
    if (container.row.isCorrupt === true) await salvage(environment, container, pack);
    // A corrupt block stays until it is repaired.
    if (index.get(PACKS, key) !== undefined || !wasEmptied) continue;
    // After a failed fsync, the old pack may have the only durable copies until the repair.
    if (container.disk === undefined || container.row.isUnsynced === true) break;
    const isUnused = index.get(PACKS, key) === undefined;
    assertRule(isUnused, 'O-8', `pack ${pack} of container ${container.id} is still in use`);
    if (isDoubtful(container, `${pack}.pack`))
      await setAside(environment, container, `${pack}.pack`);
    else await removeFile(environment, packs.pathOf(pack));
    metrics.compactions.increment();
  }
  return isComplete;
}

/**
 * A disk that was put back from a copy may have a block only where it was before a compaction. A
 * block that cannot be read at its place gets the place that it has in this pack.
 */
async function salvage(
  environment: Environment,
  container: Container,
  pack: number,
): Promise<void> {
  // An open descriptor would hide that the block's present pack is gone.
  environment.files.forgetDirectory(container.directory);
  const content = await environment.fs.readFile(container.packs.pathOf(pack));
  const bytes = Buffer.from(content.buffer, content.byteOffset, content.length);
  const tryPlace = async (localId: number, record: PackPosition): Promise<void> => {
    const block = container.find(localId);
    if (typeof block !== 'object' || (await hasChunks(environment, container, block))) return;
    const [chunk, more] = block.chunks;
    if (chunk === undefined || more !== undefined) return;
    // A block has no record if its pack could not be read when its log entry was applied.
    if (block.record === undefined && chunk.checksums.length === 0) return;
    const whole = bytes.subarray(record[1], record[1] + RECORD_HEADER_BYTES + chunk.length);
    if (!matchesChunk(chunk, whole.subarray(RECORD_HEADER_BYTES))) return;
    // A repair that was killed may have left it.
    const path = container.packs.pathOf(pack);
    await writeAgain(environment, path, record[1], whole);
    for (const one of [path, undefined]) container.syncLater(one);
    environment.index.write((tx) => container.replace(tx, localId, [block, { ...block, record }]));
  };
  const broken: PackPosition[] = [];
  for (const { localId, position } of recordsIn(bytes, [pack, 0], (at) => broken.push(at))) {
    await tryPlace(localId, position);
  }
  for await (const page of broken.length === 0 ? [] : container.blocks()) {
    for (const { localId, record, length } of page) {
      if (record !== undefined || length > SMALL_BLOCK_BYTES) continue;
      for (const position of broken) await tryPlace(localId, position);
    }
  }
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
    const data = await readPiece(environment, container, block, chunk).catch((error) => {
      // That has marked the container.
      if (!isStoreError(error, 'Corrupt')) throw error;
    });
    if (data === undefined) return;
    const record = await container.packs.append({ localId, chunk, data });
    environment.index.write((tx) => container.replace(tx, localId, [block, { ...block, record }]));
  };
  for await (const page of container.blocks(minLocalId)) {
    const blocks = page.filter(({ record }) => record?.[0] === pack);
    while (blocks.length > 0) {
      environment.signal.throwIfAborted();
      const largest = Math.max(...blocks.slice(0, MOVE_BATCH).map(({ length }) => length));
      const count = Math.min(MOVE_BATCH, Math.ceil(MOVE_BATCH_BYTES / largest));
      await allFinished(blocks.splice(0, count).map(move));
    }
    if ((page.at(-1)?.localId ?? 0) >= maxLocalId) break;
  }
}
