import type {
  ContainerStatus as ContainerView,
  DatanodeStatus,
  GroupPlacement,
  StorageStatus as StorageView,
  StoreStatus,
} from 'kontiki-console';
import type { ClusterClient } from '../client/cluster-client.js';
import { readStatus } from '../client/status.js';
import type { NodeRef } from '../model/blocks.js';
import { messageOf } from '../model/errors.js';
import type { ContainerStatus, NodeStatus, StorageStatus } from '../rpc/scm-api.js';

const MAX_UNHEALTHY = 50;
const TIMEOUT_MS = 6000;
/** The SCM calls a node stale much later. Until then it must not look well. */
const SILENT_AFTER_MS = 4000;

export async function statusOf(cluster: ClusterClient): Promise<StoreStatus> {
  const args = { limit: MAX_UNHEALTHY, onlyUnhealthy: true };
  const [status, [listed]] = await Promise.all([
    readStatus(cluster, undefined),
    Promise.allSettled([cluster.scm.call('listContainers', args, { timeoutMs: TIMEOUT_MS })]),
  ]);
  const { clusterId, om, scm, storage } = status;
  const findings = [...status.findings];
  if (storage !== undefined && listed.status === 'rejected') {
    findings.unshift({ severity: 'error', what: messageOf(listed.reason), next: 'check the SCM' });
  }
  return {
    clusterId,
    findings,
    namespace: om ? { buckets: om.buckets, objects: om.keys, usedBytes: om.usedBytes } : null,
    om: om ? placementOf(om) : null,
    scm: scm ? placementOf(scm) : null,
    storage:
      storage && listed.status === 'fulfilled' ? storageOf(storage, listed.value.items) : null,
  };
}

function placementOf(group: { members: readonly NodeRef[]; leaderId?: string }): GroupPlacement {
  return {
    leader: group.members.find(({ id }) => id === group.leaderId)?.address ?? null,
    members: group.members.map(({ address }) => address),
  };
}

function storageOf(storage: StorageStatus, unhealthy: readonly ContainerStatus[]): StorageView {
  const { replicas, nodes, pipelines, containers, repairs } = storage;
  const { total, underReplicated, missing } = containers;
  return {
    replicas,
    nodes: nodes.map(datanodeOf).sort((a, b) => a.address.localeCompare(b.address)),
    pipelines: pipelines.map((pipeline) => {
      const { id, state, openContainers } = pipeline;
      return { id, state, openContainers, ...placementOf(pipeline) };
    }),
    containers: { total, underReplicated, missing },
    unhealthy: unhealthy.map((container) => containerOf(container, nodes)),
    repairs: repairs.map(({ containerId, nodeId, copiedBytes, totalBytes }) => ({
      container: containerId,
      address: nodes.find(({ id }) => id === nodeId)?.address ?? nodeId,
      copiedBytes,
      totalBytes,
    })),
  };
}

const isSilent = ({ lastHeartbeatAgoMs = 0 }: NodeStatus) => lastHeartbeatAgoMs > SILENT_AFTER_MS;

function datanodeOf(node: NodeStatus): DatanodeStatus {
  const { id, address, health, service, bytesWritten, bytesRead } = node;
  return {
    id,
    address,
    health: health === 'healthy' && isSilent(node) ? 'silent' : health,
    service,
    heartbeatAgoMs: node.lastHeartbeatAgoMs ?? null,
    containers: node.containerCount,
    disks: node.disks.map(({ path, capacityBytes, usedBytes, freeBytes, failure = null }) => ({
      path,
      capacityBytes,
      usedBytes,
      freeBytes,
      failure,
    })),
    bytesWritten,
    bytesRead,
  };
}

export function containerOf(
  container: ContainerStatus,
  nodes: readonly NodeStatus[],
): ContainerView {
  const { containerId, state, health, usedBytes } = container;
  const replicas = container.replicas.map(({ node, isAlive, isCorrupt }) => {
    const host = nodes.find(({ id }) => id === node.id);
    const isUp = isAlive && !(host !== undefined && isSilent(host));
    const intact = host === undefined || host.service === 'inService' ? 'ok' : 'leaving';
    return {
      address: node.address,
      state: isUp ? (isCorrupt ? 'corrupt' : intact) : 'unreachable',
    } as const;
  });
  replicas.sort((a, b) => a.address.localeCompare(b.address));
  return { id: containerId, state, health, usedBytes, replicas };
}
