/** Decides for which absent replicas and shards a node stops waiting (spec: O-4a). Pure. */
import type { AbsentReplica, DatanodeCommand } from '../../rpc/api/heartbeat-api.js';
import type { Cluster } from '../cluster.js';
import { isInPlace } from './copy-plan.js';
import { disagree, holdersOf, ownerIdOf } from './holders.js';
import { isDeletable } from './tombstones.js';

/**
 * No copy will ever take the place of a holder that nothing needs. Writing it off can end a
 * pipeline's log, which a frozen store keeps.
 */
export function writeOffsOf(
  cluster: Cluster,
  absent: readonly AbsentReplica[] = [],
): DatanodeCommand[] {
  if (cluster.row.isFrozen) return [];
  return absent
    .filter((one) => wasDeleted(cluster, one) || isReplaced(cluster, one))
    .map(({ containerId, origin }) => ({
      kind: 'writeOffContainer',
      containerId,
      ...(origin !== undefined && { origin }),
    }));
}

/** It would be deleted on its return. */
function wasDeleted({ tombstones }: Cluster, replica: AbsentReplica): boolean {
  const { origin } = replica;
  const tombstone = tombstones.get(ownerIdOf(replica));
  const isForeign = origin !== undefined && (tombstone?.origin ?? origin) !== origin;
  return !isForeign && isDeletable(tombstone, replica);
}

/** Its container is whole without it: on other nodes, or in another encoding. */
function isReplaced(cluster: Cluster, replica: AbsentReplica): boolean {
  const container = cluster.containers.get(ownerIdOf(replica));
  if (container?.row.state !== 'closed' || container.row.pipelineId !== replica.origin)
    return false;
  const holders = holdersOf(cluster, container);
  const isCovered = holders.intact.some(
    ({ report }) => report.commitSequenceId >= replica.commitSequenceId,
  );
  return isCovered && isInPlace(holders) && !disagree(holders);
}
