import type { DatanodeCommand } from '../../rpc/api/scm-api.js';
import type { Cluster } from '../cluster.js';
import { buildCommand } from '../coding/coded-review.js';
import { repairFromShards } from '../coding/leftover-shards.js';
import { readDeletions } from '../state/deletion-log.js';
import { type NodeState, refOf } from '../state/state.js';
import {
  ContainerReviewer,
  historyOf,
  type Needs,
  NO_NEEDS,
  urgencyOf,
} from './container-review.js';
import { chooseSources } from './repair.js';

/** Limits of one reply. */
const MAX_CONTAINERS = 256;
const MAX_DELETED_BLOCKS = 20_000;
/** Reviews pause when this many rows wait to be logged. */
const MAX_CHANGES = 5000;
/** The cost of a container at rest, as a share of a full review. */
const AT_REST_COST = 1 / 8;

/**
 * Reviews containers when something about them changes, a bounded number at a time. A review only
 * notes which nodes have work. The commands are decided again when that node's heartbeat arrives,
 * so none is based on old reports, and each is repeated until a report shows its effect.
 */
export class ReplicationManager {
  readonly #cluster: Cluster;
  readonly #reviewer: ContainerReviewer;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#reviewer = new ContainerReviewer(cluster);
  }

  /** Schedules the reviews that are due by time. */
  wake(): void {
    const { reviews, nowMs, settings, totals } = this.#cluster;
    if (reviews.changed.size === 0) this.#reviewer.requeueWaiting();
    // Free space may have appeared for a copy.
    const isDue = reviews.isCurrent && nowMs - reviews.unsettledAtMs > settings.staleAfterMs;
    if (isDue && totals.underReplicated > 0) reviews.noteUnsettled();
  }

  /** Reviews up to `limit` changed containers, and as many for changes of nodes and settings. */
  review(limit: number): void {
    const cluster = this.#cluster;
    const { reviews } = cluster;
    const costOf = (needs: Needs): number => (needs === NO_NEEDS ? AT_REST_COST : 1);
    for (let cost = 0; cost < limit && cluster.changeCount < MAX_CHANGES; ) {
      const id = reviews.next();
      if (id === undefined) break;
      cost += costOf(this.#reviewer.review(id));
    }
    let cost = 0;
    for (const id of reviews.changed) {
      if (cost >= limit || cluster.changeCount >= MAX_CHANGES) break;
      cost += costOf(this.#reviewer.review(id));
    }
  }

  commandsFor(node: NodeState): DatanodeCommand[] {
    const cluster = this.#cluster;
    const commands = this.#replicationsFor(node);
    let blocksLeft = MAX_DELETED_BLOCKS;
    for (const containerId of firstOf(node.work, MAX_CONTAINERS)) {
      if (blocksLeft <= 0) break;
      node.work.delete(containerId);
      const { replicaSet, commands: wanted, backlog, coding } = this.#reviewer.review(containerId);
      if (coding !== undefined) blocksLeft -= this.#addCodingCommands(node, coding, commands);
      const command = wanted.get(node);
      const applied = backlog.get(node);
      if (command !== undefined) commands.push(command);
      // A write proves that this member still leads, before an excess replica is deleted.
      if (command?.kind === 'deleteContainer' && replicaSet !== undefined) cluster.update({});
      if (replicaSet !== undefined && applied !== undefined) {
        const { row } = replicaSet;
        const deletions = readDeletions(cluster, row, applied, blocksLeft);
        if (deletions.length === 0) continue;
        for (const { localIds } of deletions) blocksLeft -= localIds.length + 1;
        const pipeline = row.state === 'open' ? { pipelineId: row.pipelineId } : {};
        commands.push({ kind: 'deleteBlocks', containerId, ...pipeline, deletions });
      }
    }
    return commands;
  }

  /** Returns the number of blocks that they delete. */
  #addCodingCommands(
    node: NodeState,
    { forms, commands: wanted, backlog }: NonNullable<Needs['coding']>,
    commands: DatanodeCommand[],
  ): number {
    const cluster = this.#cluster;
    const own = wanted.flatMap(([target, command]) => (target === node ? [command] : []));
    // A write proves that this member still leads, before anything is retired.
    if (own.some(({ kind }) => kind === 'retireContainer')) cluster.update({});
    commands.push(...own);
    let blocks = 0;
    for (const { report } of backlog.filter((one) => one.node === node)) {
      const { containerId, deletionSequence } = report;
      const deletions = forms
        ? readDeletions(cluster, forms.row, deletionSequence, MAX_DELETED_BLOCKS)
        : [];
      for (const { localIds } of deletions) blocks += localIds.length + 1;
      if (deletions.length > 0) commands.push({ kind: 'deleteBlocks', containerId, deletions });
    }
    return blocks;
  }

  #replicationsFor(node: NodeState): DatanodeCommand[] {
    const commands: DatanodeCommand[] = [];
    const { copies } = this.#cluster;
    let reviews = 0;
    for (const [urgency, queue] of node.repairs.entries()) {
      for (const containerId of firstOf(queue, MAX_CONTAINERS)) {
        if (reviews++ >= MAX_CONTAINERS || !copies.mayStart(node, urgency)) return commands;
        queue.delete(containerId);
        const { replicaSet, targets, coding } = this.#reviewer.review(containerId);
        const build = coding?.builds.find((one) => one.node === node && one.urgency <= urgency);
        if (build !== undefined && coding?.forms !== undefined) {
          copies.set(node, build.id, 0);
          this.#cluster.options.count('syncsStarted', 1);
          commands.push(buildCommand(coding.forms, build));
          this.#cluster.reviews.changed.add(containerId);
          continue;
        }
        if (replicaSet === undefined || !targets.includes(node)) continue;
        if (urgencyOf(replicaSet) > urgency) continue;
        queue.delete(containerId);
        copies.set(node, containerId, 0);
        this.#cluster.options.count('syncsStarted', 1);
        const sources = chooseSources(replicaSet, node).map(refOf);
        const sync = { containerId, sources, ...historyOf(replicaSet.row) };
        const forms = coding?.forms;
        const rebuild = forms && repairFromShards(forms, node);
        commands.push(rebuild ? buildCommand(forms, rebuild) : { kind: 'syncContainer', ...sync });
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
