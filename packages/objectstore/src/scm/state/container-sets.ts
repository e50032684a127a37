/** The containers that are special in some way, so that no question needs a walk over all. */
import { isMisplaced, soleZoneOf } from '../placement/zones.js';
import type { Condition } from '../review/health.js';
import { CodedGroups } from './coded-groups.js';
import { NOBODY } from './container-table.js';
import { IdMap } from './id-map.js';
import type { ClusterView, ContainerState, NodeState } from './state.js';

function include<Item>(items: Set<Item>, item: Item, isMember: boolean): void {
  if (isMember) items.add(item);
  else items.delete(item);
}

export class ContainerSets {
  /** The containers of each health, and the blocks in the deleted-block log. */
  readonly totals = { healthy: 0, underReplicated: 0, overReplicated: 0, missing: 0, pending: 0 };
  /** Those that are under-replicated. */
  readonly lacking = new Set<ContainerState>();
  /** Those that need an audit, or are missing. */
  readonly suspects = new Set<ContainerState>();
  /** Those whose present encoding is a shard set, and those of them that are open. */
  readonly coded = new Set<ContainerState>();
  readonly openCoded = new Set<ContainerState>();
  /** The coded ones that were reviewed, and are not missing. */
  readonly codedGroups = new CodedGroups();
  /** The closed ones with another encoding than their policy's, and those that have a plan. */
  readonly unconverted = new Set<number>();
  readonly converting = new Set<ContainerState>();
  /** The closed ones whose replicas could be in more zones. */
  readonly misplaced = new IdMap<ContainerState>();
  /** The number of containers that have all their replicas in each zone. */
  readonly confined = new Map<string, number>();
  readonly #view: ClusterView;

  constructor(view: ClusterView) {
    this.#view = view;
  }

  /** Call it when a container is added, and after each change of its row. */
  noteRow(container: ContainerState, pendingBefore: number): void {
    const { state, layout, plan, pendingBlocks } = container.row;
    this.totals.pending += pendingBlocks - pendingBefore;
    include(this.coded, container, layout !== undefined);
    include(this.openCoded, container, layout !== undefined && state === 'open');
    include(this.converting, container, plan !== undefined);
    this.#noteCondition(container);
  }

  setHealth(container: ContainerState, { health, holders, isCorrupt }: Condition): void {
    this.totals[container.health]--;
    this.totals[health]++;
    container.health = health;
    container.holders = health === 'underReplicated' ? holders : NOBODY;
    container.isCorrupt = isCorrupt;
    include(this.lacking, container, health === 'underReplicated');
    this.#noteCondition(container);
    this.#noteZones(container, holders);
  }

  delete(container: ContainerState): void {
    for (const set of [this.lacking, this.suspects, this.coded, this.converting]) {
      set.delete(container);
    }
    this.codedGroups.set(container, undefined);
    this.unconverted.delete(container.row.id);
    this.#noteZones(container, NOBODY);
    this.totals[container.health]--;
  }

  #noteCondition(container: ContainerState): void {
    const { row, health } = container;
    include(this.suspects, container, row.needsAudit === true || health === 'missing');
    const isCounted = row.layout !== undefined && health !== 'missing';
    this.codedGroups.set(container, isCounted ? container.coding?.condition : undefined);
  }

  #noteZones(container: ContainerState, holders: readonly NodeState[]): void {
    const { row, health, soleZone: before } = container;
    const isJudged = row.state === 'closed' && health !== 'underReplicated';
    if (isJudged && isMisplaced(this.#view, holders)) this.misplaced.set(row.id, container);
    else if (this.misplaced.size > 0) this.misplaced.delete(row.id);
    const zone = soleZoneOf(holders);
    if (zone === before) return;
    container.soleZone = zone;
    if (before !== undefined) this.confined.set(before, (this.confined.get(before) ?? 0) - 1);
    if (zone !== undefined) this.confined.set(zone, (this.confined.get(zone) ?? 0) + 1);
  }
}
