/** Decides who is sent deletions, when they are done, and when a container itself goes. Pure. */
import { type Holder, majorityOf } from '../state/state.js';
import { countParts, suffices } from './encodings.js';
import { canCatchUp, type Holders, rankOf, type Target } from './holders.js';

/** A replica or a shard that lacks the deletions after `applied`. */
export interface Backlog extends Target {
  readonly applied: number;
}

/**
 * Why a container cannot be deleted with its log of deletions, or undefined if it can (spec: O-11).
 * Empty reports prove little by themselves: a corrupt holder may have lost rows, and a replica that
 * was closed by force may lack the last writes (spec: O-11b). A node that is away may hold a block
 * that was never committed, and needs the deletion that names it (spec: O-11a).
 */
export function obstacleToDeletion(
  holders: Holders,
): 'has-blocks' | 'open' | 'changing' | 'unproven' | 'node-away' | undefined {
  const { view, row, all, intact, writing, copying } = holders;
  if (all.some((one) => one.report.blockCount > 0 && !hasReturnedTooLate(holders, one)))
    return 'has-blocks';
  if (row.state !== 'closed' || all.some(({ report }) => report.state === 'open')) return 'open';
  if (writing.length + copying.length > 0) return 'changing';
  const isProof = ({ report }: Holder): boolean => !!report.shard || rankOf(row, report) >= 0;
  if (row.needsAudit || !intact.some(isProof)) return 'unproven';
  if (!view.census.isEveryNodeLive) return 'node-away';
  // The log is removed in steps. A shard that it has left behind would be no proof for the next.
  const isBehind = ({ report }: Holder): boolean =>
    report.shard !== undefined && report.deletionSequence < row.lastDeletion;
  if (intact.some(isBehind)) return 'changing';
  return undefined;
}

/**
 * The log of an empty container is removed in steps, and a shard that returns between them can
 * never catch up. The tombstone covers it, as it would have a moment later (spec: O-11c).
 */
function hasReturnedTooLate({ row, intact }: Holders, { report }: Holder): boolean {
  if (report.shard === undefined || canCatchUp(row, report)) return false;
  const later = intact.filter((one) => one.report.commitSequenceId >= report.commitSequenceId);
  return suffices(later, row.layout);
}

/** The last deletion that is pending no more, since every holder that counts has applied it. */
export function lastAppliedDeletion({ view, row, all, intact, writing, copying }: Holders): number {
  const { droppedDeletion, lastDeletion, layout } = row;
  // A copy may go back to an earlier deletion, and a node that has yet to report may be behind.
  const isUnsure = copying.length + view.census.unreported.length > 0;
  if (lastDeletion === droppedDeletion || isUnsure) return droppedDeletion;
  let writerIds = writing.map((node) => node.row.id);
  if (row.state === 'closed') {
    // The holders on dead nodes are left out only while enough others remain.
    const enough = layout?.k ?? majorityOf(view.replicas);
    if (countParts(intact, layout) < enough) return droppedDeletion;
  } else if (layout === undefined) {
    // Any member may turn out to have the latest replica.
    writerIds = view.pipelines.get(row.pipelineId)?.row.members.map(({ id }) => id) ?? [];
    if (writerIds.length === 0) return droppedDeletion;
  }
  const counted = all.filter((one) => one.node.liveness !== 'dead' && canCatchUp(row, one.report));
  const applied = [
    ...counted.map(({ report }) => report.deletionSequence),
    ...writerIds.map((id) => view.nodes.get(id)?.replicas.get(row.id)?.deletionSequence ?? 0),
  ];
  return applied.length === 0 ? droppedDeletion : Math.min(lastDeletion, ...applied);
}

export function deletionBacklog({ view, row, live, latest, writing }: Holders): Backlog[] {
  const backlog: Backlog[] = [];
  for (const holder of live) {
    const { node, report } = holder;
    const { containerId: id, deletionSequence: applied } = report;
    if (applied >= row.lastDeletion || node.replications.has(id)) continue;
    // If every current holder is permanently lost, the latest skips what the log no longer has.
    const maySkip = latest.includes(holder) && view.census.isEveryNodeLive;
    if (canCatchUp(row, report) || maySkip) backlog.push({ node, id, applied });
  }
  // A member that has yet to see a write must learn the deletions too, or it would store the block.
  if (row.state === 'open' && row.droppedDeletion === 0 && row.lastDeletion > 0) {
    const unwritten = writing.filter((node) => !node.replicas.has(row.id));
    for (const node of unwritten) backlog.push({ node, id: row.id, applied: 0 });
  }
  return backlog;
}
