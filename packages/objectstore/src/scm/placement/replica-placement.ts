/** Decides which nodes get a replica of a closed container (spec: O-43, O-44). Pure. */

import { drawOf, sampleOf } from '../nodes/census.js';
import { wholeBytesOf } from '../review/encodings.js';
import { type Holders, narrow } from '../review/holders.js';
import {
  isHealthy,
  isInService,
  isLive,
  MAX_REPLICAS,
  mayCopy,
  type NodeState,
  nodeOf,
} from '../state/state.js';
import { countZones, spread, zoneOf } from './zones.js';

/**
 * The nodes that should get a replica now, for a repair or for a conversion to replicas. A bad
 * replica is repaired where it is, and one on a node that is away but not dead is not replaced.
 */
export function placeReplicas(holders: Holders): NodeState[] {
  const replicas = narrow(holders, undefined);
  const { view, row, all, latest, intact, writing, copying } = replicas;
  const settled = [...intact.map(nodeOf), ...writing, ...copying.map(nodeOf).filter(isHealthy)];
  const counted = new Set(settled.filter(isInService));
  const lacking = view.replicas - [...counted].filter(isLive).length;
  if (lacking <= 0) return [];

  const bytes = wholeBytesOf(row.layout ? holders.all : latest);
  const takes = (node: NodeState, moreBytes: number): boolean =>
    !counted.has(node) &&
    (!row.layout || node.knowsShards) &&
    mayCopy(view, node, row.id, moreBytes);
  const inPlace = all
    .filter(({ node, report }) => report.state !== 'open' && takes(node, bytes - report.usedBytes))
    .map(nodeOf)
    .slice(0, lacking);
  const away = all
    .filter(({ node, report }) => !isLive(node) && node.liveness !== 'dead' && !report.isCorrupt)
    .map(nodeOf);
  // A node that has yet to report may hold any container.
  const unreported = view.census.unreported.slice(0, MAX_REPLICAS);
  for (const node of [...inPlace, ...away, ...unreported, ...excused(replicas)]) {
    if (isInService(node)) counted.add(node);
  }
  const count = view.replicas - counted.size;
  if (count <= 0) return inPlace;

  const isCandidate = (node: NodeState): boolean =>
    takes(node, bytes + view.settings.minFreeBytes) && !all.some((one) => one.node === node);
  const known = [...counted].filter((node) => node.hasReported);
  return [...inPlace, ...chooseFresh(holders, { known, count, isCandidate })];
}

/**
 * The node in maintenance that counts as a holder although it is dead. There is at most one, so
 * that all other parts are kept up (spec: O-44a). One that this leader has never heard from may
 * hold any container.
 */
export function excused({ view, all }: Holders): NodeState[] {
  const mayHold = (node: NodeState): boolean =>
    !node.hasReported || all.some((one) => one.node === node && one.report.isCorrupt !== true);
  const away = view.census.paused.filter((node) => node.liveness === 'dead' && isInService(node));
  return away.filter(mayHold).slice(0, 1);
}

interface Wanted {
  /** The nodes that have the container, or will have it. */
  readonly known: readonly NodeState[];
  readonly count: number;
  isCandidate(node: NodeState): boolean;
}

function chooseFresh({ view, row }: Holders, wanted: Wanted): NodeState[] {
  const { known, count, isCandidate } = wanted;
  const { census } = view;
  const candidates = new Set(sampleOf(census.eligible, row.id).filter(isCandidate));
  if (candidates.size < count) {
    for (const node of census.emptiest.filter(isCandidate)) candidates.add(node);
  }
  if (census.zoneCount > 0 && countZones([...known, ...candidates]) < view.replicas) {
    // The sample may have missed a small zone.
    const held = known.map(zoneOf);
    for (const [zone, nodes] of census.eligibleByZone) {
      if (held.includes(zone)) continue;
      for (const node of sampleOf(nodes, row.id).filter(isCandidate)) candidates.add(node);
    }
  }
  const ranked = [...candidates]
    .map((node) => ({ node, draw: drawOf(row.id, node) }))
    .sort((a, b) => a.draw - b.draw)
    .map(nodeOf);
  return spread(ranked, count, known);
}
