/** Decides how healthy a container is, and which losses a coded one would survive. Pure. */
import type { ShardSet } from '../../model/pieces.js';
import { domainsAmong, driveOf } from '../../rpc/api/drives.js';
import type { ContainerStatus } from '../../rpc/api/scm-api.js';
import { groupBy } from '../nodes/census.js';
import {
  type CodedCondition,
  type Holder,
  isHealthy,
  isInService,
  isLive,
  leaderOf,
  MAX_REPLICAS,
  membersOf,
  type NodeState,
  nodeOf,
} from '../state/state.js';
import {
  anySuffices,
  countParts,
  inEncoding,
  wantedParts,
  wholeBytesOf,
  withoutPlanned,
} from './encodings.js';
import { canCatchUp, type Holders, hasNoBlocks } from './holders.js';

export interface Condition {
  readonly health: ContainerStatus['health'];
  /** The running nodes that have an intact replica, or are writing one and keep up. */
  readonly holders: readonly NodeState[];
  /** It has enough parts to be read, and too few of them are free of corruption. */
  readonly isCorrupt: boolean;
}

export function conditionOf(holders: Holders): Condition {
  const { view, row, all } = holders;
  const { layout } = row;
  // An empty shard set has nothing to lose, and a node that has yet to report may hold any shard.
  if (layout && (hasNoBlocks(holders) || view.census.unreported.some(isHealthy))) {
    return { health: 'healthy', holders: [], isCorrupt: false };
  }
  const sound = soundOf(holders);
  const replicas = layout ? [] : [...new Set([...sound.map(nodeOf), ...expectedOf(holders)])];
  const serving = sound.filter(({ node }) => isInService(node));
  const count = layout ? countParts(serving, layout) : replicas.filter(isInService).length;
  const wanted = wantedParts(view, layout);
  const reachable = all.filter(({ node }) => isHealthy(node));
  let health: Condition['health'] = 'healthy';
  if (withoutPlanned(reachable, row).length > wanted) health = 'overReplicated';
  if (count < wanted) health = 'underReplicated';
  if (replicas.length === 0 && !anySuffices(reachable)) health = 'missing';
  // The finding for replicas says that every one is corrupt, so those that are away count too.
  const uncorrupted = (layout ? reachable : all).filter(({ report }) => report.isCorrupt !== true);
  const isCorrupt =
    health === 'underReplicated' && replicas.length === 0 && !anySuffices(uncorrupted);
  return { health, holders: replicas.filter(isLive), isCorrupt };
}

/** The parts of the present encoding that are intact, only briefly away, or open shards. */
function soundOf({ row, all, intact }: Holders): Holder[] {
  return inEncoding(all, row.layout).filter((one) => {
    const { node, report } = one;
    if (!isHealthy(node) || report.isCorrupt === true) return false;
    if (report.state === 'open') return report.shard !== undefined;
    const isAway = !isLive(node) && report.state === 'closed' && canCatchUp(row, report);
    return isAway || intact.includes(one);
  });
}

/** The nodes that count for a replica because they keep up with its log, or have yet to report. */
function expectedOf(holders: Holders): NodeState[] {
  const { view, row } = holders;
  const pipeline = view.pipelines.get(row.pipelineId);
  const leader = pipeline && leaderOf(view, pipeline);
  const laggingIds = leader?.pipelines.get(row.pipelineId)?.laggingIds ?? [];
  const writing = holders.writing.filter(
    (node) =>
      mayHave(holders, node) &&
      node.replicas.get(row.id)?.isCorrupt !== true &&
      node.pipelines.get(row.pipelineId)?.failure === undefined &&
      !laggingIds.includes(node.row.id),
  );
  const members = pipeline === undefined ? [] : membersOf(view, pipeline);
  const unreported =
    row.state === 'closed'
      ? view.census.unreported.slice(0, MAX_REPLICAS)
      : members.filter((node) => !node.hasReported);
  return [...writing, ...unreported].filter(isHealthy);
}

/** Whether a member that is expected to get a container from its log may have all of it already. */
function mayHave({ view, container, row, all }: Holders, node: NodeState): boolean {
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

/** What `status` and `safe-to-stop` need to know of a container whose present encoding is `set`. */
export function codedConditionOf(
  holders: Holders,
  set: ShardSet,
  builders: readonly NodeState[],
): CodedCondition {
  // A second holder of a shard is about to be deleted, and so does not count.
  const running = soundOf(holders).filter(({ node }) => isLive(node));
  const shards = [...new Map(running.map((one) => [one.report.containerId, one])).values()];
  const margin = hasNoBlocks(holders) ? Number.POSITIVE_INFINITY : shards.length - set.k;
  const survived = (groups: readonly Holder[][]): number => {
    if (margin < 0 || !Number.isFinite(margin)) return Math.max(-1, margin);
    const largestFirst = groups.map(({ length }) => length).sort((a, b) => b - a);
    let lost = 0;
    for (const [count, length] of largestFirst.entries()) {
      lost += length;
      if (lost > margin) return count;
    }
    return groups.length;
  };
  const needed = <Key>(groups: Map<Key | undefined, Holder[]>): Key[] =>
    [...groups].flatMap(([key, { length }]) => (key !== undefined && length > margin ? [key] : []));
  const byNode = groupBy(shards, nodeOf);
  const onNodes = [...byNode.values()];
  const dividedBy = (keyOf: (one: Holder) => string | undefined): Holder[][] =>
    onNodes.flatMap((own) => [...groupBy(own, keyOf).values()]);
  const onDrives = dividedBy(({ node, report }) => {
    const disk = node.disks.find(({ id }) => id === report.diskId);
    return disk ? driveOf(disk) : report.diskId;
  });
  const nodes = survived(onNodes);
  return {
    survives: { nodes, disks: survived(onDrives) },
    isCrowded: nodes === 0 && survived(dividedBy(({ report }) => report.diskId)) > 0,
    spreadsOver: byNode.size === 1 && Number.isFinite(margin) ? spreadsOver(shards) : Infinity,
    neededNodes: needed(byNode),
    neededZones: needed(groupBy(shards, ({ node }) => node.row.zone)),
    builders,
    wholeBytes: wholeBytesOf(holders.all),
    storedBytes: sumOf(inEncoding(holders.live, set).map(({ report }) => report.usedBytes)),
  };
}

/** The fewest drives on which none would need as many of a node's shards as one has now. */
function spreadsOver(shards: readonly Holder[]): number {
  const disks = shards[0]?.node.disks ?? [];
  const domainOf = domainsAmong(disks);
  const byDomain = groupBy(shards, ({ report }) => {
    const disk = disks.find(({ id }) => id === report.diskId);
    return disk ? domainOf(disk) : report.containerId;
  });
  const most = Math.max(...[...byDomain.values()].map(({ length }) => length));
  return Math.ceil(shards.length / (most - 1));
}

const sumOf = (numbers: readonly number[]): number => numbers.reduce((sum, one) => sum + one, 0);
