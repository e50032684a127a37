import { loopSize } from '../../common/loop-size.js';
import type { DatanodeCommand } from '../../rpc/api/heartbeat-api.js';
import type { Cluster } from '../cluster.js';
import { MAX_REPLICAS, type NodeState } from '../state/state.js';
import { type Needs, NO_NEEDS, review } from './container-review.js';
import { copyCommand } from './copy-plan.js';
import { DeletionsAhead } from './deletions-ahead.js';

/** Limits of one reply. */
const MAX_CONTAINERS = 256;
const MAX_DELETED_BLOCKS = 20_000;
/** Reviews pause when this many rows wait to be logged. */
const MAX_CHANGES = loopSize(5000, 8);
/** Keeps the repeated reviews of a long rebuild to a few percent of the time. */
const REST_MS_PER_REVIEW = 10;
/** The cost of a container at rest, as a share of a full review. */
const AT_REST_COST = 1 / 8;

/** A container with many shards costs as much as several replicated ones. */
const costOf = (needs: Needs): number =>
  needs === NO_NEEDS
    ? AT_REST_COST
    : 1 + Math.max(0, (needs.holders?.all.length ?? 0) - MAX_REPLICAS);

/**
 * Reviews containers when something about them changes, a bounded number at a time. A review only
 * notes which nodes have work. The commands are decided again when that node's heartbeat arrives,
 * so none is based on old reports, and each is repeated until a report shows its effect.
 */
export class ReplicationManager {
  readonly #cluster: Cluster;
  readonly #deletions = new WeakMap<NodeState, DeletionsAhead>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Schedules the reviews that are due by time. */
  wake(): void {
    const { reviews, nowMs, settings, sets } = this.#cluster;
    if (reviews.changed.size === 0) reviews.noteWaiting();
    // Free space may have appeared for a copy.
    const restMs = Math.max(settings.staleAfterMs, REST_MS_PER_REVIEW * reviews.unsettled.size);
    const isDue = reviews.isCurrent && nowMs - reviews.unsettledAtMs > restMs;
    if (isDue && sets.totals.underReplicated > 0) reviews.noteUnsettled();
  }

  /** Reviews up to `limit` changed containers, and as many for changes of nodes and settings. */
  review(limit: number): void {
    const cluster = this.#cluster;
    const { reviews } = cluster;
    for (let cost = 0; cost < limit && cluster.changeCount < MAX_CHANGES; ) {
      const id = reviews.next();
      if (id === undefined) break;
      cost += costOf(review(cluster, id));
    }
    let cost = 0;
    for (const id of reviews.changed) {
      if (cost >= limit || cluster.changeCount >= MAX_CHANGES) break;
      cost += costOf(review(cluster, id));
    }
  }

  commandsFor(node: NodeState): DatanodeCommand[] {
    const cluster = this.#cluster;
    const commands = this.#copiesFor(node);
    let blocksLeft = MAX_DELETED_BLOCKS;
    const ahead = this.#deletions.get(node) ?? new DeletionsAhead(cluster);
    this.#deletions.set(node, ahead);
    for (const id of new Set([...ahead.loadedIds, ...firstOf(node.work, MAX_CONTAINERS)])) {
      if (blocksLeft <= 0) break;
      node.work.delete(id);
      const { holders, orders, backlog } = review(cluster, id);
      const own = orders.filter((one) => one.node === node).map(({ command }) => command);
      commands.push(...own);
      if (holders === undefined) continue;
      const { row, container } = holders;
      // A write proves that this member still leads, before an excess holder is deleted.
      if (own.length > 0 && container.survivors !== undefined) cluster.update({});
      for (const { id: containerId, applied } of backlog.filter((one) => one.node === node)) {
        const deletions = ahead.read(row, applied, blocksLeft);
        if (deletions.length === 0) continue;
        for (const { localIds } of deletions) blocksLeft -= localIds.length + 1;
        const isOpenReplica = row.state === 'open' && containerId === row.id;
        const pipeline = isOpenReplica && { pipelineId: row.pipelineId };
        commands.push({ kind: 'deleteBlocks', containerId, ...pipeline, deletions });
      }
    }
    ahead.dropLoaded();
    return commands;
  }

  #copiesFor(node: NodeState): DatanodeCommand[] {
    const cluster = this.#cluster;
    const commands: DatanodeCommand[] = [];
    let reviews = 0;
    for (const [urgency, queue] of node.repairs.entries()) {
      for (const id of firstOf(queue, MAX_CONTAINERS)) {
        if (reviews++ >= MAX_CONTAINERS || !cluster.copies.mayStart(node, urgency)) return commands;
        queue.delete(id);
        const { holders, copies } = review(cluster, id);
        const [copy, next] = copies.filter((one) => one.node === node && one.urgency <= urgency);
        if (holders === undefined || copy === undefined) continue;
        // The review has queued the container again, which only a further shard needs.
        if (next === undefined) queue.delete(id);
        cluster.copies.set(node, copy.id, 0);
        cluster.options.count('syncsStarted', 1);
        commands.push(copyCommand(holders, copy));
      }
    }
    return commands;
  }
}

function firstOf(ids: ReadonlySet<number>, limit: number): number[] {
  const first: number[] = [];
  for (const id of ids) if (first.push(id) >= limit) break;
  return first;
}
