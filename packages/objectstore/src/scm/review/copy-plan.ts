/** Decides which replicas and shards are copied now, and from where. Pure. */
import { shardSetOf } from '../../model/pieces.js';
import type { DatanodeCommand } from '../../rpc/api/heartbeat-api.js';
import { scatter } from '../nodes/census.js';
import { placeReplicas } from '../placement/replica-placement.js';
import { chooseImprovement, chooseRescue, placeShards } from '../placement/shard-placement.js';
import { historyOf } from '../state/rows.js';
import {
  type Holder,
  isInService,
  isLive,
  isPaused,
  MAX_REPLICAS,
  MOVE_URGENCY,
  mayCopy,
  type NodeState,
  nodeOf,
  refOf,
} from '../state/state.js';
import {
  anySuffices,
  closedAmong,
  type Encoding,
  inEncoding,
  isWhole,
  locateShardSets,
  marginOf,
  plannedSetOf,
  suffices,
  wantedParts,
} from './encodings.js';
import {
  fingerprintOf,
  type Holders,
  hasNoBlocks,
  idsOf,
  lacksBlocksOfShards,
  narrow,
  type Target,
} from './holders.js';

export interface Copy extends Target {
  readonly encoding: Encoding;
  /** A `fetch` gives a replica the blocks that only shards have. */
  readonly reason: 'repair' | 'fetch' | 'conversion' | 'move';
  /** A lower one goes first. */
  readonly urgency: number;
}

/** Repairs go first. In a frozen store, any other copy would only take space (spec: O-55d). */
export function planCopies(holders: Holders, isFrozen: boolean): Copy[] {
  const { view, row, sources, intact, copying } = holders;
  if (row.state !== 'closed') return [];
  const repairs = [...fetchesOf(holders), ...repairsOf(holders)];
  if (isFrozen) return repairs;
  if (repairs.length > 0) return rescueOf(holders) ?? repairs;
  if (row.plan !== undefined) {
    const isDue = canBuild(holders) && suffices(intact, row.layout) && anySuffices(sources);
    return isDue ? copiesTo(holders, place(holders, plannedSetOf(row)), 'conversion') : [];
  }
  if (copying.length > 0) return [];
  for (const id of idsOf(view, row.id)) {
    const node = view.moves.get(id)?.to;
    if (node === undefined) continue;
    return node.replicas.has(id) ? [] : copiesTo(holders, [{ node, id }], 'move');
  }
  if (row.layout === undefined || !isInPlace(holders)) return [];
  return copiesTo(holders, chooseImprovement(holders, row.layout), 'move');
}

/**
 * No repair makes a shard set intact while one of its blocks is lost. If such a set is crowded on a
 * node, its repairs wait while one shard after another is copied elsewhere (spec: O-53e).
 */
function rescueOf(holders: Holders): Copy[] | undefined {
  const { row, intact, copying } = holders;
  if (row.layout === undefined || suffices(intact, row.layout)) return undefined;
  const targets = chooseRescue(holders, row.layout);
  if (targets.length === 0) return undefined;
  return copying.length > 0 ? [] : copiesTo(holders, targets, 'repair');
}

/** A repair is the more urgent, the fewer further losses its container would survive. */
function copiesTo(holders: Holders, targets: readonly Target[], reason: Copy['reason']): Copy[] {
  const { row, intact } = holders;
  const encoding = reason === 'conversion' ? plannedSetOf(row) : row.layout;
  const losses = Math.max(0, Math.min(MAX_REPLICAS, marginOf(intact, row.layout) + 1));
  const urgency = reason === 'conversion' || reason === 'move' ? MOVE_URGENCY : losses;
  return targets.map(({ node, id }) => ({ node, id, encoding, reason, urgency }));
}

/** It has blocks, and its holders are exactly its present encoding, intact and in service. */
export function isInPlace(holders: Holders): boolean {
  const { view, row, all, intact, copying } = holders;
  if (copying.length + view.census.unreported.length > 0 || hasNoBlocks(holders)) return false;
  const serving = intact.filter(({ node }) => isInService(node));
  return all.length === wantedParts(view, row.layout) && isWhole(view, serving, row.layout);
}

/**
 * A build waits until no holder takes writes, and until the sources can give every block back. If
 * they are too few and no other holder is expected, it saves the small blocks (spec: O-55e).
 */
function canBuild({ view, all, live, sources }: Holders): boolean {
  const closed = closedAmong(sources);
  if (closed.length === 0 || live.some(({ report }) => report.state === 'open')) return false;
  const isExpected = ({ node }: Holder): boolean =>
    !isLive(node) && (node.liveness !== 'dead' || isPaused(node));
  return anySuffices(closed) || (view.census.unreported.length === 0 && !all.some(isExpected));
}

function place(holders: Holders, encoding: Encoding): Target[] {
  if (encoding !== undefined) return placeShards(holders, encoding).targets;
  return placeReplicas(holders).map((node) => ({ node, id: holders.row.id }));
}

function repairsOf(holders: Holders): Copy[] {
  const { row, latest } = holders;
  const hasSource = row.layout ? canBuild(holders) : suffices(latest, undefined);
  if (!hasSource) return [];
  // An empty shard set is about to be deleted, for which one intact shard is enough.
  const isDoomed = row.layout !== undefined && hasNoBlocks(holders);
  const targets = place(holders, row.layout);
  const needed = targets.filter(({ node, id }) => !isDoomed || node.replicas.has(id));
  return copiesTo(holders, needed, 'repair');
}

/** One replica at a time fetches what it can, so that the sources stand still (spec: O-55b). */
function fetchesOf(holders: Holders): Copy[] {
  const { view, row } = holders;
  if (row.layout !== undefined || !view.shards.has(row.id) || !canBuild(holders)) return [];
  const { sources, copying } = narrow(holders, undefined);
  const lacking = closedAmong(sources)
    .filter((one) => one.report.isCorrupt !== true && lacksBlocksOfShards(holders, one))
    .find(({ node }) => node.knowsShards && mayCopy(view, node, row.id, 0));
  if (lacking === undefined || copying.length > 0) return [];
  return copiesTo(holders, [{ node: lacking.node, id: row.id }], 'fetch');
}

/**
 * Replicas are repaired and moved by `syncContainer`, which every release knows, and which follows
 * the order of their pipeline's log. All other copies take the union of their sources. Both
 * commands name every shard set, since a single shard has the whole of some small blocks.
 */
export function copyCommand(holders: Holders, copy: Copy): DatanodeCommand {
  const { row } = holders;
  const { node, id: containerId, encoding, reason } = copy;
  const corruption = ({ report }: Holder): number => Number(report.isCorrupt === true);
  const ranked = holders.sources.toSorted((a, b) => corruption(a) - corruption(b));
  const layouts = locateShardSets(ranked, row.layout);
  if (encoding === undefined && (reason === 'repair' || reason === 'move')) {
    const sources = chooseSources(narrow(holders, undefined), node).map(refOf);
    const shards = layouts.length > 0 && { layouts };
    return { kind: 'syncContainer', containerId, sources, ...shards, ...historyOf(row) };
  }
  return {
    kind: 'buildContainer',
    containerId,
    origin: row.pipelineId,
    ...(encoding && { shard: { ...shardSetOf(encoding), ownerId: row.id } }),
    sources: { replicas: inEncoding(ranked, undefined).map(nodeOf).map(refOf), layouts },
    stamp: fingerprintOf(holders.sources, copy),
  };
}

/**
 * The target becomes equal to the first source that answers, so all must have the latest content.
 * Only a target that is its own first source may take single blocks from any replica.
 */
function chooseSources({ row, live, latest, intact }: Holders, target: NodeState): NodeState[] {
  const others = (replicas: readonly Holder[]): NodeState[] =>
    replicas
      .map(nodeOf)
      .filter((node) => node !== target)
      .sort((a, b) => scatter(row.id, a) - scatter(row.id, b));
  const sources = [...others(intact), ...others(latest)];
  const isOwnSource = latest.some(({ node }) => node === target);
  return [...new Set(isOwnSource ? [target, ...sources, ...others(live)] : sources)];
}
