/** The deleted-block log: for each container, the numbered deletions of its blocks. */
import { loopSize } from '../../common/loop-size.js';
import type { BlockId } from '../../model/blocks.js';
import type { Cluster } from '../cluster.js';
import { type ContainerRow, DELETIONS, deletionKey, keptAfterOf } from './rows.js';
import type { ContainerState } from './state.js';

/** The deletions of one container that are sent or dropped at a time. */
const MAX_DELETIONS = loopSize(256, 2);
const MAX_LISTED_BLOCKS = loopSize(10_000, 2);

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

/** Committed deletions after `applied`, up to about `maxBlocks`. Those that are gone are empty. */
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
    const stored = cluster.options.readDeletion(deletionKey(row.id, sequence));
    const localIds = stored ?? (sequence <= row.droppedDeletion ? [] : undefined);
    if (localIds === undefined) break;
    deletions.push({ sequence, localIds });
    blocks += localIds.length;
  }
  return deletions;
}

/** A page of the pending deletions after the one with the number `after`. */
export function listDeleting(
  cluster: Cluster,
  containerId: number,
  after: number,
): { localIds: number[]; last?: number } {
  const row = cluster.containers.get(containerId)?.row;
  if (row === undefined) return { localIds: [] };
  const page = readDeletions(cluster, row, Math.max(after, row.droppedDeletion), MAX_LISTED_BLOCKS);
  const last = page.at(-1)?.sequence;
  return { localIds: page.flatMap(({ localIds }) => localIds), ...(last && { last }) };
}

/** Notes that some of the deletions up to `last` are done. The container is then reviewed again. */
export function settleDeletions(cluster: Cluster, container: ContainerState, last: number): void {
  const { row } = container;
  if (last <= row.droppedDeletion) return;
  const upTo = { ...row, lastDeletion: last };
  const deletions = readDeletions(cluster, upTo, row.droppedDeletion, Number.POSITIVE_INFINITY);
  if (deletions.length === 0) return;
  const blocks = deletions.reduce((sum, { localIds }) => sum + localIds.length, 0);
  cluster.options.count('blocksDeleted', blocks);
  cluster.updateContainer(container, {
    keptAfter: keptAfterOf(row),
    droppedDeletion: row.droppedDeletion + deletions.length,
    pendingBlocks: row.pendingBlocks - blocks,
  });
}

/** Removes some of the settled deletions of a container that is about to be deleted. */
export function forgetDeletions(cluster: Cluster, container: ContainerState): void {
  const { row } = container;
  const keptAfter = Math.min(row.droppedDeletion, keptAfterOf(row) + MAX_DELETIONS);
  if (keptAfter === keptAfterOf(row)) return;
  for (let sequence = keptAfterOf(row) + 1; sequence <= keptAfter; sequence++) {
    cluster.write(DELETIONS, deletionKey(row.id, sequence), null);
  }
  cluster.updateContainer(container, { keptAfter });
}

/**
 * A replica is ahead of the log only if the SCM was restored from a copy. It would take new
 * deletions for those that it has applied, so their numbers continue after its own.
 */
export function skipDeletions(cluster: Cluster, container: ContainerState, applied: number): void {
  const { row } = container;
  if (applied <= row.lastDeletion) return;
  const pending = readDeletions(cluster, row, row.droppedDeletion, Number.POSITIVE_INFINITY);
  const numbers = { lastDeletion: applied, droppedDeletion: applied, pendingBlocks: 0 };
  cluster.updateContainer(container, { keptAfter: keptAfterOf(row), ...numbers });
  const localIds = pending.flatMap((deletion) => deletion.localIds);
  logDeletions(
    cluster,
    localIds.map((localId) => ({ containerId: row.id, localId })),
  );
}
