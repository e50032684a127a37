/** Asserts the rules of a container's row at the steps that change or delete it. */
import { assertRule } from '../../model/rules.js';
import { idsOf, rankOf, reportedOf } from '../review/holders.js';
import { type ContainerRow, keptAfterOf } from './rows.js';
import type { ClusterView } from './state.js';

const STATE_ORDER = { open: 0, closing: 1, closed: 2 } as const;

export function assertSuccessor(before: ContainerRow, row: ContainerRow): void {
  const { id, state, pipelineId, droppedDeletion, lastDeletion } = row;
  const isForward = STATE_ORDER[state] >= STATE_ORDER[before.state];
  assertRule(isForward, 'O-1', `container ${id} would be ${state} again`);
  assertRule(pipelineId === before.pipelineId, 'O-1a', `container ${id} changes its origin`);
  const forgotten = keptAfterOf(row) - keptAfterOf(before);
  const isKept = forgotten === 0 || (forgotten > 0 && state === 'closed');
  const isOrdered = keptAfterOf(row) <= droppedDeletion && droppedDeletion <= lastDeletion;
  const isLogWhole = isKept && isOrdered && lastDeletion >= before.lastDeletion;
  assertRule(isLogWhole, 'O-9', `container ${id} would lose some of its deletions`);
}

/** It reads the reports themselves, so that a mistake in the review's view does not pass twice. */
function objectionTo(view: ClusterView, row: ContainerRow): string | undefined {
  const reports = reportedOf(view, row.id).map(({ report }) => report);
  const ids = idsOf(view, row.id);
  if (row.state !== 'closed') return `it is ${row.state}`;
  if (reports.some(({ state }) => state === 'open')) return 'a part of it is open';
  if (reports.some(({ blockCount }) => blockCount > 0)) return 'it has blocks';
  if (!view.census.isEveryNodeLive) return 'a node is away';
  if (row.needsAudit) return 'it awaits an audit';
  if (ids.some((id) => view.copies.targetsOf(id).length > 0)) return 'it is being copied';
  if (keptAfterOf(row) < row.lastDeletion) return 'its log still has deletions';
  const intact = reports.filter(({ state, isCorrupt }) => state === 'closed' && !isCorrupt);
  const isProven = intact.some((report) => report.shard !== undefined || rankOf(row, report) >= 0);
  return isProven ? undefined : 'no intact holder is known to have had every block';
}

export function assertDeletable(view: ClusterView, row: ContainerRow): void {
  const objection = objectionTo(view, row);
  const violation = `container ${row.id} would be deleted although ${objection}`;
  assertRule(objection === undefined, 'O-11', violation);
}
