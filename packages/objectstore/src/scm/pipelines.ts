/** Takes pipelines through their states, and keeps open containers on them. */
import type { Random } from 'kontiki';
import type { DatanodeCommand } from '../rpc/scm-api.js';
import type { Cluster } from './cluster.js';
import { isDrained, isWritable, placePipelines, retirePipelines } from './placement.js';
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
} from './state.js';

export function maintainPipelines(cluster: Cluster): void {
  for (const pipeline of cluster.pipelines.values()) advance(cluster, pipeline);
  for (const members of placePipelines(cluster)) {
    const id = randomUuid(cluster.options.random);
    cluster.createPipeline({ id, members: members.map(refOf), state: 'allocated' });
    cluster.options.count('pipelinesCreated', 1);
  }
  for (const [pipeline, reason] of retirePipelines(cluster)) {
    cluster.log('info', `closing the pipeline ${pipeline.row.id}: ${reason}`);
    cluster.options.count('pipelinesClosed', 1);
    cluster.setPipelineState(pipeline, 'closing');
    pipeline.drainingIds = [...pipeline.containerIds];
    for (const id of pipeline.drainingIds) cluster.closeContainer(id);
  }
  openContainers(cluster);
}

function advance(cluster: Cluster, pipeline: PipelineState): void {
  const { id, state } = pipeline.row;
  const members = membersOf(cluster, pipeline);
  const joined = members.filter((node) => isLive(node) && node.pipelines.has(id));
  const hasLeader = leaderOf(cluster, pipeline) !== undefined;
  if (hasLeader || !hasQuorum(cluster, pipeline)) pipeline.leaderSeenAtMs = cluster.nowMs;
  if (state === 'allocated' && hasLeader && joined.length === pipeline.row.members.length) {
    cluster.setPipelineState(pipeline, 'open');
  } else if (state === 'closing' && joined.length === 0 && pipeline.containerIds.size === 0) {
    cluster.deletePipeline(pipeline);
  } else if (members.some((node) => isLive(node) && isFull(cluster, node))) {
    for (const containerId of pipeline.containerIds) cluster.closeContainer(containerId);
  }
}

/** Gives each writable pipeline its number of open containers. */
export function openContainers(cluster: Cluster): void {
  for (const pipeline of cluster.pipelines.values()) {
    if (!isWritable(cluster, pipeline)) continue;
    const open = openContainersOf(cluster, pipeline).length;
    for (let count = open; count < cluster.settings.containersPerPipeline; count++) {
      cluster.createContainer(pipeline);
    }
  }
}

export function openContainersOf(view: ClusterView, pipeline: PipelineState): number[] {
  return [...pipeline.containerIds].filter((id) => view.containers.get(id)?.row.state === 'open');
}

/** The commands that bring a node's Raft groups in line with the pipelines. */
export function pipelineCommands(view: ClusterView, node: NodeState): DatanodeCommand[] {
  const commands: DatanodeCommand[] = [];
  for (const pipelineId of node.pipelines.keys()) {
    const pipeline = view.pipelines.get(pipelineId);
    if (pipeline === undefined || (pipeline.row.state === 'closing' && isDrained(view, pipeline))) {
      const containerIds = [...(pipeline?.containerIds ?? [])];
      commands.push({ kind: 'closePipeline', pipelineId, containerIds });
    }
  }
  for (const { row } of view.pipelines.values()) {
    const { id, members, state } = row;
    const [leader] = members;
    if (state !== 'allocated' || node.pipelines.has(id) || leader === undefined) continue;
    if (!members.some((member) => member.id === node.row.id)) continue;
    commands.push({ kind: 'createPipeline', pipeline: { id, members, leaderId: leader.id } });
  }
  return commands;
}

function randomUuid(random: Random): string {
  const hex = Buffer.from(random.bytes(16)).toString('hex');
  return hex.replace(/^(.{8})(.{4}).(.{3}).(.{3})/, '$1-$2-4$3-8$4-');
}
