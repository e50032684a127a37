/** Describes the cluster to its operator. Pure. */
import type { ContainerStatus, NodeStatus, StorageStatus } from '../../rpc/api/scm-api.js';
import type { Cluster } from '../cluster.js';
import { describePipeline } from '../pipelines/routing.js';
import { shardBytesOf } from '../placement/shard-placement.js';
import { isMissed, outstanding } from '../review/audits.js';
import { inEncoding, wholeBytesOf } from '../review/encodings.js';
import { conditionOf } from '../review/health.js';
import { holdersOf, reportedOf } from '../review/holders.js';
import {
  type ClusterView,
  type Holder,
  isFull,
  isHealthy,
  isServing,
  type NodeState,
  refOf,
} from '../state/state.js';
import { codedGroups, describeCoding, redundancyStatusOf } from './coding-status.js';
import { findingsOf, pendingAudits } from './findings.js';

export function healthOfNode(node: NodeState): NodeStatus['health'] {
  if (node.liveness === 'dead') return 'dead';
  return node.hasReported && isHealthy(node) ? 'healthy' : 'stale';
}

/** Of a replica or a shard, once it is whole. */
function sizeOf(view: ClusterView, id: number): number {
  const row = view.containers.get(view.shards.ownerOf(id) ?? id)?.row;
  if (row === undefined) return 0;
  const set = [row.plan, row.layout].find((one) => typeof one === 'object' && id >= one.firstId);
  const all = reportedOf(view, row.id);
  return typeof set === 'object' && id !== row.id ? shardBytesOf(all, set) : wholeBytesOf(all);
}

/** Puts `host9` before `host10`. */
const byAddress = (a: string, b: string): number => a.length - b.length || (a < b ? -1 : 1);

export function statusOf(cluster: Cluster): StorageStatus {
  const nodes = [...cluster.nodes.values()].sort((a, b) => byAddress(a.row.address, b.row.address));
  const isOpen = (id: number): boolean => cluster.containers.get(id)?.row.state === 'open';
  const pipelines = [...cluster.pipelines.values()].map((pipeline) => ({
    ...describePipeline(cluster, pipeline),
    state: pipeline.row.state,
    openContainers: [...pipeline.containerIds].filter(isOpen).length,
  }));
  const { underReplicated, overReplicated } = cluster.sets.totals;
  const { missing, pendingDeletions } = outstanding(cluster);
  const open = pipelines.reduce(
    (sum, one) => sum + one.openContainers,
    cluster.sets.openCoded.size,
  );
  const isReviewed = !cluster.reviews.isAllDue && !cluster.reviews.isSweeping;
  const fewest = isReviewed ? fewestOfReplicated(cluster) : undefined;
  const redundancy = redundancyStatusOf(cluster, fewest);
  const findings = findingsOf(cluster, nodes, redundancy.survives);
  return {
    replicas: cluster.replicas,
    nodes: nodes.map((node) => describeNode(cluster, node)),
    pipelines,
    containers: {
      total: cluster.containers.size,
      open,
      underReplicated,
      overReplicated,
      missing,
      misplaced: cluster.sets.misplaced.size,
    },
    ...(isReviewed && redundancyOf(cluster)),
    redundancy,
    repairs: nodes.filter(isHealthy).flatMap((node) =>
      [...node.replications].map(([containerId, copiedBytes]) => ({
        containerId,
        nodeId: node.row.id,
        copiedBytes,
        // The sources may have applied deletions since, or be away.
        totalBytes: Math.max(copiedBytes, sizeOf(cluster, containerId)),
      })),
    ),
    pendingDeletions,
    ...(cluster.row.isFrozen && { isFrozen: true }),
    pendingAudits: pendingAudits(cluster),
    findings: findings.sort(
      (a, b) => Number(b.severity === 'error') - Number(a.severity === 'error'),
    ),
  };
}

function fewestOfReplicated(cluster: Cluster): number {
  let fewest = [...cluster.sets.suspects].some(isMissed) ? 0 : cluster.replicas;
  for (const { row, holders } of cluster.sets.lacking) {
    if (row.layout === undefined) fewest = Math.min(fewest, holders.length);
  }
  return fewest;
}

/** A coded container counts as the number of replicas that would survive as many nodes. */
function redundancyOf(cluster: Cluster): Pick<StorageStatus, 'fewestReplicas' | 'zones'> {
  let fewestReplicas = fewestOfReplicated(cluster);
  const confined = new Map(cluster.sets.confined);
  if (cluster.sets.coded.size > 0) {
    fewestReplicas = (redundancyStatusOf(cluster, fewestReplicas).survives?.nodes ?? -1) + 1;
  }
  for (const { neededZones, containers } of codedGroups(cluster)) {
    for (const zone of neededZones) confined.set(zone, (confined.get(zone) ?? 0) + containers);
  }
  const names = new Set([...cluster.nodes.values()].flatMap(({ row }) => row.zone ?? []));
  const zones = [...names]
    .sort()
    .map((name) => ({ name, soleContainers: confined.get(name) ?? 0 }));
  return { fewestReplicas, zones };
}

function describeNode(view: ClusterView, node: NodeState): NodeStatus {
  const agoMs = Math.round(view.nowMs - node.heardAtMs);
  return {
    ...refOf(node),
    health: healthOfNode(node),
    service: node.row.service,
    ...(node.row.zone !== undefined && { zone: node.row.zone }),
    ...(node.row.maintenance && { maintenanceUntilMs: node.row.maintenance.untilMs }),
    takesWrites: isServing(node) && !isFull(view, node),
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
  const containers = args.onlyUnhealthy === true ? cluster.reviews.unsettled : cluster.containers;
  for (const container of containers.values(args.after ?? 0)) {
    if (args.onlyUnhealthy === true && container.health === 'healthy') continue;
    if (items.length === args.limit) return { items, isTruncated: true };
    const { id: containerId, state, pipelineId, pendingBlocks } = container.row;
    const holders = holdersOf(cluster, container);
    const shards = holders.all.filter(({ report }) => report.shard !== undefined);
    const coding = describeCoding(container.row);
    const describe = ({ node, report }: Holder) =>
      Object.assign({ node: refOf(node), isAlive: healthOfNode(node) === 'healthy' }, report);
    items.push({
      containerId,
      state,
      ...(state === 'closed' || coding?.layout ? {} : { pipelineId }),
      usedBytes: wholeBytesOf(holders.all),
      health: conditionOf(holders).health,
      pendingDeletions: pendingBlocks,
      replicas: inEncoding(holders.all, undefined).map(describe),
      ...(coding && { coding }),
      ...(shards.length > 0 && { shards: shards.map(describe) }),
    });
  }
  return { items, isTruncated: false };
}
