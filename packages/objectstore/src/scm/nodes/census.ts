/** What decisions need to know of all nodes together, so that none has to walk over them. Pure. */

import { zoneOf } from '../placement/zones.js';
import {
  type ClusterView,
  hasYetToReport,
  isFull,
  isHealthy,
  isInService,
  isLive,
  isPaused,
  type NodeState,
} from '../state/state.js';

/** It is taken again when a node changes, and once per heartbeat interval for the free space. */
export interface Census {
  /**
   * The nodes that can take new pipelines and new replicas. Those in maintenance are among them
   * only if the others are too few.
   */
  readonly eligible: readonly NodeState[];
  readonly eligibleByZone: ReadonlyMap<string, readonly NodeState[]>;
  /** The zones of the nodes in service. 0 if none of them has one. */
  readonly zoneCount: number;
  readonly isEveryNodeZoned: boolean;
  /** The nodes in maintenance. */
  readonly paused: readonly NodeState[];
  /** Enough others can take new data. */
  readonly hasEnoughUnpaused: boolean;
  /** The few eligible nodes with the most free space. */
  readonly emptiest: readonly NodeState[];
  /** Those in service come first, and among equals those that were heard from lately. */
  readonly unreported: readonly NodeState[];
  readonly inServiceCount: number;
  readonly isEveryNodeLive: boolean;
  /** A node that seems to run has not finished its full report. */
  readonly awaitsReports: boolean;
}

const EMPTIEST_NODES = 8;
/** A copy goes to the best of this many nodes. */
const SAMPLED_NODES = 16;

export function takeCensus(view: ClusterView): Census {
  const usable: NodeState[] = [];
  const paused: NodeState[] = [];
  const unreported: NodeState[] = [];
  const zones = new Set<string>();
  let inServiceCount = 0;
  let zonedCount = 0;
  let liveCount = 0;
  for (const node of view.nodes.values()) {
    if (isLive(node)) liveCount++;
    else if (hasYetToReport(node)) unreported.push(node);
    if (isPaused(node)) paused.push(node);
    if (!isInService(node)) continue;
    inServiceCount++;
    if (isLive(node) && !isFull(view, node)) usable.push(node);
    if (node.row.zone === undefined) continue;
    zonedCount++;
    zones.add(node.row.zone);
  }
  const unpaused = paused.length === 0 ? usable : usable.filter((node) => !isPaused(node));
  const hasEnoughUnpaused = unpaused.length >= view.replicas;
  const eligible = hasEnoughUnpaused ? unpaused : usable;
  const weightOf = (node: NodeState): number =>
    2 * Number(isInService(node)) + Number(isHealthy(node));
  unreported.sort((a, b) => weightOf(b) - weightOf(a));
  let byZone: Map<string, NodeState[]> | undefined;
  let emptiest: NodeState[] | undefined;
  return {
    eligible,
    get eligibleByZone() {
      byZone ??= groupBy(eligible, zoneOf);
      return byZone;
    },
    zoneCount: zones.size,
    isEveryNodeZoned: zonedCount === inServiceCount,
    hasEnoughUnpaused,
    paused,
    get emptiest() {
      emptiest ??= eligible.toSorted((a, b) => b.freeBytes - a.freeBytes).slice(0, EMPTIEST_NODES);
      return emptiest;
    },
    unreported,
    inServiceCount,
    isEveryNodeLive: liveCount === view.nodes.size,
    awaitsReports: unreported.some(({ liveness }) => liveness === 'responsive'),
  };
}

export function groupBy<T, Key>(items: readonly T[], keyOf: (item: T) => Key): Map<Key, T[]> {
  const groups = new Map<Key, T[]>();
  for (const item of items) {
    const key = keyOf(item);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [item]);
    else group.push(item);
  }
  return groups;
}

export function mix(a: number, b: number): number {
  let hash = Math.imul(a, 0x9e3779b1) ^ b;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

/** A fixed number in (0, 1] for each pair, which spreads containers over nodes. */
export const scatter = (id: number, node: NodeState): number => (mix(id, node.seed) + 1) / 2 ** 32;

/** The lowest draw wins, which gives each node a chance in proportion to its free space. */
export const drawOf = (id: number, node: NodeState): number =>
  -Math.log(scatter(id, node)) / node.freeBytes;

/** Some of the nodes, and the same ones each time for one container. All, if they are few. */
export function sampleOf(nodes: readonly NodeState[], containerId: number): readonly NodeState[] {
  if (nodes.length <= SAMPLED_NODES) return nodes;
  const sample = new Set<NodeState>();
  for (let draw = 0; draw < SAMPLED_NODES; draw++) {
    sample.add(nodes[mix(containerId, draw) % nodes.length] as NodeState);
  }
  return [...sample];
}
