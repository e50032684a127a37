/**
 * The forms of one container (spec: O-55). Its blocks may be in replicas and in the shards of
 * several layouts at once. One form is the present one, which is kept whole. Another may be
 * planned. All others are leftovers: they are read and copied from like any, until they are
 * retired. Pure.
 */
import {
  type Layout,
  type LocatedLayout,
  layoutOf,
  sameLayout,
  shardIdsOf,
} from '../../model/pieces.js';
import type { Sources } from '../../rpc/api/coding-api.js';
import type { ReplicaReport } from '../../rpc/api/scm-api.js';
import { canCatchUp, type Replica, replicasOf, shardsOf } from '../review/replicas.js';
import { mix } from '../state/census.js';
import type { ContainerRow } from '../state/rows.js';
import { type ClusterView, isLive, type NodeState, refOf } from '../state/state.js';

export interface Forms {
  readonly view: ClusterView;
  readonly row: ContainerRow;
  /** Every reported replica and shard, also on nodes that have died since. */
  readonly all: readonly Replica[];
  /** Those that can be copied from now. They may be corrupt. */
  readonly sources: readonly Replica[];
  /** The live, closed and intact ones that lack no block which the others could supply. */
  readonly intact: readonly Replica[];
}

export function formsOf(view: ClusterView, row: ContainerRow): Forms {
  const all = [...replicasOf(view, row.id), ...shardsOf(view, row.id)];
  const sources = all.filter(
    ({ node, report }) => isLive(node) && report.state !== 'open' && canCatchUp(row, report),
  );
  const isComplete = (one: Replica): boolean =>
    !sources.some(({ report }) => mayHaveMore(report, one.report)) ||
    one.report.stamp === stampOf(sources, one.node, one.report.containerId);
  const intact = sources.filter(
    (one) => one.report.state === 'closed' && one.report.isCorrupt !== true && isComplete(one),
  );
  return { view, row, all, sources, intact };
}

/** Two sets of blocks can be compared only when both have applied the same deletions. */
export function mayHaveMore(a: ReplicaReport, b: ReplicaReport): boolean {
  if (a.deletionSequence !== b.deletionSequence) return false;
  if (a.blockCount !== b.blockCount) return a.blockCount > b.blockCount;
  return a.idSum !== undefined && b.idSum !== undefined && a.idSum !== b.idSum;
}

export const disagree = ({ sources }: Forms): boolean =>
  sources.some((a) => sources.some((b) => mayHaveMore(a.report, b.report)));

/**
 * Names what the other sources hold. A write that failed halfway leaves pieces of a block that can
 * never be decoded, so shards may differ until that block is deleted. One that was built from the
 * others as they are now has all that it can get.
 */
export function stampOf(sources: readonly Replica[], self?: NodeState, selfId?: number): number {
  let stamp = 0;
  for (const { node, report } of sources) {
    if (node === self && report.containerId === selfId) continue;
    const content = mix(report.blockCount, report.idSum ?? 0);
    stamp = (stamp + mix(mix(report.containerId, node.seed), content)) >>> 0;
  }
  return stamp;
}

/** The replicas, or the shards of one layout. */
export const inForm = (holders: readonly Replica[], layout: Layout | undefined): Replica[] =>
  holders.filter(({ report }) => sameLayout(report.shard, layout));

export const withId = (holders: readonly Replica[], id: number): Replica[] =>
  holders.filter(({ report }) => report.containerId === id);

export const countShards = (holders: readonly Replica[]): number =>
  new Set(holders.map(({ report }) => report.containerId)).size;

/** Whether these holders have enough of a form to give every block back. */
export const suffices = (holders: readonly Replica[], layout: Layout | undefined): boolean =>
  countShards(inForm(holders, layout)) >= (layout?.k ?? 1);

export function layoutsAmong(holders: readonly Replica[]): Layout[] {
  const layouts: Layout[] = [];
  for (const { shard } of holders.map(({ report }) => report)) {
    if (shard && !layouts.some((one) => sameLayout(one, shard))) layouts.push(layoutOf(shard));
  }
  return layouts;
}

export const anySuffices = (holders: readonly Replica[]): boolean =>
  [undefined, ...layoutsAmong(holders)].some((layout) => suffices(holders, layout));

export const closedAmong = (holders: readonly Replica[]): Replica[] =>
  holders.filter(({ report }) => report.state === 'closed');

/** `holders` are in order of preference. The layout `first` comes before the others. */
export function locateLayouts(holders: readonly Replica[], first?: Layout): LocatedLayout[] {
  const isFirst = (layout: Layout): number => Number(sameLayout(layout, first));
  return layoutsAmong(holders)
    .sort((a, b) => isFirst(b) - isFirst(a))
    .map((layout) => ({
      ...layout,
      holders: shardIdsOf(layout).map((id) =>
        withId(inForm(holders, layout), id).map(({ node }) => refOf(node)),
      ),
    }));
}

export function describeSources({ row, sources }: Forms): Sources {
  const corruption = ({ report }: Replica): number => Number(report.isCorrupt === true);
  const ranked = sources.toSorted((a, b) => corruption(a) - corruption(b));
  return {
    replicas: inForm(ranked, undefined).map(({ node }) => refOf(node)),
    layouts: locateLayouts(ranked, row.layout),
  };
}

/** The size of the container's blocks. */
export const wholeBytesOf = ({ all }: Pick<Forms, 'all'>): number =>
  Math.max(0, ...all.map(({ report }) => report.wholeBytes ?? report.usedBytes));
