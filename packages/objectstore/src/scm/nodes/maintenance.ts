/**
 * Maintenance mode (spec: O-44). The row has the end by the wall clock, for the next leader. Each
 * leader counts down by its monotonic clock, and never for longer than was asked for.
 */
import type { Cluster } from '../cluster.js';
import type { NodeState } from '../state/state.js';

export const MAX_MAINTENANCE_MS = 7 * 24 * 3_600_000;

export function beginMaintenance(cluster: Cluster, node: NodeState, durationMs: number): number {
  const untilMs = Math.round(cluster.options.wallTimeMs()) + durationMs;
  node.maintenanceEndsAtMs = cluster.nowMs + durationMs;
  cluster.updateNode(node, { maintenance: { untilMs, durationMs } });
  cluster.log('info', `the datanode ${node.row.address} is in maintenance`);
  return untilMs;
}

export function endMaintenance(cluster: Cluster, node: NodeState): void {
  if (node.row.maintenance === undefined) return;
  node.maintenanceEndsAtMs = undefined;
  cluster.updateNode(node, { maintenance: undefined });
  cluster.log('info', `the maintenance of the datanode ${node.row.address} has ended`);
}

export function expireMaintenance(cluster: Cluster): void {
  for (const node of cluster.census.paused) {
    const { untilMs = 0, durationMs = 0 } = node.row.maintenance ?? {};
    const leftMs = Math.min(durationMs, untilMs - cluster.options.wallTimeMs());
    node.maintenanceEndsAtMs ??= cluster.nowMs + leftMs;
    if (cluster.nowMs >= node.maintenanceEndsAtMs) endMaintenance(cluster, node);
  }
}
