import type { Usage } from '../../model/balance.js';
import { StoreError } from '../../model/errors.js';
import type { DiskReport, Heartbeat } from '../../rpc/api/heartbeat-api.js';
import type { Cluster } from '../cluster.js';
import { checkShardsFit } from '../coding/domains.js';
import { ownerIdOf } from '../review/holders.js';
import { REMOVED, type RemovedRow } from '../state/rows.js';
import {
  isFull,
  isInService,
  isLive,
  isPaused,
  type Liveness,
  MAX_REPLICAS,
  type NodeState,
} from '../state/state.js';
import { ReplicaReports } from './replica-reports.js';

const MAX_RETRY_DOUBLINGS = 6;

/** Knows the datanodes: who they are, whether they run, and what they hold. */
export class NodeRegistry {
  readonly reports: ReplicaReports;
  readonly #cluster: Cluster;
  /** The start ids of nodes that were removed while they ran. */
  readonly #removed: Map<string, string>;
  /** Nodes whose address another node has taken. */
  readonly #displaced = new Set<string>();
  /** No node's liveness can change by time until then. */
  #quietUntilMs = -1;

  constructor(cluster: Cluster, removed: readonly RemovedRow[]) {
    this.#cluster = cluster;
    this.reports = new ReplicaReports(cluster);
    this.#removed = new Map(removed.map(({ id, startId }) => [id, startId]));
  }

  /**
   * Takes in a heartbeat. Undefined if its sender was removed from the cluster, or if a later one
   * has overtaken it: it would bring back replicas that were deleted since (spec: O-174).
   */
  receive(heartbeat: Heartbeat): NodeState | undefined {
    const cluster = this.#cluster;
    if (this.#removed.get(heartbeat.node.id) === heartbeat.startId) return undefined;
    const { startId, serial = 0 } = heartbeat;
    const known = cluster.nodes.get(heartbeat.node.id);
    if (known?.startId === startId && serial > 0 && serial < known.serial) return undefined;
    const node = this.#register(heartbeat);
    if (node.startId !== heartbeat.startId) {
      this.#setReported(node, false);
      node.lastPage = undefined;
      node.hasCaughtUp = false;
    }
    const { zone = node.row.zone } = heartbeat;
    if (zone !== undefined && zone !== node.row.zone) cluster.updateNode(node, { zone });
    node.level = heartbeat.level ?? 1;
    node.knowsShards = heartbeat.knowsShards === true;
    node.startId = startId;
    node.serial = serial;
    node.heardAtMs = cluster.nowMs;
    if (!isLive(node)) node.returnedAtMs = cluster.nowMs;
    this.#setLiveness(node, 'responsive');
    const wasFull = isFull(cluster, node);
    this.#setReported(node, this.reports.receive(node, heartbeat));
    if (!node.hasReported) return node;

    const working = heartbeat.disks.filter(({ failure }) => failure === undefined);
    const taking = working.filter(({ isEmptying }) => isEmptying !== true);
    node.disks = heartbeat.disks;
    node.freeBytes = Math.max(0, ...taking.map(({ freeBytes }) => freeBytes));
    node.usage = usageOf(working, cluster.settings.minFreeBytes);
    node.bytesWritten = heartbeat.bytesWritten;
    node.bytesRead = heartbeat.bytesRead;
    if (wasFull !== isFull(cluster, node)) cluster.noteNode(node);
    this.#receivePipelines(node, heartbeat);
    this.#receiveReplications(node, heartbeat);
    if (node.row.startId !== heartbeat.startId) this.#noteStart(node, heartbeat.startId);
    this.#finishDecommissioning(node);
    return node;
  }

  checkLiveness(): void {
    const { nodes, nowMs, settings } = this.#cluster;
    if (nowMs <= this.#quietUntilMs) return;
    const limitsMs = [settings.silentAfterMs, settings.staleAfterMs, settings.deadAfterMs];
    this.#quietUntilMs = nowMs + settings.silentAfterMs;
    for (const node of nodes.values()) {
      const silenceMs = nowMs - node.heardAtMs;
      const nextMs = limitsMs.find((limitMs) => silenceMs <= limitMs) ?? Number.POSITIVE_INFINITY;
      this.#quietUntilMs = Math.min(this.#quietUntilMs, node.heardAtMs + nextMs);
      if (node.row.isDead || silenceMs > settings.deadAfterMs) this.#setLiveness(node, 'dead');
      else if (silenceMs > settings.staleAfterMs) this.#setLiveness(node, 'stale');
      else if (silenceMs > settings.silentAfterMs) this.#setLiveness(node, 'silent');
    }
  }

  decommission(nodeId: string): void {
    const { nodes, replicas } = this.#cluster;
    const node = this.find(nodeId);
    if (!isInService(node)) return;
    const remaining = [...nodes.values()].filter(
      (other) => other !== node && isInService(other) && other.liveness !== 'dead',
    );
    if (remaining.length < replicas) {
      throw new StoreError(
        'InvalidArgument',
        `without ${node.row.address}, ${remaining.length} datanodes would remain for ${replicas} ` +
          'replicas. Add a node first. With a lower replica count, data would survive fewer losses',
      );
    }
    checkShardsFit(this.#cluster, node, remaining);
    this.#cluster.updateNode(node, { service: 'decommissioning' });
  }

  recommission(nodeId: string): void {
    this.#cluster.updateNode(this.find(nodeId), { service: 'inService' });
  }

  remove(nodeId: string): void {
    const node = this.find(nodeId);
    const { address, service } = node.row;
    if (node.liveness === 'responsive' && service !== 'decommissioned') {
      if (node.startId === undefined) {
        throw new StoreError('Unavailable', `it is not known yet whether ${address} is running`);
      }
      const next = 'Decommission it and wait until its data has moved, or stop it';
      throw new StoreError('InvalidArgument', `${address} is running. ${next}`);
    }
    if (service === 'decommissioned' && node.startId !== undefined) {
      this.#removed.set(nodeId, node.startId);
      this.#cluster.write(REMOVED, nodeId, { id: nodeId, startId: node.startId });
    }
    this.#cluster.log('info', `the datanode ${address} was removed`);
    this.#cluster.deleteNode(node);
  }

  find(nodeId: string): NodeState {
    const node = this.#cluster.nodes.get(nodeId);
    if (node !== undefined) return node;
    const next = 'Run `kontiki-objectstore status` to see the nodes';
    throw new StoreError('NoSuchNode', `no datanode has the id ${nodeId}. ${next}`);
  }

  #register({ node: { id, address }, raisesReplicas }: Heartbeat): NodeState {
    const cluster = this.#cluster;
    const known = cluster.nodes.get(id);
    if (known?.row.address === address) return known;
    const previous = [...cluster.nodes.values()].find(({ row }) => row.address === address);
    if (previous !== undefined) {
      if (this.#displaced.has(id) && isLive(previous)) {
        const what = `another running datanode has the address ${address}`;
        throw new StoreError('InvalidConfiguration', `${what}: give each node its own`);
      }
      cluster.log('warn', `${address} has a new id: the replicas that it had are written off`);
      this.#displaced.add(previous.row.id);
      cluster.deleteNode(previous);
    }
    this.#displaced.delete(id);
    if (this.#removed.delete(id)) cluster.write(REMOVED, id, null);
    if (known === undefined) {
      cluster.log('info', `the datanode ${address} has joined`);
      const row = { id, address, service: 'inService', isDead: false } as const;
      const node = cluster.createNode(previous ? { ...row, isReplacement: true } : row);
      const isThird = previous === undefined && cluster.nodes.size === MAX_REPLICAS;
      if (isThird && raisesReplicas === true) {
        cluster.update({ replicas: MAX_REPLICAS });
        cluster.noteSetting();
      }
      return node;
    }
    cluster.updateNode(known, { address });
    return known;
  }

  /** The node may be an old copy of itself, whose unclosed containers lack their last blocks. */
  #noteStart(node: NodeState, startId: string): void {
    const cluster = this.#cluster;
    for (const { containerId } of node.replicas.unclosed()) cluster.requestAudit(containerId);
    for (const { containerIds } of cluster.pipelines.of(node)) {
      for (const containerId of containerIds) cluster.requestAudit(containerId);
    }
    cluster.updateNode(node, { startId });
  }

  #setReported(node: NodeState, hasReported: boolean): void {
    if (node.hasReported === hasReported) return;
    node.hasReported = hasReported;
    this.#cluster.noteNode(node);
  }

  #setLiveness(node: NodeState, liveness: Liveness): void {
    const cluster = this.#cluster;
    if (node.liveness === liveness) return;
    const { address, isDead } = node.row;
    if (liveness === 'stale' || liveness === 'dead') {
      const what = `the datanode ${address} sends no heartbeats, and is now ${liveness}`;
      cluster.log(isPaused(node) ? 'info' : 'warn', what);
    } else if (node.liveness === 'stale' || node.liveness === 'dead') {
      cluster.log('info', `the datanode ${address} is back`);
    }
    node.liveness = liveness;
    cluster.noteNode(node);
    if (isDead !== (liveness === 'dead')) cluster.updateNode(node, { isDead: !isDead });
  }

  #receivePipelines(node: NodeState, { pipelines }: Heartbeat): void {
    const cluster = this.#cluster;
    const { reviews } = cluster;
    const before = node.pipelines;
    cluster.pipelines.setReports(node, pipelines);
    for (const id of new Set([...before.keys(), ...node.pipelines.keys()])) {
      const then = before.get(id);
      const now = node.pipelines.get(id);
      if (then === undefined || now === undefined) reviews.noteUnsettled();
      else if (now.failure !== then.failure || `${now.laggingIds}` !== `${then.laggingIds}`) {
        for (const containerId of node.replicas.idsFrom(id)) reviews.changed.add(containerId);
      } else if (now.isLeader === then.isLeader) continue;
      cluster.needsPlacement = true;
      for (const containerId of cluster.pipelines.get(id)?.containerIds ?? []) {
        reviews.changed.add(containerId);
      }
    }
  }

  #receiveReplications(node: NodeState, { syncs, failedSyncs }: Heartbeat): void {
    const cluster = this.#cluster;
    for (const id of node.replications.keys()) {
      if (syncs.some(({ containerId }) => containerId === id)) continue;
      cluster.copies.end(node, id);
      cluster.reviews.changed.add(id);
      if (!failedSyncs.some(({ containerId }) => containerId === id))
        node.replicationFailures.delete(id);
    }
    for (const { containerId, copiedBytes } of syncs) {
      if (!node.replications.has(containerId)) cluster.reviews.changed.add(containerId);
      cluster.copies.set(node, containerId, copiedBytes);
    }
    for (const { containerId, message } of failedSyncs) {
      const failures = node.replicationFailures.get(containerId)?.count ?? 0;
      const pauseMs = cluster.settings.syncRetryMs * 2 ** Math.min(failures, MAX_RETRY_DOUBLINGS);
      const retryAtMs = cluster.nowMs + pauseMs;
      node.replicationFailures.set(containerId, { count: failures + 1, retryAtMs, message });
      cluster.copies.pauseUntil(containerId, retryAtMs);
      cluster.reviews.changed.add(containerId);
      cluster.options.count('syncsFailed', 1);
    }
  }

  /** Its replicas are deleted as excess ones, each once the others are intact. */
  #finishDecommissioning(node: NodeState): void {
    const cluster = this.#cluster;
    if (node.row.service !== 'decommissioning') return;
    if (node.pipelines.size > 0 || node.replications.size > 0) return;
    if (node.replicas.size > node.unknown.size) return;
    for (const report of node.replicas.values())
      if (cluster.containers.has(ownerIdOf(report))) return;
    cluster.log('info', `the datanode ${node.row.address} is decommissioned, and can be removed`);
    cluster.updateNode(node, { service: 'decommissioned' });
  }
}

function usageOf(disks: readonly DiskReport[], minFreeBytes: number): Usage {
  const usage = { usedBytes: 0, capacityBytes: 0 };
  for (const { usedBytes, freeBytes, isEmptying } of disks) {
    usage.usedBytes += usedBytes;
    if (isEmptying !== true)
      usage.capacityBytes += usedBytes + Math.max(0, freeBytes - minFreeBytes);
  }
  return usage;
}
