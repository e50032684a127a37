/** Containers that datanodes hold and the SCM has no record of, as after a restore. */
import { StoreError } from '../../model/errors.js';
import type { ScmRecovery } from '../../rpc/api/recovery-api.js';
import type { ResultOf } from '../../rpc/control/service.js';
import type { Cluster } from '../cluster.js';
import { MAX_REPLICAS, refOf } from '../state/state.js';
import { ownerIdOf, reportedOf } from './holders.js';
import { isDeletable } from './tombstones.js';

export function listUnknown(
  cluster: Cluster,
  nodeId: string,
): ResultOf<ScmRecovery, 'listUnknown'> {
  const node = cluster.nodes.get(nodeId);
  if (node === undefined) throw new StoreError('NoSuchNode', `no datanode has the id ${nodeId}`);
  const reports = [...node.unknown].flatMap((id) => node.replicas.get(id) ?? []);
  const unknown = reports.filter(
    (report) =>
      !cluster.containers.has(ownerIdOf(report)) &&
      !isDeletable(cluster.tombstones.get(ownerIdOf(report)), report),
  );
  return { node: refOf(node), containerIds: [...new Set(unknown.map(ownerIdOf))] };
}

/**
 * The size of the pipeline is not known, so the largest is assumed: a finalization then needs the
 * most complete replicas. The deletions that the replicas have applied are not known either, and
 * new ones are numbered after them.
 */
export function adopt(cluster: Cluster, id: number): boolean {
  const reports = reportedOf(cluster, id).map(({ report }) => report);
  const origins = new Set(reports.flatMap(({ origin }) => origin ?? []));
  const applied = Math.max(0, ...reports.map(({ deletionSequence }) => deletionSequence));
  const [pipelineId] = origins;
  if (cluster.containers.has(id) || pipelineId === undefined || origins.size > 1) return false;
  cluster.adoptContainer({
    id,
    pipelineId,
    state: 'closing',
    memberCount: MAX_REPLICAS,
    needsAudit: true,
    keptAfter: 0,
    droppedDeletion: applied,
    lastDeletion: applied,
    pendingBlocks: 0,
  });
  return true;
}
