/** Sorts the replicas of one container into the classes that decisions use. Pure. */
import type { AbsentReplica, ReplicaReport } from '../../rpc/api/scm-api.js';
import { mix } from '../state/census.js';
import { type ContainerRow, keptAfterOf } from '../state/rows.js';
import {
  type ClusterView,
  type ContainerState,
  isInService,
  isLive,
  membersOf,
  type NodeState,
} from '../state/state.js';

export interface Replica {
  readonly node: NodeState;
  readonly report: ReplicaReport;
}

export interface ContainerReplicas {
  readonly view: ClusterView;
  readonly container: Readonly<ContainerState>;
  readonly row: ContainerRow;
  /** All that were reported, also by nodes that have died since. */
  readonly all: readonly Replica[];
  readonly live: readonly Replica[];
  /** The reported shards of a conversion, or left from one. They count in no other field. */
  readonly shards: readonly Replica[];
  /** The live, closed replicas with the latest content. They may be corrupt. */
  readonly latest: readonly Replica[];
  /** Those of them that are not corrupt. */
  readonly intact: readonly Replica[];
  /** Members of its pipeline that have it open, or will get it from the log. */
  readonly writing: readonly NodeState[];
  /** Nodes that are copying it. */
  readonly replicating: readonly NodeState[];
  readonly unreported: readonly NodeState[];
}

export function replicasOf(view: ClusterView, containerId: number): Replica[] {
  return view.index.of(containerId).sort((a, b) => a.node.ordinal - b.node.ordinal);
}

/** The reported shards of all layouts of a container. */
export function shardsOf(view: ClusterView, ownerId: number): Replica[] {
  return [...view.shards.idsOf(ownerId)]
    .sort((a, b) => a - b)
    .flatMap((id) => replicasOf(view, id))
    .filter(({ report }) => report.shard?.ownerId === ownerId);
}

/** The container that a replica or a shard has blocks of. */
export const ownerIdOf = ({ shard, containerId }: AbsentReplica): number =>
  shard?.ownerId ?? containerId;

/** Whether it has shards, or is planned to have some. */
export const hasShards = (view: ClusterView, row: ContainerRow): boolean =>
  view.shards.has(row.id) || row.layout !== undefined;

/**
 * The holders of a container that is at rest (see `reviews.ts`), and otherwise undefined. A full
 * review would find such a container healthy, and would give no node any work.
 */
export function holdersAtRest(view: ClusterView, { row }: ContainerState): NodeState[] | undefined {
  if (row.state !== 'closed' || row.droppedDeletion !== row.lastDeletion) return undefined;
  if (view.moves.has(row.id) || hasShards(view, row)) return undefined;
  const holders = view.index.holdersIfEqual(row.id, row.lastDeletion);
  if (holders?.length !== view.replicas || view.copies.targetsOf(row.id).length > 0) {
    return undefined;
  }
  return holders.every((node) => isLive(node) && isInService(node)) ? holders : undefined;
}

/**
 * Orders closed replicas by content. Those that were closed by force come below any other, since
 * only the others are sure to have every acknowledged block.
 */
export function rankOf(row: ContainerRow, { commitSequenceId }: ReplicaReport): number {
  const forced = row.forced?.commitSequenceIds ?? [];
  const position = forced.indexOf(commitSequenceId);
  return position < 0 ? commitSequenceId : position - forced.length;
}

/** The log still has every deletion that the replica lacks. */
export const canCatchUp = (row: ContainerRow, report: ReplicaReport): boolean =>
  report.deletionSequence >= keptAfterOf(row);

/**
 * Whether `a` has blocks that `b` lacks, although both are closed at the same point and have
 * applied the same deletions. A replica keeps its own blocks when it is repaired, and the others
 * then fetch them. Of two different sets of one size, either may go first: the other then has the
 * union.
 */
function hasMore(a: ReplicaReport, b: ReplicaReport): boolean {
  if (a.deletionSequence !== b.deletionSequence) return false;
  const idOrder = a.idSum === undefined || b.idSum === undefined ? 0 : a.idSum - b.idSum;
  return (a.blockCount - b.blockCount || a.usedBytes - b.usedBytes || idOrder) > 0;
}

export function classifyReplicas(view: ClusterView, container: ContainerState): ContainerReplicas {
  const { row } = container;
  const all = replicasOf(view, row.id);
  const live = all.filter(({ node }) => isLive(node));
  const closed = live.filter(({ report }) => report.state === 'closed');
  const topRank = Math.max(...closed.map(({ report }) => rankOf(row, report)));
  const topRanked = closed.filter(({ report }) => rankOf(row, report) === topRank);
  const fullest = topRanked.filter(
    (one) => !topRanked.some(({ report }) => hasMore(report, one.report)),
  );
  const latest = preferring(fullest, ({ report }) => canCatchUp(row, report));
  const intact = latest.filter(({ report }) => report.isCorrupt !== true);
  const replicating = view.copies.targetsOf(row.id).filter(({ liveness }) => liveness !== 'dead');
  const { unreported } = view.census;
  const writing = writersOf(view, container);
  const shards = shardsOf(view, row.id);
  const classes = { all, live, shards, latest, intact, writing, replicating, unreported };
  return { view, container, row, ...classes };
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

/** A fixed number in (0, 1] for each pair, which spreads containers over nodes. */
export function scatter(containerId: number, node: NodeState): number {
  return (mix(containerId, node.seed) + 1) / 2 ** 32;
}
