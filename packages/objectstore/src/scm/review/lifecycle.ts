/** Decides when a container is closed, finalized and deleted, and when its log is dropped. Pure. */
import type { AbsentReplica, ReplicaReport } from '../../rpc/api/scm-api.js';
import type { ContainerRow, ForcedClose, Tombstone } from '../state/rows.js';
import { isLive, majorityOf, membersOf, type NodeState } from '../state/state.js';
import { type ContainerReplicas, canCatchUp, type Replica, rankOf } from './replicas.js';

export function nextState(replicaSet: ContainerReplicas): ContainerRow['state'] {
  const { row, all, view } = replicaSet;
  if (row.state === 'closed' || all.some(({ report }) => report.state === 'closed')) {
    return 'closed';
  }
  // No replica is left. The container is missing, and must not keep its pipeline from closing.
  if (row.state === 'closing')
    return all.length === 0 && isFinal(replicaSet) ? 'closed' : 'closing';
  const mustClose = all.some(
    ({ report }) =>
      report.state !== 'open' ||
      report.isCorrupt === true ||
      report.usedBytes >= view.settings.containerBytes ||
      report.blockCount >= view.settings.containerBlocks,
  );
  return mustClose ? 'closing' : 'open';
}

/** No better replica can appear, unless a removed node returns. A dead node may still return. */
function isFinal({ view, row, all }: ContainerReplicas): boolean {
  const pipeline = view.pipelines.get(row.pipelineId);
  const isDone = (node: NodeState): boolean =>
    isLive(node) &&
    !node.pipelines.has(row.pipelineId) &&
    node.replicas.get(row.id)?.state !== 'open';
  if (row.state !== 'closed' && pipeline !== undefined) {
    return membersOf(view, pipeline).every(isDone);
  }
  return (
    view.census.isEveryNodeLive &&
    !view.isInUse(row.pipelineId) &&
    all.every(({ node }) => isDone(node))
  );
}

type Position = Pick<ReplicaReport, 'logEnd' | 'commitSequenceId'>;

function comparePositions(a: Position, b: Position): number {
  if (a.logEnd === undefined || b.logEnd === undefined) {
    return a.commitSequenceId - b.commitSequenceId;
  }
  return a.logEnd.term - b.logEnd.term || a.logEnd.index - b.logEnd.index;
}

function latestOf(replicas: readonly Replica[]): Replica | undefined {
  const corruption = ({ report }: Replica): number => Number(report.isCorrupt === true);
  return replicas.toSorted(
    (a, b) => comparePositions(b.report, a.report) || corruption(a) - corruption(b),
  )[0];
}

export interface Finalization {
  readonly node: NodeState;
  /** To be stored first. */
  readonly forced?: ForcedClose;
}

/** The sealed replica to declare closed. */
export function chooseFinalization(replicaSet: ContainerReplicas): Finalization | undefined {
  const { row, live, latest } = replicaSet;
  const sealed = live.filter(
    ({ node, report }) => report.state === 'sealed' && !node.replications.has(row.id),
  );
  const latestSealed = latestOf(sealed);
  if (latestSealed === undefined) return undefined;
  if (latest[0] !== undefined) {
    // A replica that returns after a forced close may have blocks that the closed ones lack.
    const rank = rankOf(row, latest[0].report);
    if (rank >= 0) return undefined;
    const chosen = force(row, latestSealed);
    return chosen.forced !== undefined || isBetterChoice(row, latestSealed.report, rank)
      ? chosen
      : undefined;
  }
  const witnesses = sealed.filter(({ report }) => report.logEnd !== undefined);
  const proven = latestOf(witnesses);
  const meetsEveryMajority = witnesses.length > row.memberCount - majorityOf(row.memberCount);
  if (proven !== undefined && meetsEveryMajority) {
    return row.forced === undefined ? { node: proven.node } : force(row, proven, true);
  }
  return isFinal(replicaSet) ? force(row, latestSealed, true) : undefined;
}

/** It was chosen after the replicas of this rank, and has not been finalized yet. */
function isBetterChoice(row: ContainerRow, report: ReplicaReport, rank: number): boolean {
  const own = rankOf(row, report);
  return own < 0 && own > rank;
}

/** Records a replica as the choice so far, if it is later than the last one, or is all there is. */
function force(row: ContainerRow, { node, report }: Replica, isOnlyChoice = false): Finalization {
  const { commitSequenceId, logEnd } = report;
  const earlier = row.forced?.commitSequenceIds ?? [];
  if (earlier.includes(commitSequenceId)) return { node };
  const last = { ...row.forced, commitSequenceId: earlier.at(-1) ?? -1 };
  if (comparePositions(report, last) > 0) {
    const commitSequenceIds = [...earlier, commitSequenceId];
    return { node, forced: { commitSequenceIds, ...(logEnd === undefined ? {} : { logEnd }) } };
  }
  if (!isOnlyChoice) return { node };
  return { node, forced: { ...row.forced, commitSequenceIds: [commitSequenceId, ...earlier] } };
}

/**
 * Whether a container has no block left, and can be deleted with its log of deletions. It is closed
 * once it has an intact replica. Every node must be running: one that is away may hold a block that
 * was logged there and never committed, and needs the deletion that names it.
 */
export function isEmpty({
  view,
  row,
  all,
  intact,
  writing,
  replicating,
}: ContainerReplicas): boolean {
  // Its shards are retired first.
  if (view.shards.has(row.id)) return false;
  if (row.needsAudit || writing.length + replicating.length > 0) return false;
  if (!intact.some(({ report }) => rankOf(row, report) >= 0)) return false;
  if (all.some(({ report }) => report.blockCount > 0 || report.state === 'open')) return false;
  return view.census.isEveryNodeLive;
}

/**
 * Whether the deletion of a container covers a replica of it that turns up later. Each block up to
 * the tombstone's sequence id was deleted by name. Later ones are from a history that the SCM does
 * not know, so they are kept.
 */
export function isDeletable(tombstone: Tombstone | undefined, report: AbsentReplica): boolean {
  if (tombstone === undefined) return false;
  const { commitSequenceId = Number.POSITIVE_INFINITY } = tombstone;
  return report.blockCount === 0 || report.commitSequenceId <= commitSequenceId;
}

/** The last deletion that is pending no more: every replica that counts has applied it. */
export function lastDroppableDeletion(replicaSet: ContainerReplicas): number {
  const { view, row, all, intact, writing, replicating, unreported } = replicaSet;
  if (row.lastDeletion === row.droppedDeletion || replicating.length > 0)
    return row.droppedDeletion;
  const appliedBy = (nodeId: string): number =>
    view.nodes.get(nodeId)?.replicas.get(row.id)?.deletionSequence ?? 0;
  let holders: string[];
  if (row.state === 'closed') {
    // The replicas of dead nodes are written off only while enough others remain.
    if (unreported.length > 0 || intact.length < majorityOf(view.replicas))
      return row.droppedDeletion;
    const current = all.filter(
      ({ node, report }) => node.liveness !== 'dead' && canCatchUp(row, report),
    );
    holders = [...current.map(({ node }) => node), ...writing].map((node) => node.row.id);
  } else {
    // Any member may turn out to have the latest replica.
    holders = view.pipelines.get(row.pipelineId)?.row.members.map(({ id }) => id) ?? [];
  }
  if (holders.length === 0) return row.droppedDeletion;
  const shards = replicaSet.shards.filter(({ node }) => node.liveness !== 'dead');
  const applied = [
    ...holders.map(appliedBy),
    ...shards.map(({ report }) => report.deletionSequence),
  ];
  return Math.max(row.droppedDeletion, Math.min(row.lastDeletion, ...applied));
}

/** The nodes that lack deletions, each with the last one that it has. */
export function deletionBacklog(replicaSet: ContainerReplicas): Map<NodeState, number> {
  const { view, row, live, latest, writing } = replicaSet;
  const backlog = new Map<NodeState, number>();
  // If every current replica is permanently lost, the latest one skips the dropped deletions.
  const maySkip = (replica: Replica): boolean =>
    latest.includes(replica) && view.census.isEveryNodeLive;
  for (const replica of live) {
    const { node, report } = replica;
    if (report.deletionSequence >= row.lastDeletion || node.replications.has(row.id)) continue;
    if (canCatchUp(row, report) || maySkip(replica)) backlog.set(node, report.deletionSequence);
  }
  if (row.state === 'open' && row.droppedDeletion === 0 && row.lastDeletion > 0) {
    for (const node of writing) if (!node.replicas.has(row.id)) backlog.set(node, 0);
  }
  return backlog;
}
