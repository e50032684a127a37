/** The deleted-block log: for each container, the numbered deletions of its blocks. */

import { loopSize } from '../../common/loop-size.js';
import { loadMany } from '../../db/load-many.js';
import type { BlockId } from '../../model/blocks.js';
import { messageOf } from '../../model/errors.js';
import type { Cluster } from '../cluster.js';
import { type ContainerRow, DELETIONS, deletionKey, keptAfterOf } from './rows.js';
import type { ContainerState } from './state.js';

/** The deletions of one container that are sent or dropped at a time. */
const MAX_DELETIONS = loopSize(256, 2);
/** So many settled deletions share a row. At most `MAX_DELETIONS`. */
const FOLDED = loopSize(64, 2);
const MAX_LISTED_BLOCKS = loopSize(10_000, 2);
/** The containers whose deletions are loaded at a time, to be settled or sent to one node. */
export const MAX_LOADS = loopSize(32, 2);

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

/**
 * Committed deletions after `applied`, up to about `maxBlocks`. Those that are gone are empty. It
 * is a promise unless all are in memory.
 */
export function readDeletions(
  cluster: Cluster,
  row: ContainerRow,
  applied: number,
  maxBlocks: number,
): Deletion[] | Promise<Deletion[]> {
  const database = cluster.options.database();
  const length = Math.min(row.lastDeletion - applied, MAX_DELETIONS);
  const keys = Array.from({ length }, (_, n) => deletionKey(row.id, applied + 1 + n));
  const pageOf = (rows: readonly (readonly number[] | undefined)[]): Deletion[] => {
    const deletions: Deletion[] = [];
    let blocks = 0;
    for (const [n, stored] of rows.entries()) {
      const sequence = applied + 1 + n;
      const localIds = stored ?? (sequence <= row.droppedDeletion ? [] : undefined);
      if (localIds === undefined || blocks >= maxBlocks) break;
      deletions.push({ sequence, localIds });
      blocks += localIds.length;
    }
    return deletions;
  };
  const known = keys.map((key) => database.peek(DELETIONS, key));
  if (known.includes(undefined)) return loadMany(database, DELETIONS, keys).then(pageOf);
  return pageOf(known.map((one) => one?.row));
}

/** Calls `use` at once, or after the load. The next tick logs what it changes then. */
export function whenRead(
  cluster: Cluster,
  page: Deletion[] | Promise<Deletion[]>,
  use: (deletions: Deletion[]) => void,
): void {
  if (Array.isArray(page)) use(page);
  // The database has failed or was closed, which ends this leadership.
  else page.then(use, (error) => cluster.log('debug', `no deletions: ${messageOf(error)}`));
}

/** A page of the pending deletions after the one with the number `after`. */
export async function listDeleting(
  cluster: Cluster,
  containerId: number,
  after: number,
): Promise<{ localIds: number[]; last?: number }> {
  const row = cluster.containers.get(containerId)?.row;
  if (row === undefined) return { localIds: [] };
  const page = await readDeletions(
    cluster,
    row,
    Math.max(after, row.droppedDeletion),
    MAX_LISTED_BLOCKS,
  );
  const last = page.at(-1)?.sequence;
  return { localIds: page.flatMap(({ localIds }) => localIds), ...(last && { last }) };
}

/** Notes that some of the deletions up to `last` are done. The container is then reviewed again. */
export function settleDeletions(cluster: Cluster, container: ContainerState, last: number): void {
  const { row } = container;
  const { settling } = cluster;
  if (last <= row.droppedDeletion || settling.has(row.id) || settling.size >= MAX_LOADS) return;
  const upTo = { ...row, lastDeletion: last };
  const page = readDeletions(cluster, upTo, row.droppedDeletion, Number.POSITIVE_INFINITY);
  settling.add(row.id);
  whenRead(cluster, page, (deletions) => {
    settling.delete(row.id);
    const present = cluster.containers.get(row.id);
    if (deletions.length === 0 || present?.row.droppedDeletion !== row.droppedDeletion) return;
    const blocks = deletions.reduce((sum, { localIds }) => sum + localIds.length, 0);
    cluster.options.count('blocksDeleted', blocks);
    cluster.updateContainer(present, {
      keptAfter: keptAfterOf(present.row),
      droppedDeletion: row.droppedDeletion + deletions.length,
      pendingBlocks: present.row.pendingBlocks - blocks,
    });
    for (const { sequence } of deletions) {
      if (sequence % FOLDED === 0) foldDeletions(cluster, present.row, sequence);
    }
  });
}

/**
 * Gives one settled deletion the blocks of those before it, and removes their rows. A replica that
 * returns gets those as empty, and has deleted the same blocks once it has applied `last`.
 */
function foldDeletions(cluster: Cluster, row: ContainerRow, last: number): void {
  const upTo = { ...row, lastDeletion: last };
  const page = readDeletions(cluster, upTo, last - FOLDED, Number.POSITIVE_INFINITY);
  whenRead(cluster, page, (deletions) => {
    const present = cluster.containers.get(row.id)?.row;
    if (present === undefined || keptAfterOf(present) >= last) return;
    const localIds = deletions.flatMap((deletion) => deletion.localIds);
    cluster.write(DELETIONS, deletionKey(row.id, last), localIds);
    for (const { sequence } of deletions.slice(0, -1)) {
      cluster.write(DELETIONS, deletionKey(row.id, sequence), null);
    }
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
  whenRead(cluster, pending, (deletions) => {
    const localIds = deletions.flatMap((deletion) => deletion.localIds);
    logDeletions(
      cluster,
      localIds.map((localId) => ({ containerId: row.id, localId })),
    );
  });
}
