/** Takes pipelines through their states, and keeps open containers on them. */
import type { Random } from 'kontiki';
import type { Redundancy } from '../../model/redundancy.js';
import type { DatanodeCommand } from '../../rpc/api/heartbeat-api.js';
import type { Cluster } from '../cluster.js';
import {
  type ClusterView,
  hasQuorum,
  isFull,
  isLive,
  leaderOf,
  membersOf,
  type NodeState,
  type PipelineState,
  refOf,
} from '../state/state.js';
import {
  defectOf,
  isDrained,
  isWritable,
  placePipelines,
  retirePipelines,
} from './pipeline-placement.js';

const PIPELINES_PER_POLICY = 16;

/** Looks at every node and every pipeline. */
export function maintainPipelines(cluster: Cluster): void {
  cluster.needsPlacement = false;
  for (const pipeline of cluster.pipelines.values()) advance(cluster, pipeline);
  for (const members of placePipelines(cluster)) {
    const id = randomUuid(cluster.options.random);
    cluster.createPipeline({ id, members: members.map(refOf), state: 'allocated' });
    cluster.options.count('pipelinesCreated', 1);
    cluster.needsPlacement = true;
  }
  for (const [pipeline, reason] of retirePipelines(cluster)) {
    cluster.log('info', `closing the pipeline ${pipeline.row.id}: ${reason}`);
    cluster.options.count('pipelinesClosed', 1);
    cluster.setPipelineState(pipeline, 'closing');
    pipeline.drainingIds = [...pipeline.containerIds];
    for (const id of pipeline.drainingIds) cluster.closeContainer(id);
  }
}

/** Looks only at the pipelines of a node that has just reported. */
export function advancePipelinesOf(cluster: Cluster, node: NodeState): void {
  for (const pipeline of cluster.pipelines.of(node)) advance(cluster, pipeline);
}

function advance(cluster: Cluster, pipeline: PipelineState): void {
  const { id, state } = pipeline.row;
  const members = membersOf(cluster, pipeline);
  const joined = members.filter((node) => isLive(node) && node.pipelines.has(id));
  const hasLeader = leaderOf(cluster, pipeline) !== undefined;
  // A member that waits for its permit to report may be the leader.
  const isUnknown = members.some((node) => !node.hasReported && node.liveness === 'responsive');
  if (hasLeader || isUnknown || !hasQuorum(cluster, pipeline)) {
    pipeline.leaderSeenAtMs = cluster.nowMs;
  }
  if (state === 'allocated' && hasLeader && joined.length === pipeline.row.members.length) {
    cluster.setPipelineState(pipeline, 'open');
  } else if (state === 'closing' && joined.length === 0 && pipeline.containerIds.size === 0) {
    cluster.deletePipeline(pipeline);
  } else if (members.some((node) => isLive(node) && isFull(cluster, node))) {
    for (const containerId of pipeline.containerIds) cluster.closeContainer(containerId);
  }
  cluster.pipelines.depleted.add(pipeline);
}

/** Gives each writable pipeline its number of open containers. */
export function openContainers(cluster: Cluster): void {
  for (const pipeline of cluster.pipelines.depleted) {
    cluster.pipelines.depleted.delete(pipeline);
    if (!isWritable(cluster, pipeline)) continue;
    const open = openContainersOf(cluster, pipeline).length;
    for (let count = open; count < cluster.settings.containersPerPipeline; count++) {
      cluster.createContainer(pipeline);
    }
  }
}

/** Gives some writable pipelines an open container for the buckets with a policy of their own. */
export function openContainersFor(cluster: Cluster, policy: Redundancy): void {
  const writable = [...cluster.pipelines.values()].filter((one) => isWritable(cluster, one));
  const sound = writable.filter((pipeline) => defectOf(cluster, pipeline) === undefined);
  for (const pipeline of (sound.length > 0 ? sound : writable).slice(0, PIPELINES_PER_POLICY)) {
    if (openContainersOf(cluster, pipeline, policy).length > 0) continue;
    cluster.createContainer(pipeline, policy);
  }
}

/** Without `policy`, those that follow the cluster's. */
export function openContainersOf(
  view: ClusterView,
  pipeline: PipelineState,
  policy?: Redundancy,
): number[] {
  return [...pipeline.containerIds].filter((id) => {
    const row = view.containers.get(id)?.row;
    return row?.state === 'open' && row.policy === policy;
  });
}

/** Whether its heartbeats should hurry, since a pipeline waits for it or for another member. */
export function awaitsPipeline(cluster: Cluster, node: NodeState): boolean {
  if (cluster.pipelines.counts.allocated === 0) return false;
  return [...cluster.pipelines.of(node)].some(({ row }) => row.state === 'allocated');
}

/** The commands that bring a node's Raft groups in line with the pipelines. */
export function pipelineCommands(view: Cluster, node: NodeState): DatanodeCommand[] {
  const commands: DatanodeCommand[] = [];
  for (const pipelineId of node.pipelines.keys()) {
    const pipeline = view.pipelines.get(pipelineId);
    if (pipeline === undefined || (pipeline.row.state === 'closing' && isDrained(view, pipeline))) {
      const containerIds = [...(pipeline?.containerIds ?? [])];
      commands.push({ kind: 'closePipeline', pipelineId, containerIds });
    }
  }
  for (const { row } of view.pipelines.of(node)) {
    const { id, members, state } = row;
    const [leader] = members;
    if (state !== 'allocated' || node.pipelines.has(id) || leader === undefined) continue;
    commands.push({ kind: 'createPipeline', pipeline: { id, members, leaderId: leader.id } });
  }
  return commands;
}

export function randomUuid(random: Random): string {
  const hex = Buffer.from(random.bytes(16)).toString('hex');
  return hex.replace(/^(.{8})(.{4}).(.{3}).(.{3})/, '$1-$2-4$3-8$4-');
}
