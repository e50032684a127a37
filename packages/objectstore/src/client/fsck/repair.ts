/** `fsck --repair`: frees what no key needs, and deletes the keys that can never be read again. */
import { loopSize } from '../../common/loop-size.js';
import type { BlockId, NodeRef } from '../../model/blocks.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import { counted } from '../../model/text.js';
import { removeUnaccounted, restoreBlocks, searchDisks } from '../../rpc/api/node-api.js';
import { backUpToDisks } from '../admin/backup.js';
import type { ClusterClient } from '../cluster-client.js';
import { requireCurrentOm } from '../keys/protection.js';
import { examineCluster, type StatusSource } from '../status/status.js';
import { examineStore, type FsckOptions, lostOnAll, unknownContainers } from './fsck.js';
import { checkNoneKept, mayHaveBlocks, NODE_TIMEOUT_MS, type NodePath } from './kept-blocks.js';
import {
  type Loss,
  type LostBlocks,
  type LostKey,
  lossOf,
  lostKeys,
  withReadError,
} from './lost-keys.js';
import { OpenLogs } from './open-logs.js';

/** The options of a repair, which deletes leaked blocks and the keys that cannot be read. */
export interface RepairOptions extends FsckOptions {
  /** Is awaited before anything is deleted. Nothing is unless it gives true. */
  confirm(plan: RepairPlan): boolean | Promise<boolean>;
  /**
   * Records the loss of the keys that object lock or a snapshot keeps, and deletes what is left of
   * their lost blocks. Their containers then count as intact again. A disk that returns later no
   * longer brings these keys back.
   */
  readonly recordsLosses?: boolean | undefined;
  /**
   * Also deletes the keys that have a `readError`, although their bytes may be intact. Without
   * this, a confirmed plan with such a key is refused.
   */
  readonly acceptsReadErrors?: boolean | undefined;
}

/** What a repair destroys. */
export interface RepairPlan {
  /** Blocks that no key names. */
  readonly leakedBlocks: number;
  /** The size of `leakedBlocks` in one replica. */
  readonly leakedBytes: number;
  /** The first 100,000 versions that cannot be read. A further repair finds the others. */
  readonly lostKeys: readonly LostKey[];
  /** Files and folders that their node does not account for. */
  readonly paths: readonly { readonly node: string; readonly path: string }[];
}

/** The plan of a repair, and whether it was applied. */
export interface RepairReport extends RepairPlan {
  /** Names the format of this report and its version. */
  readonly schema: 'kontiki.objectstore.repair/1';
  /** False if the plan was not confirmed, so that nothing has changed. */
  readonly isDone: boolean;
  /** The lost keys that stay, because object lock protects them or they are in a snapshot. */
  readonly lockedKeys?: number;
  /** The blocks whose loss was recorded. */
  readonly recordedBlocks?: number;
}

type Cluster = StatusSource & Pick<ClusterClient, 'blocks' | 'runtime'>;

const MAX_LOST_KEYS = 100_000;
const IDS_PER_CALL = loopSize(1000, 2);

/** Each step is idempotent, so a repair that was interrupted is simply run again. */
export async function repair(cluster: Cluster, asked: RepairOptions): Promise<RepairReport> {
  const { signal } = asked;
  if (asked.recordsLosses) await requireCurrentOm(cluster.om, 'recording a loss', 3);
  let paths = await searchAll(cluster, signal);
  // Only a read shows that a block needs the copy which such a path has.
  const verify = paths.some(mayHaveBlocks) || asked.verify;
  const options = { signal, onProgress: asked.onProgress, verify };
  const { report, lost: suspects, leaked, leakedBytes } = await examineStore(cluster, options);
  const unreachable = report.counts.unreachable > 0 && 'a replica could not be examined';
  if (unreachable) throw refusal(unreachable);
  const lost = await provenLost(cluster, suspects, options);
  // A folder may have become a replica again.
  if (suspects.size > 0) paths = commonPaths(paths, await checkAllPresent(cluster, signal));
  const keys: (readonly [LostKey, readonly BlockId[]])[] = [];
  for await (const found of lost.size === 0 ? [] : lostKeys(cluster.om, lost, signal)) {
    if (keys.push(found) >= MAX_LOST_KEYS) break;
  }
  const plan: RepairPlan = {
    ...{ leakedBlocks: leaked.length, leakedBytes, lostKeys: keys.map(([key]) => key) },
    paths: paths.map(([{ address }, path]) => ({ node: address, path })),
  };
  const schema = 'kontiki.objectstore.repair/1';
  if (!(await asked.confirm(plan))) return { schema, ...plan, isDone: false };

  await checkAllPresent(cluster, signal, 'andNotFrozen');
  // A removed node or a written-off disk may have returned while the plan awaited its confirmation.
  const stillLost = await provenLost(cluster, lost, options);
  // A node denies the blocks of a disk that has failed during that examination.
  if (stillLost.size > 0) await checkAllPresent(cluster, signal);
  const doomed = keys.flatMap(([key, all]) => {
    const blocks = all.filter((block) => lossOf(stillLost, block));
    return blocks.length === 0 ? [] : [[withReadError(key, blocks, stillLost), blocks] as const];
  });
  if (asked.acceptsReadErrors !== true) checkNoReadError(doomed.map(([key]) => key));
  const unknownIds = [...(await unknownContainers(cluster, signal)).keys()];
  for (const containerIds of batchesOf(unknownIds)) {
    await cluster.scm.call('adoptContainers', { containerIds }, { signal });
  }
  let lockedKeys = 0;
  for (const [{ readError: _, ...key }, blocks] of doomed) {
    const args = { ...key, block: blocks[0] as BlockId };
    if ((await cluster.om.call('dismissKey', args, { signal })).isLocked) lockedKeys++;
  }
  // A snapshot may have taken over the blocks of a key that was just deleted, so all are offered.
  const toRecord = asked.recordsLosses ? doomed.flatMap(([, blocks]) => blocks) : [];
  const recordedBlocks = await recordLosses(cluster, toRecord, signal);
  for (const blocks of batchesOf(leaked))
    await cluster.scm.call('deleteBlocks', { blocks }, { signal });
  await removePaths(cluster, paths, signal);
  const done = { ...plan, lostKeys: doomed.map(([key]) => key), isDone: true };
  const recorded = recordedBlocks > 0 && { recordedBlocks };
  return { schema, ...done, ...(lockedKeys > 0 && { lockedKeys }), ...recorded };
}

/** Only an operator may give up a key whose bytes may be intact (spec: O-29g). */
function checkNoReadError(keys: readonly LostKey[]): void {
  const errors = keys.flatMap(({ readError }) => readError ?? []);
  if (errors.length === 0) return;
  const what = `a repair would delete ${counted(errors.length, 'key')} whose bytes may be intact`;
  const next =
    'Correct the owner and the permissions of the files, or check the drives and their cables. ' +
    'If the errors are permanent, repeat the repair with --accept-read-errors';
  const text = `${what}, since reads have failed: ${errors[0]}. ${next}. Nothing was deleted`;
  throw new StoreError('PreconditionFailed', text, { details: { unreadableKeys: errors.length } });
}

/** The record comes first, so that no block of a key is deleted without one (spec: O-98). */
async function recordLosses(
  { om, scm }: Cluster,
  lost: readonly BlockId[],
  signal: AbortSignal | undefined,
): Promise<number> {
  const unique = new Map(lost.map((block) => [`${block.containerId} ${block.localId}`, block]));
  let count = 0;
  for (const batch of batchesOf([...unique.values()])) {
    const { blocks } = await om.call('recordLostBlocks', { blocks: batch }, { signal });
    await scm.call('deleteBlocks', { blocks }, { signal });
    count += blocks.length;
  }
  return count;
}

function commonPaths(some: readonly NodePath[], others: readonly NodePath[]): NodePath[] {
  const nameOf = ([{ id }, path]: NodePath): string => `${id} ${path}`;
  const names = new Set(others.map(nameOf));
  return some.filter((one) => names.has(nameOf(one)));
}

/** The backups from before a restore go last, and only when there are new ones (spec: O-30a). */
async function removePaths(
  cluster: Cluster,
  paths: readonly NodePath[],
  signal: AbortSignal | undefined,
): Promise<void> {
  const call = { clusterId: cluster.clusterId, timeoutMs: NODE_TIMEOUT_MS, signal };
  const remove = async (some: typeof paths): Promise<void> => {
    for (const [{ address }, path] of some) {
      await removeUnaccounted(cluster.connections, { address, path }, call);
    }
  };
  const backups = paths.filter(([, path]) => path.endsWith('.backup'));
  await remove(paths.filter(([, path]) => !path.endsWith('.backup')));
  if (backups.length === 0) return;
  const [failure] = (await backUpToDisks(cluster, signal)).failures;
  if (failure !== undefined) {
    const why = `${failure.node} could not store a new one: ${failure.message}`;
    const next = 'Repeat the repair when `kontiki-objectstore backup` succeeds';
    const what = 'the repair is done, but has kept the backups from before the restore';
    throw new StoreError('PreconditionFailed', `${what}, because ${why}. ${next}`);
  }
  await remove(backups);
}

/** Finds the blocks that every datanode either reports as absent or cannot read. */
async function provenLost(
  cluster: Cluster,
  suspects: LostBlocks,
  options: FsckOptions,
): Promise<LostBlocks> {
  const lost = new Map<number, Map<number, Loss>>();
  if (suspects.size === 0) return lost;
  const { signal } = options;
  const paths = await searchAll(cluster, signal);
  const { nodes } = await cluster.scm.call('getStatus', {}, { signal });
  const logs = new OpenLogs(cluster, signal);
  for (const [containerId, losses] of suspects) {
    if (!(await logs.untilApplied(containerId))) throw leaderless(containerId);
    const denied = await deniedByAll(cluster, containerId, { ...options, nodes }).catch((error) => {
      if (!isStoreError(error) || signal?.aborted) throw error;
      throw refusal(`a replica could not be examined: ${error.message}`);
    });
    const both = [...denied].filter(([localId]) => losses.has(localId));
    if (both.length > 0) lost.set(containerId, new Map(both));
  }
  await checkNoneKept(cluster, paths, lost, signal);
  return lost;
}

/** Each node first restores what it can from the files that the repair would delete. */
async function deniedByAll(
  cluster: Cluster,
  containerId: number,
  options: FsckOptions & { readonly nodes: readonly NodeRef[] },
): Promise<Map<number, Loss>> {
  const call = { clusterId: cluster.clusterId, timeoutMs: NODE_TIMEOUT_MS, signal: options.signal };
  for (const { address } of options.nodes) {
    await restoreBlocks(cluster.connections, { address, containerId }, call);
  }
  return await lostOnAll(cluster, containerId, options);
}

function leaderless(containerId: number): StoreError {
  const what = `container ${containerId} is open, and its pipeline has no leader`;
  const next = 'Repeat the repair when it has one, or is closed. Nothing was deleted';
  return new StoreError('PreconditionFailed', `${what}. ${next}`);
}

function* batchesOf<Item>(items: readonly Item[]): Generator<Item[]> {
  for (let at = 0; at < items.length; at += IDS_PER_CALL) yield items.slice(at, at + IDS_PER_CALL);
}

/** `checkAllPresent`, with the folders that an operator has put back on a large disk. */
async function searchAll(cluster: Cluster, signal: AbortSignal | undefined): Promise<NodePath[]> {
  // The search would wait long for a node that is away.
  await checkAllPresent(cluster, signal);
  const { nodes } = await cluster.scm.call('getStatus', {}, { signal });
  const call = { clusterId: cluster.clusterId, timeoutMs: NODE_TIMEOUT_MS, signal };
  for (const { address } of nodes) {
    await searchDisks(cluster.connections, address, call).catch((error) => {
      // Release 0.3.0 searches whenever it is inspected.
      if (!isStoreError(error, 'NotSupported')) throw error;
    });
  }
  return await checkAllPresent(cluster, signal);
}

/**
 * A block counts as lost only if no node and no disk is away that could bring it back. Returns the
 * paths that the nodes do not account for.
 */
async function checkAllPresent(
  cluster: Cluster,
  signal: AbortSignal | undefined,
  more?: 'andNotFrozen',
): Promise<NodePath[]> {
  const { status, replies } = await examineCluster(cluster, signal);
  const { om, storage } = status;
  if (om === undefined || storage === undefined) throw refusal(`${status.findings[0]?.what}`);
  if (more !== undefined && (om.isFrozen || storage.isFrozen)) {
    const next = 'Run `kontiki-objectstore unfreeze` first. Nothing was deleted';
    throw new StoreError('PreconditionFailed', `deletion is frozen. ${next}`);
  }
  for (const { address, health, disks } of storage.nodes) {
    if (health !== 'healthy') throw refusal(`${address} does not report to the SCM`);
    const failed = disks.find(({ failure }) => failure !== undefined);
    if (failed === undefined) continue;
    const next =
      'Bring it back. If it is permanently lost, put an empty directory at its path, or restart ' +
      'the node without that --disk';
    throw refusal(`the disk ${failed.path} of ${address} has failed`, next);
  }
  return replies.flatMap(({ node, failure, isOutdated, findings = [], unaccounted = [] }) => {
    if (failure !== undefined) throw refusal(`${node.address} does not answer`);
    if (isOutdated === true) throw refusal(`${node.address} runs an earlier release`);
    const absence = findings.find(({ blocksRepair }) => blocksRepair);
    if (absence !== undefined) {
      const why = `a repair must wait, because ${absence.what}. ${absence.next}`;
      throw new StoreError('PreconditionFailed', `${why}. Nothing was deleted`);
    }
    return unaccounted.map((path) => [node, path] as const);
  });
}

function refusal(
  why: string,
  next = 'Bring it back. `status` says what else can be done',
): StoreError {
  return new StoreError(
    'PreconditionFailed',
    `a repair must see every node and disk, and ${why}. ${next}. Nothing was deleted`,
  );
}
