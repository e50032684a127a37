/**
 * Reviews one container, whatever its encoding. A review makes the changes that are due in the
 * container's row, and says what the datanodes must do. The decisions themselves are the pure
 * functions beside this file.
 */
import type { Cluster } from '../cluster.js';
import { openingOrders } from '../coding/coded-writes.js';
import { isUnconverted } from '../coding/converter.js';
import { changeEncoding, forgetShards } from '../coding/encoding-changes.js';
import { endOfMove } from '../placement/balancer.js';
import { forgetDeletions, settleDeletions, skipDeletions } from '../state/deletion-log.js';
import { keptAfterOf } from '../state/rows.js';
import {
  type ContainerState,
  codingOf,
  isLive,
  MOVE_URGENCY,
  nodeOf,
  type Order,
} from '../state/state.js';
import { closingOrders, nextState } from './closing.js';
import { type Copy, isInPlace, planCopies } from './copy-plan.js';
import {
  type Backlog,
  deletionBacklog,
  lastAppliedDeletion,
  obstacleToDeletion,
} from './deletions.js';
import { anySuffices, isWhole } from './encodings.js';
import { chooseFinalization } from './finalization.js';
import { codedConditionOf, conditionOf } from './health.js';
import {
  disagree,
  fingerprintOf,
  type Holders,
  holdersAtRest,
  holdersOf,
  idsOf,
  narrow,
} from './holders.js';
import { chooseSurvivors, excessOrders } from './survivors.js';
import { tombstoneOrders } from './tombstones.js';

/** What a container needs from the datanodes. */
export interface Needs {
  /** Absent if the container is at rest, or has no row. */
  readonly holders?: Holders;
  readonly orders: readonly Order[];
  readonly backlog: readonly Backlog[];
  readonly copies: readonly Copy[];
}

export const NO_NEEDS: Needs = { orders: [], backlog: [], copies: [] };

/** Also notes which nodes have work for the container. `id` may be that of a shard. */
export function review(cluster: Cluster, id: number): Needs {
  const { changed, unsettled } = cluster.reviews;
  const containerId = cluster.shards.ownerOf(id) ?? id;
  changed.delete(id);
  changed.delete(containerId);
  cluster.options.count('reviews', 1);
  const container = cluster.containers.get(containerId);
  if (container !== undefined) {
    if (cluster.shards.has(containerId)) changeEncoding(cluster, container);
    if (isUnconverted(cluster, container)) cluster.sets.unconverted.add(containerId);
    else cluster.sets.unconverted.delete(containerId);
    const holders = holdersAtRest(cluster, container);
    if (holders !== undefined) {
      if (unsettled.delete(containerId)) cluster.containers.offer(container);
      container.survivors = undefined;
      container.coding = undefined;
      cluster.setHealth(container, { health: 'healthy', holders, isCorrupt: false });
      return NO_NEEDS;
    }
    unsettled.set(containerId, container);
  }
  const holders = container && advance(cluster, container);
  if (holders === undefined) forgetShards(cluster, containerId);
  const wanted =
    container && holders
      ? needsOf(cluster, container, holders)
      : { ...NO_NEEDS, orders: tombstoneOrders(cluster, containerId) };
  const needs = cluster.row.isFrozen ? withoutDeletions(wanted) : wanted;
  for (const { node } of [...needs.orders, ...needs.backlog]) node.work.add(containerId);
  for (const { node, urgency } of needs.copies) cluster.copies.enqueue(node, containerId, urgency);
  return needs;
}

/** Makes the changes that are due in the container's row. Undefined if it was deleted. */
function advance(cluster: Cluster, container: ContainerState): Holders | undefined {
  let holders = holdersOf(cluster, container);
  const refresh = (): Holders =>
    holders.row === container.row ? holders : holdersOf(cluster, container);
  const { row, all } = holders;
  const present = narrow(holders, row.layout);
  for (const { report } of present.all) container.coding?.unopened?.delete(report.containerId);
  const state = nextState(present);
  if (state !== row.state) {
    cluster.updateContainer(container, { state });
    const lacksShard = row.layout !== undefined && !isWhole(cluster, all, row.layout);
    if (state === 'closed' && lacksShard) cluster.requestAudit(row.id);
  }
  const reports = all.map(({ report }) => report);
  skipDeletions(cluster, container, Math.max(0, ...reports.map((one) => one.deletionSequence)));
  holders = refresh();
  const isEmpty = obstacleToDeletion(holders) === undefined;
  const last = isEmpty ? container.row.lastDeletion : lastAppliedDeletion(holders);
  settleDeletions(cluster, container, last);
  // A long log is settled and forgotten in several steps. Each changes the row, which is reviewed.
  if (container.row.droppedDeletion < last) cluster.reviews.waiting.add(row.id);
  if (!isEmpty) return refresh();
  forgetDeletions(cluster, container);
  if (keptAfterOf(container.row) < last) return refresh();
  cluster.deleteContainer(container, Math.max(...reports.map((one) => one.commitSequenceId)));
  return undefined;
}

function needsOf(cluster: Cluster, container: ContainerState, holders: Holders): Needs {
  const { row } = holders;
  endMoves(cluster, holders);
  // Until the latest replica is known, none is copied or deleted.
  const finalization = row.layout ? undefined : finalize(cluster, container, holders);
  container.survivors = finalization ? undefined : chooseSurvivors(holders);
  const orders = [
    ...openingOrders(container),
    ...closingOrders(holders),
    ...(finalization ? [finalization] : []),
    ...(container.survivors ? excessOrders(holders, container.survivors) : []),
  ];
  const copies = finalization ? [] : planCopies(holders, cluster.row.isFrozen === true);
  const needs = { holders, orders, backlog: deletionBacklog(holders), copies };
  if (row.layout !== undefined) {
    const repairs = copies.filter(({ urgency }) => urgency < MOVE_URGENCY);
    const builders = [...repairs, ...holders.copying].map(nodeOf);
    codingOf(container).condition = codedConditionOf(holders, row.layout, builders);
  }
  cluster.setHealth(container, conditionOf(holders));
  if (row.layout !== undefined) auditIfDoubtful(cluster, container, needs);
  if (dependsOnTime(cluster, holders)) cluster.reviews.waiting.add(row.id);
  else if (row.layout && isAtRest(holders, needs)) cluster.reviews.unsettled.delete(row.id);
  return needs;
}

function finalize(cluster: Cluster, container: ContainerState, all: Holders): Order | undefined {
  const { node, forced } = chooseFinalization(narrow(all, undefined)) ?? {};
  if (node === undefined) return undefined;
  const containerId = container.row.id;
  if (forced !== undefined) {
    const what = `container ${containerId} lost too many replicas before it was closed`;
    const how = `using the one on ${node.row.address}, which may lack the last writes`;
    cluster.log('warn', `${what}: ${how}`, { code: 'close-forced' });
    cluster.updateContainer(container, { forced });
  }
  cluster.requestAudit(containerId);
  return { node, command: { kind: 'finalizeContainer', containerId } };
}

function endMoves(cluster: Cluster, holders: Holders): void {
  for (const id of idsOf(cluster, holders.row.id)) {
    const move = cluster.moves.get(id);
    const reason = move && endOfMove(holders, id, move);
    if (reason === undefined) continue;
    cluster.log('debug', `the move of container ${id} has ended: ${reason}`);
    cluster.moves.delete(id);
    // It may be at rest now.
    cluster.reviews.changed.add(holders.row.id);
  }
}

/**
 * Shards that differ after they were built from each other have a block that is lost or unused. A
 * set that is rebuilt from too few shards may look whole although those were old copies.
 */
function auditIfDoubtful(
  cluster: Cluster,
  container: ContainerState,
  needs: Required<Needs>,
): void {
  const { row, sources, intact } = needs.holders;
  const differ = intact.length === sources.length && disagree(needs.holders);
  if (!differ && (needs.copies.length === 0 || anySuffices(sources))) return;
  const state = codingOf(container);
  const fingerprint = fingerprintOf(sources);
  if (fingerprint === state.auditedFingerprint) return;
  state.auditedFingerprint = fingerprint;
  cluster.requestAudit(row.id);
}

function dependsOnTime(cluster: Cluster, { container, row, writing }: Holders): boolean {
  if (row.state !== 'closed') return row.state === 'closing' || row.layout !== undefined;
  if (container.survivors !== undefined || row.plan !== undefined) return true;
  const isPending = (id: number): boolean =>
    cluster.moves.has(id) || cluster.copies.isPaused(id, cluster.nowMs);
  return writing.some(isLive) || idsOf(cluster, row.id).some(isPending);
}

/** What `holdersAtRest` tells more cheaply of a replicated container. */
function isAtRest(holders: Holders, { orders, backlog, copies }: Needs): boolean {
  const { droppedDeletion, lastDeletion } = holders.row;
  const isDone = orders.length + backlog.length + copies.length === 0;
  return isDone && droppedDeletion === lastDeletion && isInPlace(holders) && !disagree(holders);
}

/** A frozen store deletes nothing (spec: O-28a). */
function withoutDeletions(needs: Needs): Needs {
  const isHarmless = ({ command: { kind } }: Order): boolean =>
    kind !== 'deleteContainer' && kind !== 'retireContainer';
  return { ...needs, orders: needs.orders.filter(isHarmless), backlog: [] };
}
