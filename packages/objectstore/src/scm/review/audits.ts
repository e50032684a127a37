/**
 * The SCM knows containers, and only the OM knows which blocks they must hold. Whenever a container
 * may have lost blocks unnoticed, it is therefore audited: its replicas' indexes are compared with
 * the OM. That is after a restart of a node that has it unclosed, since the node may be an old copy
 * of itself; after a close without its pipeline; and while no replica is left, since a missing
 * container that no key uses is no loss.
 */
import { loopSize } from '../../common/loop-size.js';
import type { ScmApi } from '../../rpc/api/scm-api.js';
import type { ArgsOf, ResultOf } from '../../rpc/control/service.js';
import type { Cluster } from '../cluster.js';
import { type ContainerState, isHealthy, leaderOf } from '../state/state.js';
import { suffices } from './encodings.js';
import { type Holders, holdersOf } from './holders.js';

const MAX_AUDITS_PER_CALL = loopSize(16, 2);
/** A container with lost blocks is audited again after this long, as their keys may be gone. */
const REPEAT_MS = 10_000;

/** Whether its replicas have applied all that they will, so that a lacking block is lost. */
function isSettled({ view, row, all, latest }: Holders): boolean {
  if (view.census.unreported.some(isHealthy)) return false;
  // Every shard has applied a write before it is acknowledged.
  if (row.layout !== undefined) return all.some(({ report }) => report.shard !== undefined);
  if (row.state === 'closed') return suffices(latest, undefined);
  const pipeline = view.pipelines.get(row.pipelineId);
  return pipeline !== undefined && leaderOf(view, pipeline) !== undefined;
}

export function takeAudits(cluster: Cluster): ResultOf<ScmApi, 'takeAudits'> {
  const audits: ResultOf<ScmApi, 'takeAudits'>['audits'][number][] = [];
  for (const container of cluster.sets.suspects) {
    const { audit, health, row } = container;
    if (audit !== undefined && cluster.nowMs - audit.atMs < REPEAT_MS) continue;
    const isMissing = health === 'missing';
    if (!isMissing && !isSettled(holdersOf(cluster, container))) continue;
    audits.push({ containerId: row.id, auditId: container.auditId, isMissing });
    if (audits.length >= MAX_AUDITS_PER_CALL) break;
  }
  return { audits };
}

/** A result is dropped if there was a new reason for an audit meanwhile. */
export function finishAudit(cluster: Cluster, result: ArgsOf<ScmApi, 'finishAudit'>): void {
  const { containerId, auditId, lostBlocks } = result;
  const container = cluster.containers.get(containerId);
  if (container?.auditId !== auditId) return;
  container.audit = { lostBlocks, atMs: cluster.nowMs };
  if (lostBlocks === 0 && container.row.needsAudit === true) {
    cluster.updateContainer(container, { needsAudit: undefined });
  }
  // The others are audited first.
  if (cluster.sets.suspects.delete(container)) cluster.sets.suspects.add(container);
}

/** It has no replica on a running node, and a key may need it. */
export function isMissed({ health, audit }: ContainerState): boolean {
  return health === 'missing' && audit?.lostBlocks !== 0;
}

/**
 * The missing containers that a key may need, and the deletions that wait for a replica. A missing
 * container that no key needs is only remembered, with its deletions, in case a replica returns.
 */
export function outstanding(cluster: Cluster): { missing: number; pendingDeletions: number } {
  const unneeded = [...cluster.sets.suspects].filter(
    (one) => one.health === 'missing' && !isMissed(one),
  );
  const moot = unneeded.reduce((sum, { row }) => sum + row.pendingBlocks, 0);
  return {
    missing: cluster.sets.totals.missing - unneeded.length,
    pendingDeletions: cluster.sets.totals.pending - (cluster.census.isEveryNodeLive ? moot : 0),
  };
}
