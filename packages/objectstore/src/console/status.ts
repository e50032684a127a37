import type {
  ContainerStatus as ContainerView,
  DatanodeStatus,
  FindingHelp,
  GroupPlacement,
  MemberStatus,
  Membership,
  ScrubStatus,
  StorageStatus as StorageView,
  StoreStatus,
} from 'kontiki-console';
import type { Cluster } from '../client/cluster-client.js';
import { foldEffects } from '../client/status/causes.js';
import { type ClusterStatus, type NodeSummary, readStatus } from '../client/status/status.js';
import type { NodeRef } from '../model/blocks.js';
import { messageOf } from '../model/errors.js';
import { FINDINGS, type Finding, type FindingCode, finding } from '../model/findings.js';
import { policyOf } from '../model/redundancy.js';
import type { GroupMembers } from '../rpc/api/group-api.js';
import type { ContainerStatus, NodeStatus, StorageStatus } from '../rpc/api/scm-api.js';
import type { SiteStatus } from '../rpc/api/site-api.js';
import { usableBytesOf } from './capacity.js';

const MAX_UNHEALTHY = 50;
const TIMEOUT_MS = 6000;
/** The SCM calls a node stale much later. Until then it must not look well. */
const SILENT_AFTER_MS = 4000;

/** Findings are worded for the command `status`. A page reads them again by itself. */
const forPage = (next: string): string =>
  next.replace(/^Repeat the command\b/, 'Wait: the console checks again by itself');

export function explainFinding(code: string): FindingHelp | undefined {
  if (!Object.hasOwn(FINDINGS, code)) return undefined;
  const { meaning, remedy } = FINDINGS[code as FindingCode];
  return { meaning, remedy: forPage(remedy) };
}

export async function statusOf(cluster: Cluster): Promise<StoreStatus> {
  const args = { limit: MAX_UNHEALTHY, onlyUnhealthy: true };
  const [status, [listed]] = await Promise.all([
    readStatus(cluster, undefined),
    Promise.allSettled([cluster.scm.call('listContainers', args, { timeoutMs: TIMEOUT_MS })]),
  ]);
  const { clusterId, om, scm, storage, losses, backupMs, webhooks = [] } = status;
  const replies = new Map(status.nodes?.map((node) => [node.id, node]));
  const isFrozen = Boolean(om?.isFrozen || storage?.isFrozen);
  const findings: Finding[] = foldEffects(status.findings).map(({ effects, ...one }) => {
    const next = forPage(one.next);
    return {
      ...one,
      next: effects.length === 0 ? next : `${next}. Its effects: ${effects.join('; ')}`,
    };
  });
  if (storage !== undefined && listed.status === 'rejected') {
    const what = messageOf(listed.reason);
    findings.unshift(finding('ServiceUnavailable', { service: 'scm' }, what, 'check the SCM'));
  }
  return {
    clusterId,
    findings,
    namespace: om ? { buckets: om.buckets, objects: om.keys, usedBytes: om.usedBytes } : null,
    om: om ? placementOf(om) : null,
    scm: scm ? placementOf(scm) : null,
    storage:
      storage && listed.status === 'fulfilled'
        ? storageOf(storage, listed.value.items, replies)
        : null,
    members: membersOf(status, replies),
    ...(losses && { losses: losses.map((loss) => ({ ...loss, zone: loss.zone ?? null })) }),
    // Either service may be frozen alone, after a freeze that was interrupted.
    ...((isFrozen || (om && storage)) && { isFrozen }),
    ...(backupMs !== undefined && { backupMs }),
    ...(status.site && { site: siteOf(status.site) }),
    tasks: (status.nodes ?? []).flatMap(({ address: node, tasks = [] }) =>
      tasks.map((task) => ({ node, completedMs: null, ...task })),
    ),
    webhooks: webhooks.map(({ name, backlog, maxBacklog, dropped, oldestMs = null }) => ({
      name,
      backlog,
      maxBacklog,
      dropped,
      oldestMs,
    })),
  };
}

function siteOf(site: SiteStatus): NonNullable<StoreStatus['site']> {
  const { role, url, completeMs = null, leftBytes = null, failure = null, verification } = site;
  const [verifiedMs, except] = [verification?.timeMs ?? null, site.settings.except ?? []];
  return { role, url, completeMs, leftBytes, failure, verifiedMs, except };
}

/** What the nodes say of themselves, by id. */
type Replies = ReadonlyMap<string, NodeSummary>;

function membersOf({ om, scm, storage }: ClusterStatus, replies: Replies): MemberStatus[] {
  const all: readonly (NodeRef & { readonly zone?: string })[] = [
    ...(om?.members ?? []),
    ...(scm?.members ?? []),
    ...(storage?.nodes ?? []),
  ];
  const nodes = [...new Map(all.map((node) => [node.id, node])).values()];
  const members = nodes.map(({ id, address, zone }) => {
    const reply = replies.get(id);
    return {
      id,
      address,
      hasReplied: reply !== undefined,
      zone: zone ?? reply?.zone ?? null,
      release: reply?.release ?? null,
      clockOffsetMs: reply?.clockOffsetMs ?? null,
      om: membershipOf(om, id),
      scm: membershipOf(scm, id),
    };
  });
  return members.sort((a, b) => a.address.localeCompare(b.address));
}

function membershipOf(group: GroupMembers | undefined, id: string): Membership | null {
  if (!group?.members.some((member) => member.id === id)) return null;
  const state = group.states?.find((one) => one.id === id);
  const other = state?.isVoter === false ? 'listener' : 'follower';
  const role = id === group.leaderId ? 'leader' : other;
  return { role, health: state?.health ?? null, lag: state?.lag ?? null };
}

function scrubOf(scrub: NonNullable<NodeSummary['scrub']>): ScrubStatus {
  const { verifiedSinceMs = null, running, last } = scrub;
  return {
    verifiedSinceMs,
    running: running ? { doneBytes: running.doneBytes, totalBytes: running.totalBytes } : null,
    last: last ? { endedMs: last.endedMs, corrupt: last.corrupt, absent: last.absent } : null,
  };
}

function placementOf(group: { members: readonly NodeRef[]; leaderId?: string }): GroupPlacement {
  return {
    leader: group.members.find(({ id }) => id === group.leaderId)?.address ?? null,
    members: group.members.map(({ address }) => address),
  };
}

function storageOf(
  storage: StorageStatus,
  unhealthy: readonly ContainerStatus[],
  replies: Replies,
): StorageView {
  const { replicas, nodes, pipelines, containers, repairs, balancer, redundancy } = storage;
  const { total, underReplicated, missing } = containers;
  return {
    replicas,
    nodes: nodes
      .map((node) => datanodeOf(node, replies.get(node.id)))
      .sort((a, b) => a.address.localeCompare(b.address)),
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
    ...(balancer && { balancer }),
    ...(redundancy && { redundancy }),
    usableBytes: usableBytesOf(storage),
  };
}

const isSilent = ({ lastHeartbeatAgoMs = 0 }: NodeStatus) => lastHeartbeatAgoMs > SILENT_AFTER_MS;

function datanodeOf(node: NodeStatus, reply: NodeSummary | undefined): DatanodeStatus {
  const { id, address, health, service, bytesWritten, bytesRead, zone, maintenanceUntilMs } = node;
  return {
    id,
    address,
    health: health === 'healthy' && isSilent(node) ? 'silent' : health,
    service,
    heartbeatAgoMs: node.lastHeartbeatAgoMs ?? null,
    containers: node.containerCount,
    disks: node.disks.map(({ id: _, device, failure = null, ...disk }) => ({
      ...disk,
      ...(device && { drive: device }),
      failure,
    })),
    bytesWritten,
    bytesRead,
    ...(zone !== undefined && { zone }),
    ...(maintenanceUntilMs !== undefined && { maintenanceUntilMs }),
    ...(reply?.scrub && { scrub: scrubOf(reply.scrub) }),
  };
}

export function containerOf(
  container: ContainerStatus,
  nodes: readonly NodeStatus[],
): ContainerView {
  const { containerId, state, health, usedBytes } = container;
  const holders = [...container.replicas, ...(container.shards ?? [])];
  const replicas = holders.map(({ containerId: id, shard, node, diskId, isAlive, isCorrupt }) => {
    const host = nodes.find(({ id }) => id === node.id);
    const isUp = isAlive && !(host !== undefined && isSilent(host));
    const intact = host === undefined || host.service === 'inService' ? 'ok' : 'leaving';
    const disks = host?.disks ?? [];
    const disk = disks.length > 1 && disks.find((one) => one.id === diskId)?.path;
    return {
      address: node.address,
      ...(disk && { disk }),
      ...(shard && { shard: id - shard.firstId + 1 }),
      state: isUp ? (isCorrupt ? 'corrupt' : intact) : 'unreachable',
    } as const;
  });
  replicas.sort((a, b) => a.address.localeCompare(b.address));
  const layout = container.coding?.layout;
  return {
    id: containerId,
    state,
    health,
    usedBytes,
    replicas,
    ...(layout && { code: policyOf(layout) }),
  };
}
