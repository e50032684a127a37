import type { Heartbeat, HeartbeatReply, ReplicaReport } from '#src/rpc/api/heartbeat-api.js';
import { unpackReplicas } from '#src/rpc/api/packed-replicas.js';

/** All replicas of a heartbeat. A full report has most of them packed. */
export function reportsOf({ packed, replicas }: Heartbeat): readonly ReplicaReport[] {
  return packed === undefined ? replicas : [...unpackReplicas(packed), ...replicas];
}

/** The first heartbeat after a change may have been collected before it. The second has it. */
export const REPORTED_BY_HEARTBEAT = 2;

/** Whether an answered heartbeat has told the SCM of all that had changed when it was collected. */
export function isRoutine({ page }: Heartbeat, { needsFullReport }: HeartbeatReply): boolean {
  return page === undefined && !needsFullReport;
}
