/** Decides what becomes of the replicas and shards of a container that was deleted. Pure. */
import type { AbsentReplica } from '../../rpc/api/heartbeat-api.js';
import type { Cluster } from '../cluster.js';
import type { Tombstone } from '../state/rows.js';
import type { Order } from '../state/state.js';
import { reportedOf } from './holders.js';

/**
 * Whether the deletion of a container covers a holder that turns up later (spec: O-11c). Each block
 * up to the tombstone's sequence id was deleted by name. Later ones are from a history that the SCM
 * does not know, so they stay.
 */
export function isDeletable(tombstone: Tombstone | undefined, report: AbsentReplica): boolean {
  if (tombstone === undefined) return false;
  const { commitSequenceId = Number.POSITIVE_INFINITY } = tombstone;
  return report.blockCount === 0 || report.commitSequenceId <= commitSequenceId;
}

/** For a container without a row. Only a tombstone lets its holders go, not its being unknown. */
export function tombstoneOrders(cluster: Cluster, id: number): Order[] {
  const tombstone = cluster.tombstones.get(id);
  const origin = tombstone?.origin === undefined ? {} : { origin: tombstone.origin };
  return reportedOf(cluster, id)
    .filter(({ report }) => isDeletable(tombstone, report))
    .map(({ node, report: { containerId } }) => ({
      node,
      command: { kind: 'deleteContainer', containerId, ...origin },
    }));
}
