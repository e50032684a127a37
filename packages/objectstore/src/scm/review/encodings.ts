/**
 * Counts holders by their encoding (spec: O-55). An encoding is a shard set, or undefined for
 * replicas. Replicas are the code with one data piece: any one of their parts gives every block
 * back, where a shard set needs `k`. Pure.
 */
import {
  type LocatedShardSet,
  type ShardSet,
  sameShardSet,
  shardIdsOf,
  shardSetOf,
} from '../../model/pieces.js';
import { widthOf } from '../../model/redundancy.js';
import type { ContainerRow } from '../state/rows.js';
import { type ClusterView, type Holder, refOf } from '../state/state.js';

export type Encoding = ShardSet | undefined;

/** Undefined for replicas, and without a plan. */
export const plannedSetOf = ({ plan }: ContainerRow): Encoding =>
  plan === 'replicas' ? undefined : plan;

export const inEncoding = (holders: readonly Holder[], encoding: Encoding): Holder[] =>
  holders.filter(({ report }) => sameShardSet(report.shard, encoding));

/** Leaves out the holders of the encoding that the container is being converted to. */
export const withoutPlanned = (holders: readonly Holder[], row: ContainerRow): Holder[] =>
  holders.filter(({ report }) => !row.plan || !sameShardSet(report.shard, plannedSetOf(row)));

export const withId = (holders: readonly Holder[], id: number): Holder[] =>
  holders.filter(({ report }) => report.containerId === id);

export const closedAmong = (holders: readonly Holder[]): Holder[] =>
  holders.filter(({ report }) => report.state === 'closed');

/** Each replica is a part. The holders of one shard are one part together. */
export function countParts(holders: readonly Holder[], encoding: Encoding): number {
  const own = inEncoding(holders, encoding);
  return encoding ? new Set(own.map(({ report }) => report.containerId)).size : own.length;
}

export const wantedParts = (view: ClusterView, encoding: Encoding): number =>
  encoding === undefined ? view.replicas : widthOf(encoding);

export const isWhole = (view: ClusterView, some: readonly Holder[], encoding: Encoding): boolean =>
  countParts(some, encoding) >= wantedParts(view, encoding);

/** The parts beyond those that give every block back. It is negative if they are too few. */
export const marginOf = (holders: readonly Holder[], encoding: Encoding): number =>
  countParts(holders, encoding) - (encoding?.k ?? 1);

export const suffices = (holders: readonly Holder[], encoding: Encoding): boolean =>
  marginOf(holders, encoding) >= 0;

export const anySuffices = (holders: readonly Holder[]): boolean =>
  holders.some(({ report }) => suffices(holders, report.shard));

export function shardSetsAmong(holders: readonly Holder[]): ShardSet[] {
  const sets: ShardSet[] = [];
  for (const { shard } of holders.map(({ report }) => report)) {
    if (shard && !sets.some((one) => sameShardSet(one, shard))) sets.push(shardSetOf(shard));
  }
  return sets;
}

/** `holders` are in order of preference. The shard set `first` comes before the others. */
export function locateShardSets(holders: readonly Holder[], first: Encoding): LocatedShardSet[] {
  const isFirst = (set: ShardSet): number => Number(sameShardSet(set, first));
  return shardSetsAmong(holders)
    .sort((a, b) => isFirst(b) - isFirst(a))
    .map((set) => ({
      ...set,
      holders: shardIdsOf(set).map((id) =>
        withId(inEncoding(holders, set), id).map(({ node }) => refOf(node)),
      ),
    }));
}

/** The size of the container's blocks. */
export const wholeBytesOf = (holders: readonly Holder[]): number =>
  Math.max(0, ...holders.map(({ report }) => report.wholeBytes ?? report.usedBytes));
