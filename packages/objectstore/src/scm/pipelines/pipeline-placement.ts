/** Decides which pipelines to create and which to close. Pure. */

import { isWritable as takesWrites } from '../../rpc/api/drives.js';
import { countZones, spread } from '../placement/zones.js';
import { MAX_PIPELINES_PER_NODE } from '../settings.js';
import {
  type ClusterView,
  hasQuorum,
  isFull,
  isHealthy,
  isInService,
  isLive,
  isPaused,
  leaderOf,
  majorityOf,
  membersOf,
  type NodeState,
  type PipelineState,
} from '../state/state.js';

/** The pipelines that are created at a time. */
const MAX_PLACED = 32;

export interface Defect {
  readonly reason: string;
  /** The pipeline is closed even if no other can replace it. */
  readonly isFatal: boolean;
}

/** The nodes that can join a new pipeline. */
export const eligibleNodes = (view: ClusterView): readonly NodeState[] => view.census.eligible;

/** Why a pipeline that is not closing should be replaced. */
export function defectOf(view: ClusterView, pipeline: PipelineState): Defect | undefined {
  const { id, members, state } = pipeline.row;
  const fatal = (reason: string): Defect => ({ reason, isFatal: true });
  for (const { id: nodeId, address } of members) {
    const node = view.nodes.get(nodeId);
    if (node === undefined) return fatal(`${address} was removed or lost its data`);
    if (node.row.address !== address) return fatal(`${address} has a new address`);
    const report = node.pipelines.get(id);
    if (report?.failure !== undefined) return fatal(`${address} reports: ${report.failure}`);
    if (state === 'open' && node.hasReported && report === undefined) {
      return fatal(`${address} lost its log`);
    }
    if (state === 'allocated' && node.liveness !== 'responsive') {
      return fatal(`${address} went away before it opened`);
    }
  }
  const waitedMs = view.nowMs - (state === 'open' ? pipeline.leaderSeenAtMs : pipeline.sinceMs);
  if (waitedMs > view.settings.staleAfterMs) return fatal('it has no leader');
  if (members.length < majorityOf(view.replicas)) return fatal('the replica count was raised');
  const reason = weaknessOf(view, pipeline);
  return reason === undefined ? undefined : { reason, isFatal: false };
}

function weaknessOf(view: ClusterView, pipeline: PipelineState): string | undefined {
  for (const node of membersOf(view, pipeline)) {
    if (!isHealthy(node)) return `${node.row.address} is down`;
    if (!isInService(node)) return `${node.row.address} is being decommissioned`;
    if (isFull(view, node)) return `${node.row.address} is full`;
    if (isPaused(node) && view.census.hasEnoughUnpaused) {
      return `${node.row.address} is in maintenance`;
    }
  }
  const size = pipeline.row.members.length;
  if (size > view.replicas) return 'the replica count was lowered';
  if (size < view.replicas && size < eligibleNodes(view).length) return 'more nodes are available';
  if (view.census.zoneCount === 0) return undefined;
  const zones = Math.min(size, view.census.eligibleByZone.size);
  return countZones(membersOf(view, pipeline)) < zones ? 'more zones are available' : undefined;
}

/** The pipelines that take writes or soon will, and need no replacement. */
function soundPipelines(view: ClusterView): PipelineState[] {
  return [...view.pipelines.values()].filter(
    (pipeline) =>
      pipeline.row.state !== 'closing' &&
      defectOf(view, pipeline) === undefined &&
      (pipeline.row.state === 'allocated' || hasQuorum(view, pipeline)),
  );
}

class Tally {
  readonly #counts = new Map<string, number>();

  of(nodeId: string): number {
    return this.#counts.get(nodeId) ?? 0;
  }

  add(nodeId: string | undefined, amount = 1): void {
    if (nodeId !== undefined) this.#counts.set(nodeId, this.of(nodeId) + amount);
  }
}

function membershipsOf(pipelines: readonly PipelineState[]): Tally {
  const memberships = new Tally();
  for (const { row } of pipelines) for (const { id } of row.members) memberships.add(id);
  return memberships;
}

/** A node with fewer pipelines than this gets one, even if its partners have enough. */
const fairShareOf = (view: ClusterView): number => Math.ceil(view.settings.pipelinesPerNode / 2);

/** The members of each pipeline to create, the suggested leader first. */
export function placePipelines(view: ClusterView): NodeState[][] {
  const nodes = [...eligibleNodes(view)];
  const size = Math.min(view.replicas, nodes.length);
  if (size < majorityOf(view.replicas)) return [];
  const sound = soundPipelines(view);
  if (size < view.replicas) {
    // The missing node may be starting or restarting.
    if (view.nowMs < view.settings.silentAfterMs) return [];
    if (sound.some(({ row }) => row.members.length > size)) return [];
  }
  const memberships = membershipsOf(sound);
  const leaderships = new Tally();
  for (const pipeline of sound) {
    leaderships.add((leaderOf(view, pipeline)?.row ?? pipeline.row.members[0])?.id);
  }
  const load = (node: NodeState): number => memberships.of(node.row.id);
  const placed: NodeState[][] = [];
  while (placed.length < MAX_PLACED) {
    nodes.sort((a, b) => load(a) - load(b) || b.freeBytes - a.freeBytes);
    const members = spread(nodes, size);
    // The nodes of a small zone are in the pipelines of all others.
    if (members.some((node) => load(node) >= MAX_PIPELINES_PER_NODE)) break;
    const isWanted =
      members.every((node) => load(node) < view.settings.pipelinesPerNode) ||
      members.some((node) => load(node) < fairShareOf(view));
    if (!isWanted) break;
    members.sort((a, b) => leaderships.of(a.row.id) - leaderships.of(b.row.id));
    leaderships.add(members[0]?.row.id);
    for (const { row } of members) memberships.add(row.id);
    placed.push(members);
  }
  return placed;
}

/** The pipelines to close now. One that still works stays until its replacement is open. */
export function retirePipelines(view: ClusterView): Map<PipelineState, string> {
  const sound = soundPipelines(view);
  const hasReplacement = sound.some(({ row }) => row.state === 'open');
  const expectsReplacement = sound.some(({ row }) => row.state === 'allocated');
  const retired = new Map<PipelineState, string>();
  for (const pipeline of view.pipelines.values()) {
    const { state } = pipeline.row;
    const defect = state === 'closing' ? undefined : defectOf(view, pipeline);
    if (defect === undefined) continue;
    if (state === 'allocated' || hasReplacement || (defect.isFatal && !expectsReplacement)) {
      retired.set(pipeline, defect.reason);
    }
  }
  if (expectsReplacement) return retired;
  const memberships = membershipsOf(sound);
  for (const pipeline of sound) {
    const loads = pipeline.row.members.map(({ id }) => memberships.of(id));
    if (Math.max(...loads) <= view.settings.pipelinesPerNode) continue;
    if (Math.min(...loads) <= fairShareOf(view)) continue;
    for (const { id } of pipeline.row.members) memberships.add(id, -1);
    retired.set(pipeline, 'its members have enough others');
  }
  return retired;
}

/** Whether writers may be sent to it. */
export function isWritable(view: ClusterView, pipeline: PipelineState): boolean {
  return (
    pipeline.row.state === 'open' &&
    pipeline.row.members.length >= majorityOf(view.replicas) &&
    hasQuorum(view, pipeline) &&
    !membersOf(view, pipeline).some((node) => isLive(node) && isFull(view, node))
  );
}

/** Whether the group of a closing pipeline should be stopped, and its open replicas sealed. */
export function isDrained(view: ClusterView, pipeline: PipelineState): boolean {
  if (view.nowMs - pipeline.sinceMs >= view.settings.closeTimeoutMs) return true;
  if (!hasQuorum(view, pipeline)) return true;
  const members = membersOf(view, pipeline).filter(
    (node) => isHealthy(node) && (!node.hasReported || node.pipelines.has(pipeline.row.id)),
  );
  return pipeline.drainingIds.every(
    (id) =>
      !view.containers.has(id) ||
      members.every((node) => (node.replicas.get(id)?.state ?? 'open') !== 'open'),
  );
}

/** A running node without a disk that takes writes. It counts as full, but no deletion helps. */
export function nodeWithoutDisks(view: ClusterView): NodeState | undefined {
  const hasNoDisk = ({ disks }: NodeState): boolean => disks.length > 0 && !disks.some(takesWrites);
  return [...view.nodes.values()].find(
    (node) => isHealthy(node) && isInService(node) && hasNoDisk(node),
  );
}

/** Whether writes are impossible for lack of space, rather than for the moment. */
export function isClusterFull(view: ClusterView): boolean {
  const nodes = [...view.nodes.values()].filter((node) => isHealthy(node) && isInService(node));
  const withSpace = nodes.filter((node) => !isFull(view, node));
  return withSpace.length < majorityOf(view.replicas) && nodes.length >= majorityOf(view.replicas);
}
