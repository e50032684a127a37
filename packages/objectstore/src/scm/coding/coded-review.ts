/** The review of a container that has shards, or is planned to have some. */
import { type Layout, layoutOf } from '../../model/pieces.js';
import { widthOf } from '../../model/redundancy.js';
import type { DatanodeCommand } from '../../rpc/api/scm-api.js';
import type { Cluster } from '../cluster.js';
import { canCatchUp, type Replica } from '../review/replicas.js';
import { forgetDeletions, settleDeletions, skipDeletions } from '../state/deletion-log.js';
import { keptAfterOf } from '../state/rows.js';
import {
  type ContainerState,
  codingOf,
  isInService,
  isLive,
  isPaused,
  MAX_REPLICAS,
  MOVE_URGENCY,
  type NodeState,
} from '../state/state.js';
import { codedConditionOf, hasNoBlocks } from './coded-condition.js';
import { advanceOpen, openingCommands } from './coded-writes.js';
import { plannedLayoutOf } from './form-changes.js';
import {
  anySuffices,
  closedAmong,
  countShards,
  describeSources,
  disagree,
  type Forms,
  formsOf,
  inForm,
  stampOf,
  suffices,
} from './forms.js';
import { fetchesFromShards } from './leftover-shards.js';
import { excessOf, retirements } from './retirement.js';
import {
  type Build,
  buildersOf,
  chooseImprovement,
  placeReplicas,
  placeShards,
} from './shard-placement.js';

/** What the shards of a container, and the replicas of a coded one, need from the datanodes. */
export interface CodingNeeds {
  readonly forms: Forms;
  readonly commands: readonly (readonly [NodeState, DatanodeCommand])[];
  /** Those that lack deletions. */
  readonly backlog: readonly Replica[];
  readonly builds: readonly (Build & { readonly urgency: number })[];
  /** Its needs may change with time alone. */
  readonly isWaiting: boolean;
  /** Only a change of its own row or holders can give it work. */
  readonly isAtRest: boolean;
}

/** Makes the changes that are due in the row of a coded container. False if it was deleted. */
export function advanceCoded(cluster: Cluster, container: ContainerState): boolean {
  advanceOpen(cluster, container);
  const { all } = formsOf(cluster, container.row);
  skipDeletions(
    cluster,
    container,
    Math.max(0, ...all.map(({ report }) => report.deletionSequence)),
  );
  const forms = formsOf(cluster, container.row);
  const isUnused = isEmpty(forms);
  settleDeletions(cluster, container, isUnused ? forms.row.lastDeletion : lastApplied(forms));
  if (!isUnused) return true;
  forgetDeletions(cluster, container);
  if (keptAfterOf(container.row) < container.row.lastDeletion) return true;
  cluster.deleteContainer(container, Math.max(...all.map(({ report }) => report.commitSequenceId)));
  return false;
}

/** As for replicas, every node must be running (spec: O-11). */
export function isEmpty(forms: Forms): boolean {
  const { view, row, all } = forms;
  if (row.state !== 'closed' || row.needsAudit || !view.census.isEveryNodeLive) return false;
  if (all.some(({ report }) => report.state === 'open') || isBuilding(forms)) return false;
  return hasNoBlocks(forms);
}

const isBuilding = ({ view, row }: Forms): boolean =>
  [row.id, ...view.shards.idsOf(row.id)].some((id) => buildersOf(view, id).length > 0);

/** The last deletion that every holder which counts has applied. */
function lastApplied(forms: Forms): number {
  const { view, row, all } = forms;
  const current = all.filter(
    ({ node, report }) => node.liveness !== 'dead' && canCatchUp(row, report),
  );
  if (current.length === 0 || view.census.unreported.length > 0 || isBuilding(forms)) {
    return row.droppedDeletion;
  }
  return Math.min(row.lastDeletion, ...current.map(({ report }) => report.deletionSequence));
}

export function codingNeeds(cluster: Cluster, container: ContainerState): CodingNeeds {
  const forms = formsOf(cluster, container.row);
  const { row, all } = forms;
  const state = codingOf(container);
  const own = all.filter(({ node, report }) => isLive(node) && (row.layout || report.shard));
  const commands = [...openingCommands(container), ...closingCommands(forms, own)];
  const { builds, kept, isBusy } = planWork(cluster, container, forms);
  const hasExcess = excessOf(forms, kept ?? inForm(all, row.layout)).length > 0;
  if (kept !== undefined && hasExcess) commands.push(...retirements(forms, state, kept));
  else state.kept = undefined;
  const backlog = own.filter(
    ({ node, report }) =>
      report.deletionSequence < row.lastDeletion &&
      canCatchUp(row, report) &&
      !node.replications.has(report.containerId),
  );
  state.condition = undefined;
  if (row.layout !== undefined) {
    const repairs = builds.filter(({ urgency }) => urgency < MOVE_URGENCY).map(({ node }) => node);
    const running = [...cluster.shards.idsOf(row.id)].flatMap((id) => buildersOf(cluster, id));
    const { coded, ...condition } = codedConditionOf(forms, row.layout, [...repairs, ...running]);
    state.condition = coded;
    cluster.setHealth(container, condition);
    auditIfDoubtful(cluster, container, forms);
  }
  const ids = [row.id, ...cluster.shards.idsOf(row.id)];
  const isWaiting =
    row.state !== 'closed' ||
    row.plan !== undefined ||
    state.kept !== undefined ||
    ids.some((id) => cluster.moves.has(id) || cluster.copies.isPaused(id, cluster.nowMs));
  const isDone = !isWaiting && !isBusy && builds.length + commands.length + backlog.length === 0;
  const isWhole = kept?.length === all.length && row.droppedDeletion === row.lastDeletion;
  const isAtRest = isDone && isWhole && !hasNoBlocks(forms) && !disagree(forms);
  return { forms, commands, backlog, builds, isWaiting, isAtRest };
}

/** Only the shards of an open container take writes. */
function closingCommands({ row }: Forms, holders: readonly Replica[]) {
  const commands: (readonly [NodeState, DatanodeCommand])[] = [];
  for (const { node, report } of holders.filter((one) => one.report.state === 'open')) {
    const { containerId, shard } = report;
    if (shard === undefined) {
      commands.push([
        node,
        { kind: 'closePipeline', pipelineId: row.pipelineId, containerIds: [] },
      ]);
    } else if (row.state !== 'open' || shard.firstId !== row.layout?.firstId) {
      commands.push([node, { kind: 'closeShard', containerId }]);
    }
  }
  return commands;
}

/**
 * Shards that stay different after they were built from each other have a block that is lost or
 * unused.
 */
function auditIfDoubtful(cluster: Cluster, container: ContainerState, forms: Forms): void {
  const state = codingOf(container);
  const isSettled = forms.intact.length === forms.sources.length;
  const stamp = isSettled && disagree(forms) ? stampOf(forms.sources) : undefined;
  if (stamp === undefined || stamp === state.auditedStamp) return;
  state.auditedStamp = stamp;
  cluster.requestAudit(forms.row.id);
}

interface Work extends Pick<CodingNeeds, 'builds'> {
  /** The present form, if it is whole and intact. */
  readonly kept: readonly Replica[] | undefined;
  readonly isBusy: boolean;
}

function planWork(cluster: Cluster, container: ContainerState, forms: Forms): Work {
  const { row, all, sources } = forms;
  const isWritten = all.some(({ node, report }) => isLive(node) && report.state === 'open');
  const isReadable = anySuffices(closedAmong(sources));
  if (row.state !== 'closed' || isWritten || !isReadable) {
    return { builds: [], kept: undefined, isBusy: true };
  }
  const { layout } = row;
  const present = layout === undefined ? undefined : placeShards(forms, layout);
  const keepers = present?.keepers ?? replicasToKeep(forms);
  const isWhole = keepers.length === (layout === undefined ? cluster.replicas : widthOf(layout));
  const spare = countShards(inForm(forms.intact, layout)) - (layout?.k ?? 1);
  const urgency = Math.max(0, Math.min(MAX_REPLICAS, spare + 1));
  const repairs = hasNoBlocks(forms) ? [] : (present?.builds ?? fetchesFromShards(forms));
  const isBusy = present?.isBusy === true || repairs.length > 0;
  const others: Build[] = [];
  // A frozen store deletes nothing, so these would only take space.
  if (cluster.row.isFrozen !== true && repairs.length === 0) {
    const planned = plannedLayoutOf(row);
    if (row.plan !== undefined && suffices(forms.intact, layout)) {
      others.push(...(planned ? placeShards(forms, planned) : placeReplicas(forms)).builds);
    } else if (layout !== undefined && isWhole && !isBusy && keepers.length === all.length) {
      others.push(...chooseMove(cluster, forms, layout, keepers));
    }
  }
  endMoves(cluster, container, isWhole ? keepers : []);
  const builds = [
    ...repairs.map((build) => ({ ...build, urgency })),
    ...others.map((build) => ({ ...build, urgency: MOVE_URGENCY })),
  ];
  return { builds, kept: isWhole && present?.isBusy !== true ? keepers : undefined, isBusy };
}

/** With more replicas than it needs, it is not settled which of them stay. */
function replicasToKeep({ view, row, all, intact }: Forms): Replica[] {
  const closed = inForm(intact, undefined).filter(({ node }) => isInService(node));
  const live = inForm(all, undefined).filter(({ node }) => isLive(node));
  return live.length === closed.length && buildersOf(view, row.id).length === 0 ? closed : [];
}

function chooseMove(cluster: Cluster, forms: Forms, layout: Layout, keepers: readonly Replica[]) {
  for (const { report } of keepers) {
    const node = cluster.moves.get(report.containerId)?.to;
    if (node !== undefined) return [{ node, id: report.containerId, layout }];
  }
  const improvement = hasNoBlocks(forms) ? undefined : chooseImprovement(forms, layout, keepers);
  return improvement === undefined ? [] : [improvement];
}

/** Ends the balancer's moves of shards that are done, or should be given up. */
function endMoves(cluster: Cluster, { row }: ContainerState, keepers: readonly Replica[]): void {
  for (const id of [row.layout && row.id, ...cluster.shards.idsOf(row.id)]) {
    const move = cluster.moves.get(id ?? 0);
    if (id === undefined || move === undefined) continue;
    const { from, to, sinceMs } = move;
    const takesPart = (node: NodeState): boolean =>
      cluster.nodes.get(node.row.id) === node &&
      isLive(node) &&
      isInService(node) &&
      !isPaused(node);
    const hasFailed = (to.replicationFailures.get(id)?.retryAtMs ?? 0) > sinceMs;
    const isKept = keepers.some(({ report }) => report.containerId === id);
    const goesOn = isKept && from.replicas.has(id) && takesPart(from) && takesPart(to);
    const isRefused = to.replicas.has(id) && !keepers.some(({ node }) => node === to);
    if (!goesOn || hasFailed || (isRefused && !to.replications.has(id))) cluster.moves.delete(id);
  }
}

export function buildCommand(forms: Forms, { node, id, layout }: Build): DatanodeCommand {
  return {
    ...{ kind: 'buildContainer', containerId: id, origin: forms.row.pipelineId },
    ...(layout && { shard: { ...layoutOf(layout), ownerId: forms.row.id } }),
    sources: describeSources(forms),
    stamp: stampOf(forms.sources, node, id),
  };
}
