/** Starts conversions, a few at a time, and closes containers that wait for one (spec: O-55). */
import { type Code, sameCode, widthOf } from '../../model/redundancy.js';
import type { Cluster } from '../cluster.js';
import { candidatesFor, placeShards, shardBytesOf } from '../placement/shard-placement.js';
import { isWhole, plannedSetOf, suffices, wholeBytesOf } from '../review/encodings.js';
import { disagree, type Holders, holdersOf, reportedOf } from '../review/holders.js';
import { type ClusterView, type ContainerState, isInService } from '../state/state.js';
import { canPlace, countDomains, isWeakenedByFullDrives, wantedCodeOf } from './domains.js';

/** The waiting containers that one round looks at. */
const MAX_CANDIDATES = 64;

export class Converter {
  readonly #cluster: Cluster;
  /** The size of each open replicated container that is to be coded, and since when it has it. */
  #sizes = new Map<number, { bytes: number; sinceMs: number; firstMs: number }>();
  #shape = '';

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  plan(): void {
    const cluster = this.#cluster;
    const { settings, row, census } = cluster;
    const { unconverted, converting } = cluster.sets;
    this.#closeIdle();
    this.noteShape();
    this.#reserve();
    if (row.isFrozen === true || census.unreported.length > 0) return;
    let looked = 0;
    for (const id of unconverted) {
      if (converting.size >= (settings.conversionsInAll ?? 1)) return;
      if (looked++ >= Math.min(MAX_CANDIDATES, unconverted.size)) return;
      // It goes to the end, so that the others are looked at next.
      unconverted.delete(id);
      unconverted.add(id);
      const container = cluster.containers.get(id);
      if (container !== undefined && container.row.plan === undefined) this.#start(container);
    }
  }

  /**
   * Closes the open replicated containers, so that their data follows a new policy. A container
   * that seems empty may have blocks that no heartbeat has reported yet. Only a store's first
   * policy leaves such containers open, so that the first uploads need not wait for new ones.
   */
  closeForPolicy(isFirst: boolean): void {
    const cluster = this.#cluster;
    const containers = isFirst ? usedToCode(cluster) : unclosedToCode(cluster);
    for (const [id] of [...containers]) cluster.closeContainer(id);
  }

  #start(container: ContainerState): void {
    const cluster = this.#cluster;
    const { row } = container;
    const code = wantedCodeOf(cluster, row);
    const holders = holdersOf(cluster, container);
    if (sameCode(code, row.layout) || !isSettled(holders) || !hasSpace(holders, code)) return;
    const plan = code && { ...code, firstId: cluster.takeIds('nextContainerId', widthOf(code)) };
    cluster.updateContainer(container, { plan: plan ?? 'replicas' });
  }

  /** A small store never fills a container, and a single replica has no redundancy until then. */
  #closeIdle(): void {
    const cluster = this.#cluster;
    const { nowMs, replicas } = cluster;
    const { idleCloseMs = 0, idleCloseBytes = 0, unprotectedCloseMs = 0 } = cluster.settings;
    const before = this.#sizes;
    this.#sizes = new Map();
    for (const [id, bytes] of [...usedToCode(cluster)]) {
      const { firstMs = nowMs, ...last } = before.get(id) ?? { bytes: 0, sinceMs: nowMs };
      const sinceMs = last.bytes === bytes ? last.sinceMs : nowMs;
      this.#sizes.set(id, { bytes, sinceMs, firstMs });
      const isIdle = bytes >= idleCloseBytes && nowMs - sinceMs >= idleCloseMs;
      if (isIdle || (replicas === 1 && nowMs - firstMs >= unprotectedCloseMs))
        cluster.closeContainer(id);
    }
  }

  /** A new node, zone or disk may be a better place for a shard of a container at rest. */
  noteShape(): void {
    const { sets, census, reviews } = this.#cluster;
    if (sets.coded.size === 0) return;
    const disks = census.eligible.reduce((sum, node) => sum + countDomains(node), 0);
    // Beyond this, one more node is no better a place for any shard.
    const nodes = census.eligible.length > MAX_CANDIDATES ? '' : [census.eligible.length, disks];
    const shape = `${nodes} ${census.zoneCount} ${census.isEveryNodeZoned}`;
    if (shape !== this.#shape) reviews.noteAll();
    this.#shape = shape;
  }

  /** A conversion needs space before it frees any, so uploads leave it that of its shards. */
  #reserve(): void {
    const cluster = this.#cluster;
    let bytes = 0;
    for (const container of cluster.sets.converting) {
      const holders = holdersOf(cluster, container);
      const set = plannedSetOf(container.row);
      if (set === undefined || placeShards(holders, set).targets.length === 0) continue;
      bytes = Math.max(bytes, shardBytesOf(holders.all, set));
    }
    cluster.reserve(bytes);
  }
}

/**
 * The present encoding must be as good as it can be made, and all holders must have the same
 * blocks. Shards need not all be there, since a narrower code is the cure for a node that is gone.
 */
function isSettled(holders: Holders): boolean {
  const { view, row, live, sources, intact, writing, copying } = holders;
  if (row.state !== 'closed' || row.needsAudit || view.moves.has(row.id)) return false;
  const sequences = new Set(live.map(({ report }) => report.deletionSequence));
  const isEachIntact = intact.length === live.length && sources.length === live.length;
  if (!isEachIntact || sequences.size > 1 || disagree(holders)) return false;
  if (writing.length + copying.length > 0) return false;
  if (row.layout !== undefined) {
    const { targets, isWaiting } = placeShards(holders, row.layout);
    return suffices(intact, row.layout) && targets.length === 0 && !isWaiting;
  }
  // After a forced close, a better replica may be on a node that is away.
  if (row.forced !== undefined && !view.census.isEveryNodeLive) return false;
  return isWhole(view, intact, undefined);
}

function hasSpace({ view, row, all }: Holders, code: Code | undefined): boolean {
  const bytes = code === undefined ? wholeBytesOf(all) : shardBytesOf(all, code);
  const nodes = candidatesFor(view, row.id).filter(
    (node) => isInService(node) && node.freeBytes >= bytes + view.settings.minFreeBytes,
  );
  if (code === undefined) return nodes.length >= view.replicas;
  // Any code is better than a single copy.
  return canPlace(view, code, nodes) && !(row.layout && isWeakenedByFullDrives(view, code));
}

/** Whether a container has data, and another encoding than its policy asks for. */
export function isUnconverted(view: ClusterView, { row }: ContainerState): boolean {
  if (row.state !== 'closed' || sameCode(wantedCodeOf(view, row), row.layout)) return false;
  return wholeBytesOf(reportedOf(view, row.id)) > 0;
}

/** The unclosed replicated containers that are to be coded, with their reported sizes. */
function* unclosedToCode(view: ClusterView): Generator<readonly [number, number]> {
  for (const { containerIds } of view.pipelines.values()) {
    for (const id of containerIds) {
      const row = view.containers.get(id)?.row;
      if (row === undefined || wantedCodeOf(view, row) === undefined) continue;
      yield [id, Math.max(0, ...view.index.of(id).map(({ report }) => report.usedBytes))];
    }
  }
}

/** The unclosed replicated containers that have data and are to be coded, with their sizes. */
export function* usedToCode(view: ClusterView): Generator<readonly [number, number]> {
  for (const [id, bytes] of unclosedToCode(view)) if (bytes > 0) yield [id, bytes];
}
