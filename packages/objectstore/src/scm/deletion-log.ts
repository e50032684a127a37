/** The deleted-block log: for each container, the numbered deletions that a replica may lack. */
import type { BlockId } from '../model/blocks.js';
import type { Cluster } from './cluster.js';
import { type ContainerRow, DELETIONS, deletionKey } from './rows.js';
import type { ContainerState } from './state.js';

/** The deletions of one container that are sent or dropped at a time. */
const MAX_DELETIONS = 256;

export interface Deletion {
  readonly sequence: number;
  readonly localIds: readonly number[];
}

/** The blocks of a deleted container are gone already. */
export function logDeletions(cluster: Cluster, blocks: readonly BlockId[]): void {
  const byContainer = new Map<number, Set<number>>();
  for (const { containerId, localId } of blocks) {
    byContainer.set(containerId, (byContainer.get(containerId) ?? new Set<number>()).add(localId));
  }
  for (const [containerId, localIds] of byContainer) {
    const container = cluster.containers.get(containerId);
    if (container === undefined) continue;
    const lastDeletion = container.row.lastDeletion + 1;
    const pendingBlocks = container.row.pendingBlocks + localIds.size;
    cluster.write(DELETIONS, deletionKey(containerId, lastDeletion), [...localIds]);
    cluster.updateContainer(container, { lastDeletion, pendingBlocks });
  }
}

/** Committed deletions after `applied`, up to about `maxBlocks`. Dropped ones are empty. */
export function readDeletions(
  cluster: Cluster,
  row: ContainerRow,
  applied: number,
  maxBlocks: number,
): Deletion[] {
  const deletions: Deletion[] = [];
  const last = Math.min(row.lastDeletion, applied + MAX_DELETIONS);
  let blocks = 0;
  for (let sequence = applied + 1; sequence <= last && blocks < maxBlocks; sequence++) {
    const localIds =
      sequence <= row.droppedDeletion
        ? []
        : cluster.options.readDeletion(deletionKey(row.id, sequence));
    if (localIds === undefined) break;
    deletions.push({ sequence, localIds });
    blocks += localIds.length;
  }
  return deletions;
}

/** Drops some of the deletions up to `last`. The container is then reviewed again. */
export function dropDeletions(cluster: Cluster, container: ContainerState, last: number): void {
  const { row } = container;
  if (last <= row.droppedDeletion) return;
  const upTo = { ...row, lastDeletion: last };
  const deletions = readDeletions(cluster, upTo, row.droppedDeletion, Number.POSITIVE_INFINITY);
  if (deletions.length === 0) return;
  let blocks = 0;
  for (const { sequence, localIds } of deletions) {
    cluster.write(DELETIONS, deletionKey(row.id, sequence), null);
    blocks += localIds.length;
  }
  cluster.options.count('blocksDeleted', blocks);
  cluster.updateContainer(container, {
    droppedDeletion: row.droppedDeletion + deletions.length,
    pendingBlocks: row.pendingBlocks - blocks,
  });
}
