/** Describes the cluster to its operator. Pure. */
import type { ContainerStatus, NodeStatus, StorageStatus } from '../rpc/scm-api.js';
import type { Cluster } from './cluster.js';
import { findingsOf, pendingAudits } from './findings.js';
import { openContainersOf } from './pipelines.js';
import { conditionOf } from './repair.js';
import { classifyReplicas, replicasOf } from './replicas.js';
import { describePipeline } from './routing.js';
import { type ClusterView, isHealthy, type NodeState, refOf } from './state.js';

export function healthOfNode(node: NodeState): NodeStatus['health'] {
  if (node.liveness === 'dead') return 'dead';
  return node.hasReported && isHealthy(node) ? 'healthy' : 'stale';
}

function sizeOf(view: ClusterView, containerId: number): number {
  return Math.max(0, ...replicasOf(view, containerId).map(({ report }) => report.usedBytes));
}

export function statusOf(cluster: Cluster): StorageStatus {
  const nodes = [...cluster.nodes.values()].sort((a, b) =>
    a.row.address.localeCompare(b.row.address, 'en', { numeric: true }),
  );
  const pipelines = [...cluster.pipelines.values()].map((pipeline) => ({
    ...describePipeline(cluster, pipeline),
    state: pipeline.row.state,
    openContainers: openContainersOf(cluster, pipeline).length,
  }));
  const { underReplicated, overReplicated, missing, pending } = cluster.totals;
  const open = pipelines.reduce((sum, { openContainers }) => sum + openContainers, 0);
  const findings = findingsOf(cluster, nodes);
  return {
    replicas: cluster.replicas,
    nodes: nodes.map((node) => describeNode(cluster, node)),
    pipelines,
    containers: { total: cluster.containers.size, open, underReplicated, overReplicated, missing },
    repairs: nodes.filter(isHealthy).flatMap((node) =>
      [...node.replications].map(([containerId, copiedBytes]) => ({
        containerId,
        nodeId: node.row.id,
        copiedBytes,
        totalBytes: sizeOf(cluster, containerId),
      })),
    ),
    pendingDeletions: pending,
    ...(cluster.row.isFrozen && { isFrozen: true }),
    pendingAudits: pendingAudits(cluster),
    findings: findings.sort((a, b) => a.severity.localeCompare(b.severity, 'en')),
  };
}

function describeNode(view: ClusterView, node: NodeState): NodeStatus {
  const agoMs = Math.round(view.nowMs - node.heardAtMs);
  return {
    ...refOf(node),
    health: healthOfNode(node),
    service: node.row.service,
    ...(node.startId === undefined ? {} : { lastHeartbeatAgoMs: agoMs }),
    disks: node.disks,
    containerCount: node.replicas.size,
    bytesWritten: node.bytesWritten,
    bytesRead: node.bytesRead,
  };
}

export function listContainers(
  cluster: Cluster,
  args: { after?: number; limit: number; onlyUnhealthy?: boolean },
): { items: ContainerStatus[]; isTruncated: boolean } {
  const items: ContainerStatus[] = [];
  for (const [containerId, container] of cluster.containers) {
    if (containerId <= (args.after ?? 0)) continue;
    if (args.onlyUnhealthy === true && container.health === 'healthy') continue;
    if (items.length === args.limit) return { items, isTruncated: true };
    const { state, pipelineId, pendingBlocks } = container.row;
    const replicaSet = classifyReplicas(cluster, container);
    items.push({
      containerId,
      state,
      ...(state === 'closed' ? {} : { pipelineId }),
      usedBytes: sizeOf(cluster, containerId),
      health: conditionOf(replicaSet).health,
      pendingDeletions: pendingBlocks,
      replicas: replicaSet.all.map(({ node, report }) => ({
        ...report,
        node: refOf(node),
        isAlive: healthOfNode(node) === 'healthy',
      })),
    });
  }
  return { items, isTruncated: false };
}
