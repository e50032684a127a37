/** Describes the cluster to its operator. Pure. */
import type { ContainerStatus, NodeStatus, StorageStatus } from '../rpc/scm-api.js';
import type { Cluster } from './cluster.js';
import { openContainersOf } from './pipelines.js';
import { eligibleNodes, isClusterFull } from './placement.js';
import { healthOf } from './repair.js';
import { replicasOf, survey } from './replicas.js';
import { describePipeline } from './routing.js';
import {
  type ClusterView,
  isFull,
  isHealthy,
  isInService,
  majorityOf,
  type NodeState,
  refOf,
} from './state.js';

type Finding = StorageStatus['findings'][number];

const error = (what: string, next: string): Finding => ({ severity: 'error', what, next });
const warning = (what: string, next: string): Finding => ({ severity: 'warning', what, next });
const counted = (count: number, noun: string): string =>
  `${count} ${noun}${count === 1 ? '' : 's'}`;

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
  const findings = [
    ...clusterFindings(cluster),
    ...nodes.flatMap((node) => nodeFindings(cluster, node)),
  ];
  return {
    replicas: cluster.replicas,
    nodes: nodes.map((node) => describeNode(cluster, node)),
    pipelines,
    containers: { total: cluster.containers.size, open, underReplicated, overReplicated, missing },
    repairs: nodes.filter(isHealthy).flatMap((node) =>
      [...node.syncs].map(([containerId, copiedBytes]) => ({
        containerId,
        nodeId: node.row.id,
        copiedBytes,
        totalBytes: sizeOf(cluster, containerId),
      })),
    ),
    pendingDeletions: pending,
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

function clusterFindings(cluster: Cluster): Finding[] {
  const { replicas, totals, nowMs, settings } = cluster;
  const findings: Finding[] = [];
  const available = eligibleNodes(cluster).length;
  const registered = [...cluster.nodes.values()].filter(isInService).length;
  if (isClusterFull(cluster)) {
    const next = 'Delete objects, free disk space, or add a node';
    findings.push(error('The cluster is full, and refuses uploads', next));
  } else if (available < majorityOf(replicas) && nowMs > settings.silentAfterMs) {
    const needed = counted(majorityOf(replicas), 'datanode');
    const what = `Uploads need ${needed} with free space, and the cluster has ${available}`;
    findings.push(error(what, 'Start the nodes that are down, or add a node'));
  } else if (registered < replicas) {
    const what = `The cluster has fewer datanodes (${registered}) than replicas (${replicas})`;
    findings.push(warning(what, 'Add a node, or lower the replica count'));
  }
  if (totals.missing > 0) {
    const what = `No running node has a replica of ${counted(totals.missing, 'container')}`;
    const next =
      'Start the nodes that are down. `kontiki-objectstore fsck` lists the affected blocks';
    findings.push(error(what, next));
  }
  if (totals.underReplicated > 0) {
    const what = `Replicas are lacking for ${counted(totals.underReplicated, 'container')}`;
    const next =
      available < replicas
        ? 'Start the nodes that are down, free disk space, or add a node'
        : 'Wait while they are copied';
    findings.push(warning(what, next));
  }
  return findings;
}

function nodeFindings(cluster: Cluster, node: NodeState): Finding[] {
  const { address, service } = node.row;
  if (service === 'decommissioned') {
    return [warning(`${address} is decommissioned`, 'Remove it from the cluster, and stop it')];
  }
  if (node.liveness !== 'responsive') {
    const next = 'Start it. If it is lost for good, remove it from the cluster';
    return [warning(`${address} sends no heartbeats`, next)];
  }
  if (!node.hasReported) return [warning(`${address} has not reported yet`, 'Wait a few seconds')];
  const findings = node.disks.flatMap(({ path, failure }) =>
    failure === undefined
      ? []
      : error(`The disk ${path} of ${address} failed: ${failure}`, 'Replace it, and restart'),
  );
  if (isFull(cluster, node)) {
    findings.push(warning(`${address} is full`, 'Delete objects, free disk space, or add a node'));
  }
  if (service === 'decommissioning') {
    const left = counted(
      new Set([...node.replicas.keys(), ...node.syncs.keys()]).size,
      'container',
    );
    findings.push(warning(`${address} is being decommissioned: ${left} left`, 'Keep it running'));
  }
  for (const [id, { count, message }] of node.syncFailures) {
    if (count < 2 || cluster.containers.get(id)?.health !== 'underReplicated') continue;
    const what = `${address} cannot copy container ${id}: ${message}`;
    findings.push(warning(what, 'Check its disks and its network. The copy is retried'));
    break;
  }
  const unknown = [...node.replicas.keys()].filter(
    (id) => !cluster.containers.has(id) && !cluster.tombstones.has(id),
  );
  if (unknown.length > 0) {
    const what = `${address} has ${counted(unknown.length, 'container')} unknown to the SCM`;
    findings.push(warning(what, 'They are kept. Check whether the SCM lost its data'));
  }
  return findings;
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
    const facts = survey(cluster, container);
    items.push({
      containerId,
      state,
      ...(state === 'closed' ? {} : { pipelineId }),
      usedBytes: sizeOf(cluster, containerId),
      health: healthOf(facts),
      pendingDeletions: pendingBlocks,
      replicas: facts.all.map(({ node, report }) => ({
        ...report,
        node: refOf(node),
        isAlive: healthOfNode(node) === 'healthy',
      })),
    });
  }
  return { items, isTruncated: false };
}
