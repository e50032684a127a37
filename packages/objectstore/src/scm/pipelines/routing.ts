/** Tells clients where to write and where to read. Pure. */
import type { ContainerLocation, Exclusions, Pipeline } from '../../model/blocks.js';
import { StoreError } from '../../model/errors.js';
import { OWN_OBJECTS } from '../../model/findings.js';
import type { Redundancy } from '../../model/redundancy.js';
import { scatter } from '../nodes/census.js';
import { closedAmong, inEncoding, locateShardSets, suffices } from '../review/encodings.js';
import { preferring, reportedOf } from '../review/holders.js';
import {
  type ClusterView,
  type Holder,
  isHealthy,
  isLive,
  leaderOf,
  majorityOf,
  membersOf,
  type NodeState,
  nodeOf,
  type PipelineState,
  refOf,
} from '../state/state.js';
import {
  defectOf,
  eligibleNodes,
  isClusterFull,
  isWritable,
  nodeWithoutDisks,
} from './pipeline-placement.js';
import { openContainersOf } from './pipelines.js';

/** A pipeline is avoided when another has this many times its free space. */
const FREE_SPACE_RATIO = 10;

export interface WritableContainer {
  readonly containerId: number;
  readonly pipeline: Pipeline;
}

export function describePipeline(view: ClusterView, pipeline: PipelineState): Pipeline {
  const { id, members } = pipeline.row;
  const leader = leaderOf(view, pipeline);
  const level = Math.min(...members.map((member) => view.nodes.get(member.id)?.level ?? 1));
  return { id, members, ...(leader && { leaderId: leader.row.id }), ...(level > 1 && { level }) };
}

/** Excluded pipelines and nodes are avoided only while there are others. */
export function chooseWritable(
  view: ClusterView,
  exclude: Exclusions,
  policy?: Redundancy,
): WritableContainer[] {
  const { containerIds = [], pipelineIds = [], nodeIds = [] } = exclude;
  const offered = (pipeline: PipelineState): number[] =>
    openContainersOf(view, pipeline, policy).filter((id) => !containerIds.includes(id));
  let pipelines: readonly PipelineState[] = [...view.pipelines.values()].filter(
    (pipeline) => isWritable(view, pipeline) && offered(pipeline).length > 0,
  );
  const preferences: ((pipeline: PipelineState) => boolean)[] = [
    ({ row }) => !pipelineIds.includes(row.id),
    (pipeline) => defectOf(view, pipeline) === undefined,
    ({ row }) => !row.members.some(({ id }) => nodeIds.includes(id)),
    (pipeline) => membersOf(view, pipeline).every(isLive),
    (pipeline) => leaderOf(view, pipeline) !== undefined,
  ];
  for (const test of preferences) pipelines = preferring(pipelines, test);
  const freeBytesOf = (pipeline: PipelineState): number =>
    Math.min(...membersOf(view, pipeline).map(({ freeBytes }) => freeBytes));
  const most = Math.max(...pipelines.map(freeBytesOf));
  return pipelines
    .filter((pipeline) => freeBytesOf(pipeline) * FREE_SPACE_RATIO >= most)
    .flatMap((state) => {
      const pipeline = describePipeline(view, state);
      return offered(state).map((containerId, rank) => ({ rank, containerId, pipeline }));
    })
    .sort((a, b) => a.rank - b.rank)
    .map(({ containerId, pipeline }) => ({ containerId, pipeline }));
}

/** Why there is no container to write to. */
export function notWritable(view: ClusterView): StoreError {
  if (isClusterFull(view) && view.reservedBytes > 0) {
    return new StoreError('Unavailable', 'uploads wait while a conversion frees space');
  }
  if (isClusterFull(view)) {
    const diskless = nodeWithoutDisks(view);
    if (diskless !== undefined) {
      const what = 'too few datanodes have a working disk with free space';
      const or = diskless.disks.some(({ failure }) => !failure) ? ' or is read-only' : '';
      const why = `each disk of ${diskless.row.address} has failed${or}`;
      const next = '`kontiki-objectstore status` says what to do';
      return new StoreError('ClusterFull', `${what}: ${why}. ${next}`);
    }
    const next = `Free disk space, or add nodes. ${OWN_OBJECTS}`;
    return new StoreError('ClusterFull', `too few datanodes have free space. ${next}`);
  }
  const available = eligibleNodes(view).length;
  const needed = majorityOf(view.replicas);
  const why =
    available < needed
      ? `writes need ${needed} running datanodes, and the cluster has ${available}`
      : 'no pipeline is open yet';
  return new StoreError('Unavailable', why);
}

/** Where to read, in order of preference. Dead nodes are listed only if there is no other. */
function rankForReading(holders: readonly Holder[]): Holder[] {
  const penalty = ({ node, report }: Holder): number =>
    (isLive(node) ? 0 : 8) +
    (report.state === 'closed' ? 0 : 4) +
    (report.isCorrupt === true ? 2 : 0) +
    scatter(report.containerId, node);
  const candidates = preferring(holders, ({ node }) => node.liveness !== 'dead');
  return candidates.toSorted((a, b) => penalty(a) - penalty(b));
}

export function locate(view: ClusterView, containerId: number): ContainerLocation {
  const row = view.containers.get(containerId)?.row;
  const reported = reportedOf(view, containerId);
  const pipeline = row === undefined ? undefined : view.pipelines.get(row.pipelineId);
  // Where shards are the present encoding, a former replica is not worth a timeout.
  const replicas = inEncoding(reported, undefined).filter(
    (one) => !row?.layout || isLive(one.node),
  );
  let nodes = rankForReading(replicas).map(nodeOf);
  if (pipeline !== undefined && row?.state !== 'closed') {
    // Members may have blocks that they have not reported yet, and the leader has them first.
    const leader = leaderOf(view, pipeline);
    const order = (node: NodeState): number => (node === leader ? 0 : isLive(node) ? 1 : 2);
    const members = membersOf(view, pipeline).sort((a, b) => order(a) - order(b));
    nodes = [...new Set([...members, ...nodes])];
  } else if (row !== undefined && view.census.unreported.some(isHealthy)) {
    if (!suffices(row.layout ? reported : closedAmong(reported), row.layout)) {
      throw new StoreError('Unavailable', 'the SCM is waiting for the reports of datanodes');
    }
  }
  const shards = rankForReading(reported.filter(({ report }) => report.shard !== undefined));
  if (shards.length === 0) return { containerId, replicas: nodes.map(refOf) };
  const coded = { wholeCount: nodes.length, layouts: locateShardSets(shards, row?.layout) };
  const all = new Set([...nodes, ...shards.map(nodeOf)]);
  return { containerId, replicas: [...all].map(refOf), coded };
}
