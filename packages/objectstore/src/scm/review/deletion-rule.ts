/** A second check of O-11, at the one step by which containers of all encodings are deleted. */
import { assertRule } from '../../model/rules.js';
import { type ContainerRow, keptAfterOf } from '../state/rows.js';
import type { ClusterView } from '../state/state.js';
import { idsOf, rankOf, reportedOf } from './holders.js';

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
  const isProven = reports.some(
    (report) => report.state === 'closed' && !report.isCorrupt && rankOf(row, report) >= 0,
  );
  return isProven ? undefined : 'no intact holder is known to have had every block';
}

export function assertDeletable(view: ClusterView, row: ContainerRow): void {
  const objection = objectionTo(view, row);
  const violation = `container ${row.id} would be deleted although ${objection}`;
  assertRule(objection === undefined, 'O-11', violation);
}
