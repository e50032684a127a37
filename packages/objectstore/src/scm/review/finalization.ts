/**
 * Chooses the replica that is declared closed when a pipeline stopped before it closed a container
 * (spec: O-5, O-6). The others are then repaired from it, so a wrong choice would lose acknowledged
 * blocks. Shards need none of this, since each has applied a write before it is acknowledged. Pure.
 */
import type { ReplicaReport } from '../../rpc/api/heartbeat-api.js';
import type { ContainerRow, ForcedClose } from '../state/rows.js';
import { type Holder, isLive, majorityOf, membersOf, type NodeState } from '../state/state.js';
import { type Holders, rankOf } from './holders.js';

/** No better replica can appear, unless a removed node returns. A dead node may still return. */
export function isFinal({ view, row, all }: Holders): boolean {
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
    !view.pipelines.isReported(row.pipelineId) &&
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

function latestOf(replicas: readonly Holder[]): Holder | undefined {
  const corruption = ({ report }: Holder): number => Number(report.isCorrupt === true);
  return replicas.toSorted(
    (a, b) => comparePositions(b.report, a.report) || corruption(a) - corruption(b),
  )[0];
}

export interface Finalization {
  readonly node: NodeState;
  /** The row must record this before the node is told. */
  readonly forced?: ForcedClose;
}

/** The sealed replica to declare closed. */
export function chooseFinalization(replicas: Holders): Finalization | undefined {
  const { row, live, latest } = replicas;
  const sealed = live.filter(
    ({ node, report }) => report.state === 'sealed' && !node.replications.has(row.id),
  );
  const latestSealed = latestOf(sealed);
  if (latestSealed === undefined) return undefined;
  if (latest[0] !== undefined) {
    // A replica that returns after a forced close may have more blocks (spec: O-6a).
    const rank = rankOf(row, latest[0].report);
    if (rank >= 0) return undefined;
    const chosen = force(row, latestSealed);
    return chosen.forced !== undefined || isBetterChoice(row, latestSealed.report, rank)
      ? chosen
      : undefined;
  }
  // These have applied their whole log.
  const complete = sealed.filter(({ report }) => report.logEnd !== undefined);
  const proven = latestOf(complete);
  const meetsEveryMajority = complete.length > row.memberCount - majorityOf(row.memberCount);
  if (proven !== undefined && meetsEveryMajority) {
    return row.forced === undefined ? { node: proven.node } : force(row, proven, true);
  }
  return isFinal(replicas) ? force(row, latestSealed, true) : undefined;
}

/** It was chosen after the replicas of this rank, and has not been finalized yet. */
function isBetterChoice(row: ContainerRow, report: ReplicaReport, rank: number): boolean {
  const own = rankOf(row, report);
  return own < 0 && own > rank;
}

/** Records a replica as the choice so far, if it is later than the last one, or is all there is. */
function force(row: ContainerRow, { node, report }: Holder, isOnlyChoice = false): Finalization {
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
