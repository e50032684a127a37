import { StoreError } from '../model/errors.js';
import type { Heartbeat, ReplicaReport } from '../rpc/scm-api.js';
import type { Cluster } from './cluster.js';
import { REMOVED, type RemovedRow } from './rows.js';
import {
  isFull,
  isInService,
  isLive,
  type Liveness,
  MAX_REPLICAS,
  type NodeState,
} from './state.js';

const MAX_RETRY_DOUBLINGS = 6;

/** Knows the datanodes: who they are, whether they run, and what they hold. */
export class NodeRegistry {
  readonly #cluster: Cluster;
  /** The start ids of nodes that were removed while they ran. */
  readonly #removed: Map<string, string>;
  /** Nodes whose address another node has taken. */
  readonly #displaced = new Set<string>();

  constructor(cluster: Cluster, removed: readonly RemovedRow[]) {
    this.#cluster = cluster;
    this.#removed = new Map(removed.map(({ id, startId }) => [id, startId]));
  }

  /** Takes in a heartbeat. Undefined if its sender was removed from the cluster. */
  receive(heartbeat: Heartbeat): NodeState | undefined {
    const cluster = this.#cluster;
    if (this.#removed.get(heartbeat.node.id) === heartbeat.startId) return undefined;
    const node = this.#register(heartbeat);
    if (node.startId !== heartbeat.startId) {
      node.hasReported = false;
      node.hasCaughtUp = false;
    }
    node.level = heartbeat.level ?? 1;
    node.startId = heartbeat.startId;
    node.heardAtMs = cluster.nowMs;
    if (!isLive(node)) node.returnedAtMs = cluster.nowMs;
    this.#setLiveness(node, 'responsive');
    if (!node.hasReported && !heartbeat.isFullReport) return node;

    const wasFull = isFull(cluster, node);
    const working = heartbeat.disks.filter(({ failure }) => failure === undefined);
    node.disks = heartbeat.disks;
    node.freeBytes = Math.max(0, ...working.map(({ freeBytes }) => freeBytes));
    node.bytesWritten = heartbeat.bytesWritten;
    node.bytesRead = heartbeat.bytesRead;
    if (!node.hasReported || wasFull !== isFull(cluster, node)) cluster.needsSweep = true;
    node.hasReported = true;
    this.#receivePipelines(node, heartbeat);
    this.#receiveReplicas(node, heartbeat);
    this.#receiveReplications(node, heartbeat);
    if (node.row.startId !== heartbeat.startId) this.#noteStart(node, heartbeat.startId);
    this.#finishDecommissioning(node);
    return node;
  }

  checkLiveness(): void {
    const { nodes, nowMs, settings } = this.#cluster;
    for (const node of nodes.values()) {
      const silenceMs = nowMs - node.heardAtMs;
      if (node.row.isDead || silenceMs > settings.deadAfterMs) this.#setLiveness(node, 'dead');
      else if (silenceMs > settings.staleAfterMs) this.#setLiveness(node, 'stale');
      else if (silenceMs > settings.silentAfterMs) this.#setLiveness(node, 'silent');
    }
  }

  decommission(nodeId: string): void {
    const { nodes, replicas } = this.#cluster;
    const node = this.#find(nodeId);
    if (!isInService(node)) return;
    const remaining = [...nodes.values()].filter(
      (other) => other !== node && isInService(other) && other.liveness !== 'dead',
    );
    if (remaining.length < replicas) {
      throw new StoreError(
        'InvalidArgument',
        `without ${node.row.address}, ${remaining.length} datanodes would remain for ${replicas} ` +
          'replicas. Add a node first, or lower the replica count',
      );
    }
    this.#cluster.updateNode(node, { service: 'decommissioning' });
  }

  recommission(nodeId: string): void {
    this.#cluster.updateNode(this.#find(nodeId), { service: 'inService' });
  }

  remove(nodeId: string): void {
    const node = this.#find(nodeId);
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

  #find(nodeId: string): NodeState {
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
      if (isThird && raisesReplicas === true) cluster.update({ replicas: MAX_REPLICAS });
      return node;
    }
    cluster.updateNode(known, { address });
    return known;
  }

  /** The node may be an old copy of itself, whose unclosed containers lack their last blocks. */
  #noteStart(node: NodeState, startId: string): void {
    const cluster = this.#cluster;
    for (const { containerId, state } of node.replicas.values()) {
      if (state !== 'closed') cluster.requestAudit(containerId);
    }
    for (const { row, containerIds } of cluster.pipelines.values()) {
      if (!row.members.some(({ id }) => id === node.row.id)) continue;
      for (const containerId of containerIds) cluster.requestAudit(containerId);
    }
    cluster.updateNode(node, { startId });
  }

  #isForeign({ containerId, origin }: ReplicaReport): boolean {
    const { containers, tombstones } = this.#cluster;
    const own = containers.get(containerId)?.row.pipelineId ?? tombstones.get(containerId)?.origin;
    return origin !== undefined && own !== undefined && origin !== own;
  }

  #setLiveness(node: NodeState, liveness: Liveness): void {
    const cluster = this.#cluster;
    if (node.liveness === liveness) return;
    const { address, isDead } = node.row;
    if (liveness === 'stale' || liveness === 'dead') {
      cluster.log('warn', `the datanode ${address} sends no heartbeats, and is now ${liveness}`);
    } else if (node.liveness === 'stale' || node.liveness === 'dead') {
      cluster.log('info', `the datanode ${address} is back`);
    }
    node.liveness = liveness;
    cluster.needsSweep = true;
    if (isDead !== (liveness === 'dead')) cluster.updateNode(node, { isDead: !isDead });
  }

  #receivePipelines(node: NodeState, { pipelines }: Heartbeat): void {
    const before = node.pipelines;
    node.pipelines = new Map(pipelines.map((report) => [report.id, report]));
    for (const [id, { isLeader, failure, laggingIds }] of before) {
      const now = node.pipelines.get(id);
      if (now === undefined) this.#cluster.needsSweep = true;
      if (now?.failure !== failure || `${now?.laggingIds}` !== `${laggingIds}`) {
        for (const { containerId, origin } of node.replicas.values()) {
          if (origin === id) this.#cluster.changed.add(containerId);
        }
      } else if (now?.isLeader === isLeader) continue;
      for (const containerId of this.#cluster.pipelines.get(id)?.containerIds ?? []) {
        this.#cluster.changed.add(containerId);
      }
    }
  }

  #receiveReplicas(node: NodeState, heartbeat: Heartbeat): void {
    const cluster = this.#cluster;
    const reported = new Set(heartbeat.replicas.map(({ containerId }) => containerId));
    const gone = heartbeat.isFullReport
      ? [...node.replicas.keys()].filter((id) => !reported.has(id))
      : [];
    if (heartbeat.isFullReport) node.foreign.clear();
    for (const id of [...gone, ...heartbeat.removedContainerIds]) {
      if (node.foreign.delete(id)) continue;
      node.replicas.delete(id);
      cluster.closeContainer(id);
      cluster.changed.add(id);
    }
    for (const id of heartbeat.closeContainerIds) cluster.closeContainer(id);
    let highestId = 0;
    for (const report of heartbeat.replicas) {
      if (this.#isForeign(report)) {
        node.replicas.delete(report.containerId);
        node.foreign.add(report.containerId);
      } else {
        node.replicas.set(report.containerId, report);
      }
      cluster.changed.add(report.containerId);
      highestId = Math.max(highestId, report.containerId);
    }
    // The id of a container that the SCM does not know must not be given to another.
    if (highestId >= cluster.row.nextContainerId)
      cluster.update({ nextContainerId: highestId + 1 });
  }

  #receiveReplications(node: NodeState, { syncs, failedSyncs }: Heartbeat): void {
    const cluster = this.#cluster;
    const before = node.replications;
    node.replications = new Map(
      syncs.map(({ containerId, copiedBytes }) => [containerId, copiedBytes]),
    );
    for (const id of before.keys()) {
      if (node.replications.has(id)) continue;
      cluster.changed.add(id);
      if (!failedSyncs.some(({ containerId }) => containerId === id))
        node.replicationFailures.delete(id);
    }
    for (const { containerId, message } of failedSyncs) {
      const failures = node.replicationFailures.get(containerId)?.count ?? 0;
      const pauseMs = cluster.settings.syncRetryMs * 2 ** Math.min(failures, MAX_RETRY_DOUBLINGS);
      const retryAtMs = cluster.nowMs + pauseMs;
      node.replicationFailures.set(containerId, { count: failures + 1, retryAtMs, message });
      cluster.changed.add(containerId);
      cluster.options.count('syncsFailed', 1);
    }
  }

  /** Its replicas are deleted as excess ones, each once the others are intact. */
  #finishDecommissioning(node: NodeState): void {
    const cluster = this.#cluster;
    if (node.row.service !== 'decommissioning') return;
    if (node.pipelines.size > 0 || node.replications.size > 0) return;
    for (const id of node.replicas.keys()) if (cluster.containers.has(id)) return;
    cluster.log('info', `the datanode ${node.row.address} is decommissioned, and can be removed`);
    cluster.updateNode(node, { service: 'decommissioned' });
  }
}
