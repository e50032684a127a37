/**
 * The one view of a container from which every decision about it is made. Its blocks may be in
 * replicas and in several shard sets at once. The row names the *present* encoding, which the SCM
 * keeps whole, and perhaps a *planned* one. Any other is a *former* encoding, which is read and
 * copied from until it is deleted (spec: O-55). Pure.
 */
import { shardIdsOf } from '../../model/pieces.js';
import type { AbsentReplica, ReplicaReport } from '../../rpc/api/heartbeat-api.js';
import { mix } from '../nodes/census.js';
import { type ContainerRow, keptAfterOf } from '../state/rows.js';
import {
  type ClusterView,
  type ContainerState,
  type Holder,
  isLive,
  isServing,
  membersOf,
  type NodeState,
} from '../state/state.js';
import { closedAmong, type Encoding, inEncoding } from './encodings.js';

/** A node that gets a shard, or under the container's own id a replica. */
export interface Target {
  readonly node: NodeState;
  readonly id: number;
}

export interface Holders {
  readonly view: ClusterView;
  readonly container: Readonly<ContainerState>;
  readonly row: ContainerRow;
  /** Every reported replica and shard, also on nodes that have died since. */
  readonly all: readonly Holder[];
  readonly live: readonly Holder[];
  /** The live ones that take no more writes, and that a build may read. They may be corrupt. */
  readonly sources: readonly Holder[];
  /** The live, closed ones that lack no block which the others could supply. */
  readonly latest: readonly Holder[];
  /** Those of them that are not corrupt. */
  readonly intact: readonly Holder[];
  /** Members of its pipeline that have it open, or will get it from the log. */
  readonly writing: readonly NodeState[];
  /** The copies that are running. */
  readonly copying: readonly Target[];
}

const withOwnId = (view: ClusterView, id: number): Holder[] =>
  view.index.of(id).sort((a, b) => a.node.ordinal - b.node.ordinal);

/** The reported replicas of a container, and then its shards. */
export function reportedOf(view: ClusterView, containerId: number): Holder[] {
  const replicas = withOwnId(view, containerId);
  if (!view.shards.has(containerId)) return replicas;
  const shards: Holder[] = [];
  for (const id of [...view.shards.idsOf(containerId)].sort((a, b) => a - b)) {
    shards.push(...withOwnId(view, id));
  }
  return replicas.concat(shards.filter(({ report }) => report.shard?.ownerId === containerId));
}

/** The id of a container, and those of its shards. */
export const idsOf = (view: ClusterView, id: number): number[] => [id, ...view.shards.idsOf(id)];

/** The container that a replica or a shard has blocks of. */
export const ownerIdOf = ({ shard, containerId }: AbsentReplica): number =>
  shard?.ownerId ?? containerId;

export function holdersOf(view: ClusterView, container: ContainerState): Holders {
  const { row } = container;
  const all = reportedOf(view, row.id);
  const live = all.filter(({ node }) => isLive(node));
  const sources = live.filter(({ report }) => report.state !== 'open' && canCatchUp(row, report));
  const isReplicated = row.layout === undefined;
  const replicas = isReplicated ? latestReplicas(row, inEncoding(live, undefined)) : [];
  const latest = closedAmong(live).filter((one) =>
    isReplicated && one.report.shard === undefined
      ? replicas.includes(one)
      : sources.includes(one) && !lacksBlocks(sources, one),
  );
  const intact = latest.filter(({ report }) => report.isCorrupt !== true);
  const writing = isReplicated ? writersOf(view, container) : [];
  const copying: Target[] = [];
  for (const id of idsOf(view, row.id)) {
    for (const node of view.copies.targetsOf(id)) {
      if (node.liveness !== 'dead') copying.push({ node, id });
    }
  }
  return { view, container, row, all, live, sources, latest, intact, writing, copying };
}

/** The same view, with the holders of one encoding alone. */
export function narrow(holders: Holders, encoding: Encoding): Holders {
  const { view, row } = holders;
  if (encoding === undefined && !view.shards.has(row.id)) return holders;
  const ids = encoding === undefined ? [row.id] : shardIdsOf(encoding);
  return {
    ...holders,
    all: inEncoding(holders.all, encoding),
    live: inEncoding(holders.live, encoding),
    sources: inEncoding(holders.sources, encoding),
    latest: inEncoding(holders.latest, encoding),
    intact: inEncoding(holders.intact, encoding),
    copying: holders.copying.filter(({ id }) => ids.includes(id)),
  };
}

/**
 * The nodes of a replicated container that is at rest (see `reviews.ts`), and otherwise undefined.
 * A full review would find such a container healthy, and would give no node any work.
 */
export function holdersAtRest(view: ClusterView, { row }: ContainerState): NodeState[] | undefined {
  if (row.state !== 'closed' || row.droppedDeletion !== row.lastDeletion) return undefined;
  if (view.moves.has(row.id) || view.shards.has(row.id) || row.layout) return undefined;
  const nodes = view.index.holdersIfEqual(row.id, row.lastDeletion);
  if (nodes?.length !== view.replicas || view.copies.targetsOf(row.id).length > 0) return undefined;
  return nodes.every(isServing) ? nodes : undefined;
}

/**
 * Orders closed replicas by their last commit. One that was closed by force has a negative rank,
 * since only the others are sure to have every acknowledged block.
 */
export function rankOf(row: ContainerRow, { commitSequenceId }: ReplicaReport): number {
  const forced = row.forced?.commitSequenceIds ?? [];
  const position = forced.indexOf(commitSequenceId);
  return position < 0 ? commitSequenceId : position - forced.length;
}

/** The log still has every deletion that the holder lacks. */
export const canCatchUp = (row: ContainerRow, report: ReplicaReport): boolean =>
  report.deletionSequence >= keptAfterOf(row);

/**
 * Whether `a` may have a block that `b` lacks. That can be told only when both have applied the
 * same deletions. Of two different sets of one size, each has such a block.
 */
export function mayHaveMore(a: ReplicaReport, b: ReplicaReport): boolean {
  if (a.deletionSequence !== b.deletionSequence) return false;
  const areReplicas = a.shard === undefined && b.shard === undefined;
  const surplus = a.blockCount - b.blockCount || (areReplicas ? a.usedBytes - b.usedBytes : 0);
  if (surplus !== 0) return surplus > 0;
  return a.idSum !== undefined && b.idSum !== undefined && a.idSum !== b.idSum;
}

export const disagree = ({ sources }: Holders): boolean =>
  sources.some((a) => sources.some((b) => mayHaveMore(a.report, b.report)));

/**
 * Whether a build could give a holder more blocks. A write that failed halfway leaves pieces that
 * can never be decoded, so shards may differ until that block is deleted. A holder that was built
 * from the sources as they are now reports their fingerprint, and has all that it can get.
 */
function lacksBlocks(sources: readonly Holder[], { node, report }: Holder): boolean {
  if (!sources.some((other) => mayHaveMore(other.report, report))) return false;
  return report.stamp !== fingerprintOf(sources, { node, id: report.containerId });
}

/** After a restore, a shard may have a block that replicas deleted in a history that is gone. */
export const lacksBlocksOfShards = ({ sources }: Holders, one: Holder): boolean =>
  sources.some(({ report }) => report.shard && mayHaveMore(report, one.report)) &&
  lacksBlocks(sources, one);

/** Names what the sources hold, apart from the target itself. */
export function fingerprintOf(sources: readonly Holder[], target?: Target): number {
  let sum = 0;
  for (const { node, report } of sources) {
    if (node === target?.node && report.containerId === target.id) continue;
    const content = mix(report.blockCount, report.idSum ?? 0);
    sum = (sum + mix(mix(report.containerId, node.seed), content)) >>> 0;
  }
  return sum;
}

/** Each shard has a row for every acknowledged block, so one closed and empty holder shows this. */
export function hasNoBlocks({ row, all, sources }: Holders): boolean {
  if (all.some(({ report }) => report.blockCount > 0)) return false;
  return row.state !== 'closed' || closedAmong(sources).length > 0;
}

/**
 * A pipeline's log orders its replicas. Among those at one commit, the fullest are the latest
 * (spec: O-7). Where two each have a block that the other lacks, either may go first, since a
 * repair leaves the other with the union.
 */
function latestReplicas(row: ContainerRow, live: readonly Holder[]): readonly Holder[] {
  const closed = closedAmong(live);
  const topRank = Math.max(...closed.map(({ report }) => rankOf(row, report)));
  const top = closed.filter(({ report }) => rankOf(row, report) === topRank);
  const isAhead = (a: ReplicaReport, b: ReplicaReport): boolean =>
    mayHaveMore(a, b) && (!mayHaveMore(b, a) || (a.idSum ?? 0) > (b.idSum ?? 0));
  const fullest = top.filter((one) => !top.some(({ report }) => isAhead(report, one.report)));
  return preferring(fullest, ({ report }) => canCatchUp(row, report));
}

function writersOf(view: ClusterView, { row, sinceMs }: ContainerState): NodeState[] {
  const pipeline = view.pipelines.get(row.pipelineId);
  if (pipeline === undefined) return [];
  return membersOf(view, pipeline).filter((node) => {
    if (node.liveness === 'dead' || !node.pipelines.has(row.pipelineId)) return false;
    const report = node.replicas.get(row.id);
    if (report !== undefined) return report.state === 'open';
    if (node.pipelines.get(row.pipelineId)?.failure !== undefined) return false;
    if (row.state !== 'closed' || !isLive(node)) return true;
    return view.nowMs < Math.max(sinceMs, node.returnedAtMs) + view.settings.closeTimeoutMs;
  });
}

/** The items that pass the test, or all if none does. */
export function preferring<Item>(
  items: readonly Item[],
  test: (item: Item) => boolean,
): readonly Item[] {
  const preferred = items.filter(test);
  return preferred.length > 0 ? preferred : items;
}
