/**
 * `fsck --repair` deletes the files that a node has kept, and must not do so before the SCM has
 * had a corrupt container repaired from them. So it first has the node do that (spec: O-29).
 */
import type { Chunk } from '../../model/checksums.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import type { Environment } from '../environment.js';
import { hasChunks, piecesOf, tryPiece } from '../storage/block-reader.js';
import type { Container } from '../storage/container.js';
import type { Block } from '../storage/rows.js';
import type { Store } from '../storage/store.js';
import { writeCopy } from './block-copy.js';
import { SetAsideBlocks } from './set-aside-blocks.js';

/** Restores the unreadable blocks of a container, and of its shards, that kept files have. */
export async function restoreBlocks(
  environment: Environment,
  store: Store,
  containerId: number,
): Promise<void> {
  for (const container of [store.containers.get(containerId), ...store.shards.allOf(containerId)]) {
    await container?.exclusive(async () => {
      // The folder may have been away, or unreadable, when the disk was written off.
      if (container.row.isWrittenOff === true) await store.takeSpare(container);
      if (!container.isReplica || container.row.isCorrupt !== true) return;
      // Compaction looks for a good copy without a row only if the corruption is on record.
      await environment.index.flush();
      const kept = new SetAsideBlocks(environment, store, container.id);
      await restoreIn(environment, container, kept).catch((error) => {
        if (!isStoreError(error)) store.onWriteError(container, error);
        throw error;
      });
    });
  }
}

async function restoreIn(
  environment: Environment,
  container: Container,
  kept: SetAsideBlocks,
): Promise<void> {
  const { index, logger, signal } = environment;
  const { id, lostWrites } = container;
  for await (const page of container.blocks()) {
    for (const block of page) {
      signal.throwIfAborted();
      const { localId } = block;
      if (await hasChunks(environment, container, block)) continue;
      const find = async (piece: Chunk) =>
        (await tryPiece(environment, container, block, piece)) ?? kept.read(localId, piece);
      if (!(await isComplete(block, find))) continue;
      if (container.row.state === 'open') {
        throw new StoreError('Unavailable', `the corrupt container ${id} is not closed yet`);
      }
      const record = await writeCopy(environment, container, block, async (piece) => {
        const data = await find(piece);
        if (data !== undefined) return data;
        throw new StoreError('Unavailable', `a file of container ${id} can no longer be read`);
      });
      index.write((tx) => container.replace(tx, localId, [block, { ...block, record }]));
      logger.log('info', `block ${localId} of container ${id} is restored from a kept file`);
    }
  }
  await index.flush();
  if (container.lostWrites !== lostWrites) {
    throw new StoreError(
      'Unavailable',
      `an fsync of container ${id} has failed, or a pack is gone`,
    );
  }
}

async function isComplete(block: Block, find: (piece: Chunk) => Promise<unknown>) {
  for (const piece of piecesOf(block)) if ((await find(piece)) === undefined) return false;
  return true;
}
