/** Decides which absent replicas a node need not wait for any longer. Pure. */
import type { AbsentReplica, DatanodeCommand } from '../../rpc/api/scm-api.js';
import type { Cluster } from '../cluster.js';
import { isDeletable } from './lifecycle.js';
import { ownerIdOf } from './replicas.js';

/**
 * No copy will ever take the place of a replica whose container was deleted. It is written off if
 * it would be deleted on its return (spec: O-4). That can end a pipeline's log, which a frozen
 * store keeps.
 */
export function writeOffsOf(
  { tombstones, row }: Pick<Cluster, 'tombstones' | 'row'>,
  absent: readonly AbsentReplica[] = [],
): DatanodeCommand[] {
  if (row.isFrozen) return [];
  return absent.flatMap((replica) => {
    const { containerId, origin } = replica;
    const tombstone = tombstones.get(ownerIdOf(replica));
    const isForeign = origin !== undefined && (tombstone?.origin ?? origin) !== origin;
    if (isForeign || !isDeletable(tombstone, replica)) return [];
    return [{ kind: 'writeOffContainer', containerId, ...(origin !== undefined && { origin }) }];
  });
}
