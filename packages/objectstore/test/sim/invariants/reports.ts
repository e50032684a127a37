import { unpackReplicas } from '#src/rpc/api/packed-replicas.js';
import type { Heartbeat, ReplicaReport } from '#src/rpc/api/scm-api.js';

/** All replicas of a heartbeat. A full report has most of them packed. */
export function reportsOf({ packed, replicas }: Heartbeat): readonly ReplicaReport[] {
  return packed === undefined ? replicas : [...unpackReplicas(packed), ...replicas];
}
