/**
 * Spreads replicas and pipelines over zones (spec: O-43). A node without a zone counts as a zone of
 * its own, so a cluster without zones needs no rules of its own. Pure.
 */
import type { ClusterView, NodeState } from '../state/state.js';

export const zoneOf = ({ row }: NodeState): string => row.zone ?? ` ${row.id}`;

export const countZones = (nodes: readonly NodeState[]): number => new Set(nodes.map(zoneOf)).size;

/**
 * Up to `count` of the nodes, which are in order of preference. One in a zone that neither `held`
 * nor an earlier choice has comes before any other.
 */
export function spread(
  nodes: readonly NodeState[],
  count: number,
  held: Iterable<NodeState> = [],
): NodeState[] {
  const zones = new Set([...held].map(zoneOf));
  const chosen: NodeState[] = [];
  for (const node of nodes) {
    if (chosen.length >= count) return chosen;
    if (zones.has(zoneOf(node))) continue;
    zones.add(zoneOf(node));
    chosen.push(node);
  }
  for (const node of nodes) {
    if (chosen.length >= count) break;
    if (!chosen.includes(node)) chosen.push(node);
  }
  return chosen;
}

/** Whether the holders of a container could be in more zones than they are. */
export function isMisplaced(view: ClusterView, holders: readonly NodeState[]): boolean {
  const wanted = Math.min(holders.length, view.replicas, view.census.zoneCount);
  return wanted > 1 && countZones(holders) < wanted;
}

/** The zone that has all of the holders, if there is one. */
export function soleZoneOf(holders: readonly NodeState[]): string | undefined {
  const zone = holders[0]?.row.zone;
  return zone !== undefined && holders.every(({ row }) => row.zone === zone) ? zone : undefined;
}
