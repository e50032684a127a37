import { assertRule } from '../../model/rules.js';
import type { ContainerHistory, DatanodeCommand } from '../../rpc/api/scm-api.js';
import type { Cluster } from '../cluster.js';
import { advanceCoded, type CodingNeeds, codingNeeds } from '../coding/coded-review.js';
import { isUnconverted } from '../coding/converter.js';
import { forgetShards, reconsider } from '../coding/form-changes.js';
import { isOver } from '../placement/balancer.js';
import { forgetDeletions, settleDeletions, skipDeletions } from '../state/deletion-log.js';
import { type ContainerRow, keptAfterOf } from '../state/rows.js';
import {
  type ContainerState,
  isLive,
  leaderOf,
  MAX_REPLICAS,
  MOVE_URGENCY,
  type NodeState,
  type ReplicasToKeep,
  refOf,
} from '../state/state.js';
import {
  chooseFinalization,
  deletionBacklog,
  isDeletable,
  isEmpty,
  lastDroppableDeletion,
  nextState,
} from './lifecycle.js';
import { chooseExcess, chooseReplicasToKeep, chooseTargets, conditionOf } from './repair.js';
import {
  type ContainerReplicas,
  classifyReplicas,
  hasShards,
  holdersAtRest,
  replicasOf,
  shardsOf,
} from './replicas.js';

/** What a container needs from the datanodes. */
export interface Needs {
  readonly replicaSet: ContainerReplicas | undefined;
  readonly commands: ReadonlyMap<NodeState, DatanodeCommand>;
  readonly backlog: ReadonlyMap<NodeState, number>;
  readonly targets: readonly NodeState[];
  readonly coding?: Omit<CodingNeeds, 'forms'> & Partial<Pick<CodingNeeds, 'forms'>>;
}

export const NO_NEEDS: Needs = {
  replicaSet: undefined,
  commands: new Map(),
  backlog: new Map(),
  targets: [],
};

/**
 * Decides what one container needs. A review makes the changes that are due in the container's row,
 * and notes which nodes have work for it.
 */
export class ContainerReviewer {
  readonly #cluster: Cluster;
  /** Containers whose needs may change with time alone. */
  readonly #waiting = new Set<number>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Schedules another review of the containers that wait for time to pass. */
  requeueWaiting(): void {
    for (const id of this.#waiting) this.#cluster.reviews.changed.add(id);
    this.#waiting.clear();
  }

  /** `id` may be that of a shard. */
  review(id: number): Needs {
    const cluster = this.#cluster;
    const { changed, unsettled } = cluster.reviews;
    const containerId = cluster.shards.ownerOf(id) ?? id;
    changed.delete(id);
    changed.delete(containerId);
    cluster.options.count('reviews', 1);
    const container = cluster.containers.get(containerId);
    if (container !== undefined && hasShards(cluster, container.row))
      reconsider(cluster, container);
    if (container !== undefined && isUnconverted(cluster, container))
      cluster.unconverted.add(containerId);
    else cluster.unconverted.delete(containerId);
    const holders = container && holdersAtRest(cluster, container);
    if (container !== undefined && holders !== undefined) {
      if (unsettled.delete(containerId)) cluster.containers.offer(container);
      container.toKeep = undefined;
      container.coding = undefined;
      cluster.setHealth(container, { health: 'healthy', holders, isCorrupt: false });
      return NO_NEEDS;
    }
    if (container !== undefined) unsettled.set(containerId, container);
    const wanted =
      (container && this.#needsOfAllForms(container)) ?? this.#needsOfUnlisted(containerId);
    const needs = cluster.row.isFrozen ? withoutDeletions(wanted) : wanted;
    const { replicaSet, coding } = needs;
    for (const [node] of coding?.commands ?? []) node.work.add(containerId);
    for (const { node } of coding?.backlog ?? []) node.work.add(containerId);
    for (const { node, urgency } of coding?.builds ?? [])
      cluster.copies.enqueue(node, containerId, urgency);
    for (const node of [...needs.commands.keys(), ...needs.backlog.keys()]) {
      node.work.add(containerId);
    }
    if (replicaSet !== undefined) {
      for (const node of needs.targets)
        cluster.copies.enqueue(node, containerId, urgencyOf(replicaSet));
    }
    return needs;
  }

  /** Undefined if it was deleted. */
  #needsOfAllForms(container: ContainerState): Needs | undefined {
    const cluster = this.#cluster;
    const { id, layout } = container.row;
    let needs = NO_NEEDS;
    if (layout === undefined) {
      const replicaSet = this.#advance(container);
      if (replicaSet === undefined) return undefined;
      needs = this.#needsOf(container, replicaSet);
      if (!hasShards(cluster, container.row)) return needs;
    } else {
      container.toKeep = undefined;
      if (!advanceCoded(cluster, container)) return undefined;
    }
    const coding = codingNeeds(cluster, container);
    if (coding.isWaiting) this.#waiting.add(id);
    if (coding.isAtRest && layout !== undefined) cluster.reviews.unsettled.delete(id);
    return { ...needs, coding };
  }

  /** Makes the changes that are due in the container's row. Undefined if it was deleted. */
  #advance(container: ContainerState): ContainerReplicas | undefined {
    const cluster = this.#cluster;
    let replicaSet = classifyReplicas(cluster, container);
    const state = nextState(replicaSet);
    if (state !== container.row.state) {
      cluster.updateContainer(container, { state });
      replicaSet = classifyReplicas(cluster, container);
    }
    const holders = [...replicaSet.all, ...replicaSet.shards];
    const applied = Math.max(0, ...holders.map(({ report }) => report.deletionSequence));
    skipDeletions(cluster, container, applied);
    if (replicaSet.row !== container.row) replicaSet = classifyReplicas(cluster, container);
    const isUnused = isEmpty(replicaSet);
    const last = isUnused ? container.row.lastDeletion : lastDroppableDeletion(replicaSet);
    settleDeletions(cluster, container, last);
    if (isUnused) forgetDeletions(cluster, container);
    if ((isUnused ? keptAfterOf(container.row) : container.row.droppedDeletion) < last) {
      this.#waiting.add(container.row.id);
    } else if (isUnused) {
      const sequenceIds = replicaSet.all.map(({ report }) => report.commitSequenceId);
      cluster.deleteContainer(container, Math.max(...sequenceIds));
      return undefined;
    }
    return replicaSet.row === container.row ? replicaSet : classifyReplicas(cluster, container);
  }

  #needsOf(container: ContainerState, replicaSet: ContainerReplicas): Needs {
    const cluster = this.#cluster;
    const { id: containerId, pipelineId, state } = replicaSet.row;
    const commands = new Map<NodeState, DatanodeCommand>();
    // A pipeline that was restored from a copy may have it open again.
    const mustClose = state === 'closing' || (state === 'closed' && replicaSet.latest.length === 0);
    const pipeline = mustClose ? cluster.pipelines.get(pipelineId) : undefined;
    const leader = pipeline === undefined ? undefined : leaderOf(cluster, pipeline);
    if (
      leader !== undefined &&
      (state === 'closing' || leader.replicas.get(containerId)?.state === 'open')
    ) {
      commands.set(leader, { kind: 'closeContainer', containerId, pipelineId });
    }
    for (const { node, report } of replicaSet.live) {
      // The node lost the pipeline's log, so nothing else will seal this replica.
      if (report.state !== 'open' || node.pipelines.has(pipelineId)) continue;
      commands.set(node, { kind: 'closePipeline', pipelineId, containerIds: [] });
    }
    const move = cluster.moves.get(containerId);
    if (move !== undefined && isOver(move, replicaSet)) {
      cluster.moves.delete(containerId);
      // It may be at rest now.
      cluster.reviews.changed.add(containerId);
    }
    const finalization = chooseFinalization(replicaSet);
    if (finalization?.forced !== undefined) {
      const { address } = finalization.node.row;
      const what = `container ${containerId} lost too many replicas before it was closed`;
      cluster.log('warn', `${what}: using the one on ${address}, which may lack the last writes`);
      cluster.updateContainer(container, { forced: finalization.forced });
    }
    if (finalization !== undefined) {
      cluster.requestAudit(containerId);
      commands.set(finalization.node, { kind: 'finalizeContainer', containerId });
    }
    container.toKeep = finalization === undefined ? chooseReplicasToKeep(replicaSet) : undefined;
    for (const [node, command] of trimsOf(replicaSet, container.toKeep))
      commands.set(node, command);
    cluster.setHealth(container, conditionOf(replicaSet));
    if (container.toKeep !== undefined || this.#dependsOnTime(replicaSet)) {
      this.#waiting.add(containerId);
    }
    const targets = finalization === undefined ? this.#targetsOf(replicaSet) : [];
    return { replicaSet, commands, backlog: deletionBacklog(replicaSet), targets };
  }

  #targetsOf(replicaSet: ContainerReplicas): NodeState[] {
    const { row, replicating } = replicaSet;
    const to = this.#cluster.moves.get(row.id)?.to;
    if (to === undefined) return chooseTargets(replicaSet);
    const isDue = !this.#cluster.row.isFrozen && replicating.length === 0;
    return isDue && !to.replicas.has(row.id) ? [to] : [];
  }

  #dependsOnTime({ row, writing }: ContainerReplicas): boolean {
    if (this.#cluster.moves.has(row.id)) return true;
    if (row.state !== 'closed') return row.state === 'closing';
    if (writing.some(isLive)) return true;
    return this.#cluster.copies.isPaused(row.id, this.#cluster.nowMs);
  }

  /** Only a tombstone lets a replica be deleted: one that is merely unknown stays. */
  #needsOfUnlisted(containerId: number): Needs {
    const commands = new Map<NodeState, DatanodeCommand>();
    const tombstone = this.#cluster.tombstones.get(containerId);
    const origin = tombstone?.origin === undefined ? {} : { origin: tombstone.origin };
    for (const { node, report } of replicasOf(this.#cluster, containerId)) {
      if (!isDeletable(tombstone, report)) continue;
      commands.set(node, { kind: 'deleteContainer', containerId, ...origin });
    }
    forgetShards(this.#cluster, containerId);
    const doomed = shardsOf(this.#cluster, containerId).filter(({ report }) =>
      isDeletable(tombstone, report),
    );
    const coding = {
      ...{ backlog: [], builds: [], isWaiting: false, isAtRest: false },
      commands: doomed.map(
        ({ node, report }) =>
          [node, { kind: 'deleteContainer', containerId: report.containerId, ...origin }] as const,
      ),
    };
    return { replicaSet: undefined, commands, backlog: new Map(), targets: [], coding };
  }
}

/** The commands that delete the replicas which are not to be kept, as far as they are due. */
function trimsOf(
  replicaSet: ContainerReplicas,
  toKeep: ReplicasToKeep | undefined,
): (readonly [NodeState, DatanodeCommand])[] {
  if (toKeep === undefined) return [];
  const { view, row, intact } = replicaSet;
  const kept = intact.map(({ node }) => node).filter((one) => toKeep.nodeIds.includes(one.row.id));
  const excess = chooseExcess(replicaSet, toKeep);
  assertRule(
    row.state === 'closed' &&
      kept.length >= view.replicas &&
      !excess.some((node) => kept.includes(node)),
    'O-10',
    `too few intact replicas of container ${row.id} would remain`,
  );
  const order = { containerId: row.id, keptOn: kept.map(refOf), ...historyOf(row) };
  return excess.map((node) => [node, { kind: 'deleteContainer', ...order }]);
}

/** A frozen store deletes nothing (spec: O-28). */
function withoutDeletions(needs: Needs): Needs {
  const isHarmless = ([, { kind }]: readonly [NodeState, DatanodeCommand]): boolean =>
    kind !== 'deleteContainer' && kind !== 'retireContainer';
  const commands = new Map([...needs.commands].filter(isHarmless));
  const { coding } = needs;
  const rest = coding && {
    coding: { ...coding, commands: coding.commands.filter(isHarmless), backlog: [] },
  };
  return { ...needs, commands, backlog: new Map(), ...rest };
}

export function historyOf(row: ContainerRow): ContainerHistory {
  return {
    origin: row.pipelineId,
    keptAfter: keptAfterOf(row),
    isForced: row.forced !== undefined,
  };
}

export function urgencyOf({ view, row, intact }: ContainerReplicas): number {
  return view.moves.has(row.id) ? MOVE_URGENCY : Math.min(MAX_REPLICAS, intact.length);
}
