/** Decides where each shard of a shard set stays, is repaired, or goes (spec: O-53). Pure. */
import { type ShardSet, sameShardSet, shardIdsOf } from '../../model/pieces.js';
import type { Code } from '../../model/redundancy.js';
import { capacityOf, domainOf, leavesSpaceForUploads } from '../coding/domains.js';
import { drawOf, groupBy, sampleOf } from '../nodes/census.js';
import { closedAmong, isWhole, wholeBytesOf, withId } from '../review/encodings.js';
import { type Holders, narrow, type Target } from '../review/holders.js';
import {
  type ClusterView,
  type Holder,
  isInService,
  isPaused,
  isServing,
  mayCopy,
  type NodeState,
  nodeOf,
} from '../state/state.js';
import { excused } from './replica-placement.js';
import { zoneOf } from './zones.js';

/** With more nodes than this, a shard goes to the best of a sample. */
const FEW_NODES = 64;

const countOn = (holders: readonly Holder[], node: NodeState): number =>
  holders.filter((one) => one.node === node).length;

/** The nodes that hold, or will hold, the other shards of a shard set. */
export class Spread {
  readonly #view: ClusterView;
  readonly #code: Code;
  readonly #nodes: NodeState[];
  /** The disk of each of them, where it is known. */
  readonly #diskIds: (string | undefined)[];

  constructor(view: ClusterView, code: Code, nodes: readonly NodeState[] = []) {
    this.#view = view;
    this.#code = code;
    this.#nodes = [...nodes];
    this.#diskIds = nodes.map(() => undefined);
  }

  add(node: NodeState, diskId?: string): void {
    this.#nodes.push(node);
    this.#diskIds.push(diskId);
  }

  fits(node: NodeState): boolean {
    const held = this.#heldBy(node);
    return capacityOf(this.#view, this.#code, node, held) > 0;
  }

  /** Whether the rebuild of a shard of this size leaves the node space for uploads. */
  sparesUploads(node: NodeState, bytes: number): boolean {
    if (domainOf(this.#view, this.#code) === 'node') return true;
    return leavesSpaceForUploads(this.#view, node, this.#heldBy(node), bytes);
  }

  /**
   * How much one more shard on a node would crowd the set. Where no placement survives the loss of
   * a node, the shards stay together, so that they depend on one node and not on several.
   */
  costOf(node: NodeState): number {
    const onNode = this.#countOn(node);
    if (domainOf(this.#view, this.#code) === 'disk') return -onNode;
    const inZone = this.#nodes.filter((one) => zoneOf(one) === zoneOf(node)).length;
    return (onNode >= this.#code.m ? 10_000 * onNode : 0) + 100 * inZone + onNode;
  }

  /** The best node for a new shard of this size. Among equals, chance follows the free space. */
  choose(
    id: number,
    bytes: number,
    isAllowed: (node: NodeState) => boolean,
  ): NodeState | undefined {
    const isCandidate = (node: NodeState): boolean =>
      mayCopy(this.#view, node, id, bytes) && this.fits(node) && isAllowed(node);
    return candidatesFor(this.#view, id)
      .filter(isCandidate)
      .sort(
        (a, b) =>
          Number(isPaused(a)) - Number(isPaused(b)) ||
          this.costOf(a) - this.costOf(b) ||
          drawOf(id, a) - drawOf(id, b),
      )[0];
  }

  #heldBy(node: NodeState): (string | undefined)[] {
    return this.#diskIds.filter((_, n) => this.#nodes[n] === node);
  }

  #countOn(node: NodeState): number {
    return this.#nodes.filter((one) => one === node).length;
  }
}

/** A node that is too full for uploads may still have the space that is reserved for shards. */
export function candidatesFor({ nodes, census }: ClusterView, id: number): NodeState[] {
  if (nodes.size <= FEW_NODES) return [...nodes.values()].filter(isServing);
  const zones = census.zoneCount > 0 ? [...census.eligibleByZone.values()].slice(0, FEW_NODES) : [];
  const samples = [census.eligible, ...zones].flatMap((some) => sampleOf(some, id));
  return [...new Set([...samples, ...census.emptiest])];
}

/** About the size of one shard. Small blocks are whole in `m + 1` of the shards. */
export function shardBytesOf(all: readonly Holder[], set: Code & Partial<ShardSet>): number {
  const known = all.filter(({ report }) => report.shard && report.shard.firstId === set.firstId);
  const sizes = known.map(({ report }) => report.usedBytes);
  return sizes.length > 0 ? Math.max(...sizes) : Math.ceil(wholeBytesOf(all) / set.k);
}

/**
 * The shards that should be built now. A bad shard is repaired where it is, and one whose node is
 * away or in maintenance is not replaced. `isWaiting` tells that a build runs, or that such a shard
 * is waited for.
 */
export function placeShards(
  holders: Holders,
  set: ShardSet,
): { readonly targets: Target[]; readonly isWaiting: boolean } {
  const own = narrow(holders, set);
  const { view, sources, copying } = own;
  const spread = new Spread(view, set);
  const intact = own.intact.filter(({ node }) => isInService(node));
  const isAwaited = ({ node }: Holder): boolean =>
    isInService(node) && (node.liveness !== 'dead' || excused(own).includes(node));
  // Of two bad holders of a shard, the one that is repaired stays.
  const byCrowding = (a: Holder, b: Holder): number =>
    countOn(own.all, a.node) - countOn(own.all, b.node);
  const awaitedOf = (id: number): Holder | undefined =>
    [...withId(sources, id).sort(byCrowding), ...withId(own.all, id)].find(isAwaited);
  const targets: Target[] = [];
  const homeless: number[] = [];
  let isWaiting = copying.length > 0;
  for (const id of shardIdsOf(set).filter((one) => withId(intact, one).length === 0)) {
    const builder = copying.find((one) => one.id === id);
    const holder = builder === undefined ? awaitedOf(id) : undefined;
    const node = (builder ?? holder)?.node;
    if (node === undefined) homeless.push(id);
    else spread.add(node, node.replicas.get(id)?.diskId);
    if (holder === undefined) continue;
    const isRepairable = sources.includes(holder) && mayCopy(view, holder.node, id, 0);
    if (isRepairable && holder.node.knowsShards) targets.push({ node: holder.node, id });
    else isWaiting = true;
  }
  // A node that has yet to report may hold any shard.
  if (view.census.unreported.length > 0) return { targets, isWaiting: true };
  if (homeless.length === 0) return { targets, isWaiting };
  chooseShards(view, spread, intact);
  const bytes = shardBytesOf(holders.all, set) + view.settings.minFreeBytes;
  // A conversion frees space when it ends.
  const isRebuild = sameShardSet(set, holders.row.layout);
  const hasSpace = (node: NodeState): boolean => !isRebuild || spread.sparesUploads(node, bytes);
  for (const id of homeless) {
    const node = spread.choose(id, bytes, (one) => !one.replicas.has(id) && hasSpace(one));
    if (node === undefined) continue;
    spread.add(node);
    targets.push({ node, id });
  }
  return { targets, isWaiting };
}

/** Takes the holder of each shard that crowds the set least, and adds it to `spread`. */
export function chooseShards(view: ClusterView, spread: Spread, all: readonly Holder[]): Holder[] {
  const byId = groupBy(all, ({ report }) => report.containerId);
  const groups = [...byId.values()].sort((a, b) => a.length - b.length);
  const isLeaving = ({ node, report }: Holder): number =>
    Number(view.moves.get(report.containerId)?.from === node);
  return groups.flatMap((holders) => {
    const [best] = holders.toSorted(
      (a, b) => spread.costOf(a.node) - spread.costOf(b.node) || isLeaving(a) - isLeaving(b),
    );
    if (best !== undefined) spread.add(best.node, best.report.diskId);
    return best ?? [];
  });
}

/** One more copy of a shard, corrupt or not, of which the set's node has too many. */
export function chooseRescue(holders: Holders, set: ShardSet): Target[] {
  const { view, sources } = narrow(holders, set);
  const serving = closedAmong(sources).filter(({ node }) => isInService(node));
  if (view.census.unreported.length > 0 || !isWhole(view, serving, set)) return [];
  const all = chooseShards(view, new Spread(view, set), serving);
  const isCrowded = all.some(({ node }) => countOn(all, node) > set.m);
  return isCrowded ? chooseImprovement({ ...holders, all }, set) : [];
}

/** One more copy of a shard that would spread a whole set better. Its holder is then excess. */
export function chooseImprovement({ view, all }: Holders, set: ShardSet): Target[] {
  const { zoneCount, isEveryNodeZoned } = view.census;
  if (domainOf(view, set) === 'disk' || (zoneCount > 0 && !isEveryNodeZoned)) return [];
  const bytes = shardBytesOf(all, set) + view.settings.minFreeBytes;
  for (const holder of all) {
    const id = holder.report.containerId;
    const spread = new Spread(view, set, all.filter((one) => one !== holder).map(nodeOf));
    const cost = spread.costOf(holder.node);
    const isBetter = (node: NodeState): boolean =>
      !isPaused(node) && !node.replicas.has(id) && spread.costOf(node) < cost;
    const node = cost > 0 ? spread.choose(id, bytes, isBetter) : undefined;
    if (node !== undefined) return [{ node, id }];
  }
  return [];
}
