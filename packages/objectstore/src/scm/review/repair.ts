/** Decides where a closed container is copied to, and which of its replicas are deleted. Pure. */
import { shareOf } from '../../model/balance.js';
import type { ContainerStatus } from '../../rpc/api/scm-api.js';
import { countZones, spread, zoneOf } from '../placement/zones.js';
import { sampleOf } from '../state/census.js';
import {
  isHealthy,
  isInService,
  isLive,
  leaderOf,
  MAX_REPLICAS,
  membersOf,
  type NodeState,
  type ReplicasToKeep,
} from '../state/state.js';
import {
  type ContainerReplicas,
  canCatchUp,
  preferring,
  type Replica,
  scatter,
} from './replicas.js';

const nodeOf = ({ node }: Replica): NodeState => node;

/** Replicas on nodes that are away but not dead. They are not replaced yet. */
function absent({ all }: ContainerReplicas): Replica[] {
  return all.filter(
    ({ node, report }) => !isLive(node) && node.liveness !== 'dead' && report.isCorrupt !== true,
  );
}

/**
 * A node that has yet to report may hold any container. The census lists first those that count for
 * the most, and no decision needs more of them than there can be replicas.
 */
const firstUnreported = ({ unreported }: ContainerReplicas): readonly NodeState[] =>
  unreported.slice(0, MAX_REPLICAS);

/**
 * A node in maintenance that counts as a holder although it is dead. There is at most one, so that
 * all other replicas are kept up (spec: O-44). One that this leader has never heard from may hold
 * any container.
 */
function excused({ view, row }: ContainerReplicas): NodeState[] {
  const mayHold = (node: NodeState): boolean => {
    const report = node.replicas.get(row.id);
    return report === undefined ? !node.hasReported : report.isCorrupt !== true;
  };
  const away = view.census.paused.filter((node) => node.liveness === 'dead' && isInService(node));
  return away.filter(mayHold).slice(0, 1);
}

/** The nodes that should copy the container now. A bad replica is repaired where it is. */
export function chooseTargets(replicaSet: ContainerReplicas): NodeState[] {
  const { view, row, all, latest, intact, writing, replicating } = replicaSet;
  if (row.state !== 'closed' || latest[0] === undefined) return [];
  const settled = [...intact.map(nodeOf), ...writing, ...replicating.filter(isHealthy)];
  const holders = new Set(settled.filter(isInService));
  const lacking = view.replicas - [...holders].filter(isLive).length;
  if (lacking <= 0) return [];

  const { usedBytes } = latest[0].report;
  const mayCopy = (node: NodeState, localBytes: number, reserveBytes: number): boolean => {
    if (!isLive(node) || !isInService(node) || holders.has(node)) return false;
    if (node.foreign.has(row.id)) return false;
    if ((node.replicationFailures.get(row.id)?.retryAtMs ?? 0) > view.nowMs) return false;
    return node.freeBytes >= usedBytes - localBytes + reserveBytes;
  };
  const inPlace = all
    .filter(({ node, report }) => report.state !== 'open' && mayCopy(node, report.usedBytes, 0))
    .map(nodeOf)
    .slice(0, lacking);
  const expected = [...inPlace, ...absent(replicaSet).map(nodeOf), ...firstUnreported(replicaSet)];
  for (const node of expected) if (isInService(node)) holders.add(node);
  for (const node of excused(replicaSet)) holders.add(node);
  const count = view.replicas - holders.size;
  if (count <= 0) return inPlace;

  const isCandidate = (node: NodeState): boolean =>
    mayCopy(node, 0, view.settings.minFreeBytes) && !all.some((one) => one.node === node);
  const known = [...holders].filter((node) => node.hasReported);
  return [...inPlace, ...chooseFresh(replicaSet, { known, count, isCandidate })];
}

interface Wanted {
  /** The nodes that have the container, or will have it. */
  readonly known: readonly NodeState[];
  readonly count: number;
  isCandidate(node: NodeState): boolean;
}

function chooseFresh({ view, row }: ContainerReplicas, wanted: Wanted): NodeState[] {
  const { known, count, isCandidate } = wanted;
  const { census } = view;
  const candidates = new Set(sampleOf(census.eligible, row.id).filter(isCandidate));
  if (candidates.size < count) {
    for (const node of census.roomiest.filter(isCandidate)) candidates.add(node);
  }
  if (census.zoneCount > 0 && countZones([...known, ...candidates]) < view.replicas) {
    // The sample may have missed a small zone.
    const held = known.map(zoneOf);
    for (const [zone, nodes] of census.eligibleByZone) {
      if (held.includes(zone)) continue;
      for (const node of sampleOf(nodes, row.id).filter(isCandidate)) candidates.add(node);
    }
  }
  // Each node's chance is in proportion to its free space.
  const ranked = [...candidates]
    .map((node) => ({ node, cost: -Math.log(scatter(row.id, node)) / node.freeBytes }))
    .sort((a, b) => a.cost - b.cost)
    .map(({ node }) => node);
  return spread(ranked, count, known);
}

/**
 * The target becomes equal to the first source that answers, so all must have the latest content.
 * Only a target that is its own first source may take single blocks from any replica.
 */
export function chooseSources(
  { row, live, latest, intact }: ContainerReplicas,
  target: NodeState,
): NodeState[] {
  const others = (replicas: readonly Replica[]): NodeState[] =>
    replicas
      .map(nodeOf)
      .filter((node) => node !== target)
      .sort((a, b) => scatter(row.id, a) - scatter(row.id, b));
  const sources = [...others(intact), ...others(latest)];
  const isOwnSource = latest.some(({ node }) => node === target);
  return [...new Set(isOwnSource ? [target, ...sources, ...others(live)] : sources)];
}

/** The replicas that stay, if the container has more than it needs. */
export function chooseReplicasToKeep(replicaSet: ContainerReplicas): ReplicasToKeep | undefined {
  const { view, row, container, live, intact, replicating } = replicaSet;
  if (live.length <= view.replicas || replicating.length > 0) return undefined;
  const nodes = intact.map(nodeOf).filter(isInService);
  if (nodes.length < view.replicas) return undefined;
  const { toKeep } = container;
  const isStillIntact = (id: string): boolean =>
    nodes.some((node) => node.row.id === id && node.returnedAtMs <= (toKeep?.sinceMs ?? 0));
  if (toKeep?.nodeIds.length === view.replicas && toKeep.nodeIds.every(isStillIntact))
    return toKeep;
  const leaving = view.moves.get(row.id)?.from;
  nodes.sort(
    (a, b) =>
      Number(a === leaving) - Number(b === leaving) ||
      shareOf(a.usage) - shareOf(b.usage) ||
      b.freeBytes - a.freeBytes,
  );
  return { nodeIds: spread(nodes, view.replicas).map(({ row }) => row.id), sinceMs: view.nowMs };
}

/**
 * The nodes that should delete their replica now. Each node whose replica stays must have confirmed
 * it just now, and long enough after it was chosen for any earlier command to delete it to have
 * taken effect. A node that deletes first reads the replicas that stay, which a node of the first
 * release does not.
 */
export function chooseExcess(
  { view, live }: ContainerReplicas,
  toKeep: ReplicasToKeep,
): NodeState[] {
  const { trimDelayMs, heartbeatMs } = view.settings;
  const notBeforeMs = Math.max(toKeep.sinceMs + trimDelayMs, view.nowMs - 2 * heartbeatMs);
  if (toKeep.nodeIds.some((id) => (view.nodes.get(id)?.heardAtMs ?? -1) < notBeforeMs)) return [];
  return live
    .filter(({ node, report }) => report.state !== 'open' && !toKeep.nodeIds.includes(node.row.id))
    .map(nodeOf)
    .filter(({ level }) => level >= 2);
}

export interface Condition {
  readonly health: ContainerStatus['health'];
  /** The running nodes that have it intact, or are writing it and keep up. */
  readonly holders: readonly NodeState[];
  /** It has replicas, and each is corrupt. */
  readonly isCorrupt: boolean;
}

/** Whether a member that is expected to get a container from its log may have all of it already. */
function mayHave({ view, container, row, all }: ContainerReplicas, node: NodeState): boolean {
  const own = node.replicas.get(row.id);
  if (!node.hasReported) return true;
  const isBehind = all.some(({ report }) => report.commitSequenceId > (own?.commitSequenceId ?? 0));
  const member = view.pipelines
    .get(row.pipelineId)
    ?.row.members.find(({ id }) => id === node.row.id);
  // The log is still sent to its former address.
  if (isBehind && member?.address !== node.row.address) return false;
  // The reports of a container that is being written always differ.
  if (own !== undefined && row.state !== 'closed') return true;
  const { closeTimeoutMs, heartbeatMs } = view.settings;
  // The pipeline's leader may not have had the time to report it as lagging.
  const wasAway = view.nowMs < node.returnedAtMs + closeTimeoutMs;
  // A member that keeps up would have reported all of a closed one with its next heartbeat.
  const isOverdue = row.state === 'closed' && node.heardAtMs >= container.sinceMs + heartbeatMs;
  if (isBehind && (wasAway || isOverdue)) return false;
  return own !== undefined || !isOverdue;
}

export function conditionOf(replicaSet: ContainerReplicas): Condition {
  const { view, row, all, intact } = replicaSet;
  const reachable = all.filter(({ node }) => isHealthy(node));
  const pipeline = view.pipelines.get(row.pipelineId);
  const leader = pipeline && leaderOf(view, pipeline);
  const laggingIds = leader?.pipelines.get(row.pipelineId)?.laggingIds ?? [];
  const writing = replicaSet.writing.filter(
    (node) =>
      mayHave(replicaSet, node) &&
      node.replicas.get(row.id)?.isCorrupt !== true &&
      node.pipelines.get(row.pipelineId)?.failure === undefined &&
      !laggingIds.includes(node.row.id),
  );
  let counted: NodeState[];
  if (row.state === 'closed') {
    const sound = absent(replicaSet).filter(
      ({ report }) => report.state === 'closed' && canCatchUp(row, report),
    );
    counted = [...[...intact, ...sound].map(nodeOf), ...writing, ...firstUnreported(replicaSet)];
  } else {
    const members = pipeline === undefined ? [] : membersOf(view, pipeline);
    counted = members.filter((node) => !node.hasReported || writing.includes(node));
  }
  const healthy = [...new Set(counted)].filter(isHealthy);
  const holders = healthy.filter(isLive);
  const isCorrupt =
    healthy.length === 0 && all.length > 0 && all.every(({ report }) => report.isCorrupt === true);
  let health: Condition['health'] = reachable.length > view.replicas ? 'overReplicated' : 'healthy';
  if (healthy.filter(isInService).length < view.replicas) health = 'underReplicated';
  if (healthy.length === 0 && reachable.length === 0) health = 'missing';
  return { health, holders, isCorrupt };
}

/** Where to read, in order of preference. Dead nodes are listed only if there is no other. */
export function rankForReading(replicas: readonly Replica[]): NodeState[] {
  return sortForReading(preferring(replicas, ({ node }) => node.liveness !== 'dead')).map(nodeOf);
}

export function sortForReading(replicas: readonly Replica[]): Replica[] {
  const penalty = ({ node, report }: Replica): number =>
    (isLive(node) ? 0 : 8) +
    (report.state === 'closed' ? 0 : 4) +
    (report.isCorrupt === true ? 2 : 0) +
    scatter(report.containerId, node);
  return replicas.toSorted((a, b) => penalty(a) - penalty(b));
}
