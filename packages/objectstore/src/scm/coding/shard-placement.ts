/** Decides where each shard of a layout stays, is repaired, or goes (spec: O-53). Pure. */
import { type Layout, shardIdsOf } from '../../model/pieces.js';
import type { Code } from '../../model/redundancy.js';
import { zoneOf } from '../placement/zones.js';
import { type Replica, scatter } from '../review/replicas.js';
import { sampleOf } from '../state/census.js';
import { type ClusterView, isInService, isLive, isPaused, type NodeState } from '../state/state.js';
import { capacityOf, domainOf } from './domains.js';
import { type Forms, inForm, wholeBytesOf, withId } from './forms.js';

/** A shard, or under the container's own id a replica, that a node should build. */
export interface Build {
  readonly node: NodeState;
  readonly id: number;
  readonly layout: Layout | undefined;
}

export interface Placement {
  /** For each shard that has one, the intact holder that stays. */
  readonly keepers: readonly Replica[];
  readonly builds: readonly Build[];
  /** A build is running, or a holder that is away is waited for. */
  readonly isBusy: boolean;
}

/** With more nodes than this, a shard goes to the best of a sample. */
const FEW_NODES = 64;

/** The nodes that hold, or will hold, the other shards of a layout. */
export class Spread {
  readonly #view: ClusterView;
  readonly #code: Code;
  readonly #nodes: NodeState[];

  constructor(view: ClusterView, code: Code, nodes: readonly NodeState[] = []) {
    this.#view = view;
    this.#code = code;
    this.#nodes = [...nodes];
  }

  add(node: NodeState): void {
    this.#nodes.push(node);
  }

  fits(node: NodeState): boolean {
    return this.#countOn(node) < capacityOf(this.#view, this.#code, node);
  }

  /**
   * How much one more shard on a node would crowd the layout. Where no placement survives the loss
   * of a node, the shards stay together, so that they depend on one node and not on several.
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
    const chance = (node: NodeState): number => -Math.log(scatter(id, node)) / node.freeBytes;
    const isCandidate = (node: NodeState): boolean =>
      mayBuild(this.#view, node, id, bytes) && this.fits(node) && isAllowed(node);
    return candidatesFor(this.#view, id)
      .filter(isCandidate)
      .sort(
        (a, b) =>
          Number(isPaused(a)) - Number(isPaused(b)) ||
          this.costOf(a) - this.costOf(b) ||
          chance(a) - chance(b),
      )[0];
  }

  #countOn(node: NodeState): number {
    return this.#nodes.filter((one) => one === node).length;
  }
}

/** A node that is too full for uploads may still have the space that is reserved for shards. */
export function candidatesFor({ nodes, census }: ClusterView, id: number): NodeState[] {
  if (nodes.size <= FEW_NODES)
    return [...nodes.values()].filter((n) => isLive(n) && isInService(n));
  const zones = census.zoneCount > 0 ? [...census.eligibleByZone.values()].slice(0, FEW_NODES) : [];
  const samples = [census.eligible, ...zones].flatMap((some) => sampleOf(some, id));
  return [...new Set([...samples, ...census.roomiest])];
}

export function mayBuild(view: ClusterView, node: NodeState, id: number, bytes: number): boolean {
  if (!isLive(node) || !isInService(node) || !node.knowsShards || node.foreign.has(id))
    return false;
  return (
    node.freeBytes >= bytes && (node.replicationFailures.get(id)?.retryAtMs ?? 0) <= view.nowMs
  );
}

/** About the size of one shard. Small blocks are whole in `m + 1` of the shards. */
export function shardBytesOf(forms: Pick<Forms, 'all'>, layout: Code & Partial<Layout>): number {
  const known = forms.all.filter(
    ({ report }) => report.shard && report.shard.firstId === layout.firstId,
  );
  const sizes = known.map(({ report }) => report.usedBytes);
  return sizes.length > 0 ? Math.max(...sizes) : Math.ceil(wholeBytesOf(forms) / layout.k);
}

export function placeShards(forms: Forms, layout: Layout): Placement {
  const { view } = forms;
  const spread = new Spread(view, layout);
  const intact = inForm(forms.intact, layout).filter(({ node }) => isInService(node));
  const ids = shardIdsOf(layout);
  const lacking = ids.filter((id) => withId(intact, id).length === 0);
  const builds: Build[] = [];
  let isBusy = ids.some((id) => buildersOf(view, id).length > 0);
  const homeless: number[] = [];
  for (const id of lacking) {
    const [builder] = buildersOf(view, id);
    const holder = builder === undefined ? holderToWaitFor(forms, layout, id) : undefined;
    const node = builder ?? holder?.node;
    if (node === undefined) homeless.push(id);
    else spread.add(node);
    if (holder === undefined) continue;
    const isRepairable = forms.sources.includes(holder) && mayBuild(view, holder.node, id, 0);
    if (isRepairable) builds.push({ node: holder.node, id, layout });
    else isBusy = true;
  }
  const keepers = chooseKeepers(view, spread, intact);
  // A node that has yet to report may hold any shard.
  if (view.census.unreported.length > 0) return { keepers, builds, isBusy: true };
  const bytes = shardBytesOf(forms, layout) + view.settings.minFreeBytes;
  for (const id of homeless) {
    const node = spread.choose(id, bytes, (one) => !one.replicas.has(id));
    if (node === undefined) continue;
    spread.add(node);
    builds.push({ node, id, layout });
  }
  return { keepers, builds, isBusy };
}

export const buildersOf = (view: ClusterView, id: number): readonly NodeState[] =>
  view.copies.targetsOf(id).filter(({ liveness }) => liveness !== 'dead');

/**
 * A bad shard is repaired where it is. One whose node is away, or in maintenance, is not replaced.
 */
function holderToWaitFor(
  { view, all, sources }: Forms,
  layout: Layout,
  id: number,
): Replica | undefined {
  const excused = view.census.paused.find(({ liveness }) => liveness === 'dead');
  const holders = withId(inForm(all, layout), id).filter(({ node }) => isInService(node));
  return (
    holders.find((one) => sources.includes(one)) ??
    holders.find(({ node }) => node.liveness !== 'dead' || node === excused)
  );
}

/** Of several holders of one shard, the one that crowds the layout least. */
function chooseKeepers(view: ClusterView, spread: Spread, intact: readonly Replica[]): Replica[] {
  const groups = [...new Set(intact.map(({ report }) => report.containerId))]
    .map((id) => withId(intact, id))
    .sort((a, b) => a.length - b.length);
  const isLeaving = ({ node, report }: Replica): number =>
    Number(view.moves.get(report.containerId)?.from === node);
  return groups.flatMap((holders) => {
    const [best] = holders.toSorted(
      (a, b) => spread.costOf(a.node) - spread.costOf(b.node) || isLeaving(a) - isLeaving(b),
    );
    if (best !== undefined) spread.add(best.node);
    return best ?? [];
  });
}

export const spreadWithout = (
  view: ClusterView,
  code: Code,
  all: readonly Replica[],
  one: Replica,
) =>
  new Spread(
    view,
    code,
    all.filter((other) => other !== one).map(({ node }) => node),
  );

/** One more copy of a shard that would spread a whole layout better. Its holder then is excess. */
export function chooseImprovement(
  forms: Forms,
  layout: Layout,
  keepers: readonly Replica[],
): Build | undefined {
  const { view } = forms;
  const { zoneCount, isEveryNodeZoned } = view.census;
  if (domainOf(view, layout) === 'disk' || (zoneCount > 0 && !isEveryNodeZoned)) return undefined;
  const bytes = shardBytesOf(forms, layout) + view.settings.minFreeBytes;
  for (const keeper of keepers) {
    const id = keeper.report.containerId;
    const spread = spreadWithout(view, layout, keepers, keeper);
    const cost = spread.costOf(keeper.node);
    const isBetter = (node: NodeState): boolean =>
      !isPaused(node) && !node.replicas.has(id) && spread.costOf(node) < cost;
    const node = cost > 0 ? spread.choose(id, bytes, isBetter) : undefined;
    if (node !== undefined) return { node, id, layout };
  }
  return undefined;
}

/**
 * The replicas of a container that is converted back, and the nodes that should build the others.
 */
export function placeReplicas(forms: Forms): Placement {
  const { view, row } = forms;
  const keepers = inForm(forms.intact, undefined).filter(({ node }) => isInService(node));
  const building = buildersOf(view, row.id);
  const held = [...new Set([...keepers.map(({ node }) => node), ...building])];
  const spread = new Spread(view, { k: 1, m: 1 }, held);
  const bytes = wholeBytesOf(forms) + view.settings.minFreeBytes;
  const isFree = (node: NodeState): boolean =>
    !held.includes(node) && node.replicas.get(row.id)?.state !== 'open';
  const builds: Build[] = [];
  while (held.length < view.replicas) {
    const inPlace = inForm(forms.sources, undefined).map(({ node }) => node);
    const node =
      inPlace.find((one) => isFree(one) && mayBuild(view, one, row.id, 0)) ??
      spread.choose(row.id, bytes, isFree);
    if (node === undefined) break;
    held.push(node);
    spread.add(node);
    builds.push({ node, id: row.id, layout: undefined });
  }
  return { keepers, builds, isBusy: building.length > 0 };
}
