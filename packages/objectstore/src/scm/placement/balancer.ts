/**
 * Moves closed containers to other zones, and from full nodes to empty ones (spec: O-41). A move is
 * only a preference: its target makes one more copy, and its source is then the excess replica,
 * which is deleted by the usual rule. So a move that is forgotten, as by a new leader, does no
 * harm.
 */
import { BALANCER_OFF_PERCENT, isWorthMoving, shareOf, type Usage } from '../../model/balance.js';
import type { BalancerStatus } from '../../rpc/api/scm-api.js';
import type { Cluster } from '../cluster.js';
import { domainOf } from '../coding/domains.js';
import { inEncoding, isWhole, wantedParts, withId } from '../review/encodings.js';
import { type Holders, holdersAtRest, reportedOf } from '../review/holders.js';
import {
  type ContainerState,
  isInService,
  isPaused,
  isServing,
  type Move,
  mayCopy,
  type NodeState,
  nodeOf,
} from '../state/state.js';
import { Spread } from './shard-placement.js';
import { countZones, zoneOf } from './zones.js';

const MAX_MOVES_PER_NODE = 4;
/** The work of one round. */
const MAX_SOURCES = 8;
const MAX_CANDIDATES = 32;
/** A node of which no container could be moved is left alone for so many heartbeats. */
const IDLE_HEARTBEATS = 5;
/** A move that takes longer no longer holds up its nodes. */
const MOVE_TIMEOUT_MS = 3_600_000;

/** A node as it will be after its moves. */
interface Load extends Usage {
  readonly node: NodeState;
  usedBytes: number;
  /** Of its emptiest disk. */
  freeBytes: number;
  moves: number;
}

interface Movable {
  readonly id: number;
  readonly bytes: number;
  readonly holders: readonly NodeState[];
  /** Of a shard: whether its shard set would be spread as well with it on this node. */
  suits?(node: NodeState): boolean;
}

const takesPart = (node: NodeState): boolean => isServing(node) && !isPaused(node);

/** Why the move of the replica or shard `id` is over, or undefined if it goes on. */
export function endOfMove(
  { view, container, row, intact }: Holders,
  id: number,
  { from, to, sinceMs }: Move,
): 'done' | 'node-left' | 'timed-out' | 'failed' | 'superseded' | 'refused' | undefined {
  if (!from.replicas.has(id)) return 'done';
  if (!takesPart(from) || !takesPart(to) || view.nodes.get(to.row.id) !== to) return 'node-left';
  if (view.nowMs - sinceMs > MOVE_TIMEOUT_MS) return 'timed-out';
  if ((to.replicationFailures.get(id)?.retryAtMs ?? 0) > sinceMs) return 'failed';
  // A repair or the deletion of another excess holder knows better where the parts belong.
  const others = inEncoding(intact, row.layout).filter(
    ({ node, report }) => isInService(node) && (node !== to || report.containerId !== id),
  );
  const isAsPlanned =
    others.length === wantedParts(view, row.layout) && isWhole(view, others, row.layout);
  if (!isAsPlanned || !withId(others, id).map(nodeOf).includes(from)) return 'superseded';
  // The new copy is bad, or is itself the one that goes.
  const staying = withId(container.survivors?.holders ?? intact, id).map(nodeOf);
  const hasArrived = to.replicas.has(id) && !to.replications.has(id);
  return hasArrived && !staying.includes(to) ? 'refused' : undefined;
}

export class Balancer {
  readonly #cluster: Cluster;
  /** When each node may take part in a move again. */
  readonly #readyAtMs = new WeakMap<NodeState, number>();
  /** When a node may next be searched for containers to move. */
  readonly #searchAtMs = new WeakMap<NodeState, number>();
  /** Where the next searches begin, so that every container is looked at. */
  readonly #offsets = new WeakMap<NodeState, number>();
  #lastMisplacedId = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  get status(): BalancerStatus {
    const { moves, settings } = this.#cluster;
    const shares = this.#loads().map(({ node }) => Math.min(1, shareOf(node.usage)));
    const spread = shares.length === 0 ? 0 : Math.max(...shares) - Math.min(...shares);
    const isOff = settings.balanceThresholdPercent >= BALANCER_OFF_PERCENT;
    const idle = isOff ? 'off' : this.#mustPause() ? 'paused' : 'idle';
    return {
      state: moves.size > 0 && this.#cluster.row.isFrozen !== true ? 'moving' : idle,
      moves: moves.size,
      movingBytes: [...moves.values()].reduce((sum, { bytes }) => sum + bytes, 0),
      spreadPercent: Math.round(100 * spread),
    };
  }

  /** Starts the moves that are due. */
  plan(): void {
    const { census, replicas } = this.#cluster;
    const hasChoice = census.inServiceCount > (this.#cluster.sets.coded.size > 0 ? 1 : replicas);
    if (!hasChoice || !this.#hasCapacity() || this.#mustPause()) return;
    const loads = this.#loads().sort((a, b) => shareOf(a) - shareOf(b));
    if (census.isEveryNodeZoned) this.#spreadOverZones(loads);
    const { balanceThresholdPercent } = this.#cluster.settings;
    let sources = 0;
    for (const source of loads.toReversed()) {
      if (sources >= MAX_SOURCES || !this.#hasCapacity()) return;
      if (!isWorthMoving(source, loads[0] ?? source, 0, balanceThresholdPercent)) return;
      const searchAtMs = this.#searchAtMs.get(source.node) ?? 0;
      if (!this.#mayGive(source) || searchAtMs > this.#cluster.nowMs) continue;
      const targets = loads.filter((load) =>
        isWorthMoving(source, load, 0, balanceThresholdPercent),
      );
      if (!targets.some((load) => this.#isReady(load))) return;
      sources++;
      this.#relieve(source, targets);
    }
  }

  /** Repairs go first, and a frozen store deletes no replica (spec: O-41c). */
  #mustPause(): boolean {
    const { row, reviews, census, copies, moves } = this.#cluster;
    if (row.isFrozen === true || reviews.isAllDue || reviews.isSweeping) return true;
    return census.awaitsReports || copies.isRepairing(moves);
  }

  #hasCapacity(): boolean {
    return this.#cluster.moves.size < 2 * this.#cluster.settings.syncsInAll;
  }

  #isReady({ node, moves }: Load): boolean {
    return moves < MAX_MOVES_PER_NODE && (this.#readyAtMs.get(node) ?? 0) <= this.#cluster.nowMs;
  }

  /** A node of 0.1.0 cannot verify the other replicas, and so deletes none. */
  #mayGive(load: Load): boolean {
    return load.node.level >= 2 && this.#isReady(load);
  }

  #loads(): Load[] {
    const { nodes, moves } = this.#cluster;
    const loads = new Map<NodeState, Load>();
    for (const node of nodes.values()) {
      if (takesPart(node))
        loads.set(node, { node, ...node.usage, freeBytes: node.freeBytes, moves: 0 });
    }
    for (const [id, { from, to, bytes }] of moves) {
      const arriving = to.replicas.has(id) ? 0 : bytes - (to.replications.get(id) ?? 0);
      book(loads.get(from), -bytes);
      book(loads.get(to), arriving);
    }
    return [...loads.values()];
  }

  #spreadOverZones(loads: readonly Load[]): void {
    const { misplaced } = this.#cluster.sets;
    const after = this.#lastMisplacedId;
    this.#lastMisplacedId = 0;
    let looked = 0;
    for (const container of misplaced.values(after)) {
      if (looked++ >= MAX_CANDIDATES || !this.#hasCapacity()) {
        this.#lastMisplacedId = container.row.id - 1;
        return;
      }
      const movable = movableOf(this.#cluster, container);
      if (movable === undefined) continue;
      const zones = movable.holders.map(zoneOf);
      const isCrowded = (node: NodeState): boolean =>
        movable.holders.includes(node) && zones.filter((one) => one === zoneOf(node)).length > 1;
      const source = loads.findLast((load) => isCrowded(load.node) && this.#mayGive(load));
      const target = loads.find(
        (load) =>
          !zones.includes(zoneOf(load.node)) && this.#isReady(load) && this.#takes(load, movable),
      );
      if (source !== undefined && target !== undefined) this.#start(movable, source, target);
    }
  }

  /** Starts one move at most, so that the fullest node is chosen anew for the next. */
  #relieve(source: Load, targets: readonly Load[]): void {
    const cluster = this.#cluster;
    const { balanceThresholdPercent, heartbeatMs } = cluster.settings;
    const ids = source.node.replicas.keys();
    const offset = this.#offsets.get(source.node) ?? 0;
    for (let n = 0; n < Math.min(ids.length, MAX_CANDIDATES); n++) {
      this.#offsets.set(source.node, (offset + n + 1) % ids.length);
      const id = ids[(offset + n) % ids.length] ?? 0;
      const container = cluster.containers.get(id);
      const movable = container ? movableOf(cluster, container) : movableShard(cluster, id);
      if (movable === undefined) continue;
      const others = movable.holders.filter((node) => node !== source.node);
      const zones = others.map(zoneOf);
      const mayShareZone = countZones(others) === countZones(movable.holders);
      const isFit = (load: Load): boolean =>
        (movable.suits?.(load.node) ?? (mayShareZone || !zones.includes(zoneOf(load.node)))) &&
        isWorthMoving(source, load, movable.bytes, balanceThresholdPercent) &&
        this.#takes(load, movable);
      const best = targets.find(isFit);
      if (best === undefined) continue;
      // While the best is busy, a much fuller node would only have to pass the data on.
      const limit = (shareOf(best) + Math.min(1, shareOf(source))) / 2;
      const target = targets.find(
        (load) => this.#isReady(load) && shareOf(load) <= limit && isFit(load),
      );
      if (target !== undefined) this.#start(movable, source, target);
      return;
    }
    this.#searchAtMs.set(source.node, cluster.nowMs + IDLE_HEARTBEATS * heartbeatMs);
  }

  #takes({ node, freeBytes }: Load, { id, bytes, holders }: Movable): boolean {
    const hasSpace = freeBytes >= bytes + this.#cluster.settings.minFreeBytes;
    return hasSpace && !holders.includes(node) && mayCopy(this.#cluster, node, id, 0);
  }

  #start({ id, bytes }: Movable, source: Load, target: Load): void {
    const cluster = this.#cluster;
    const { nowMs, settings } = cluster;
    cluster.moves.set(id, { from: source.node, to: target.node, bytes, sinceMs: nowMs });
    cluster.reviews.changed.add(id);
    cluster.options.count('movesStarted', 1);
    const route = `from ${source.node.row.address} to ${target.node.row.address}`;
    cluster.log('info', `the balancer moves container ${id} ${route}`, { code: 'replica-moving' });
    book(source, -bytes);
    book(target, bytes);
    for (const { node } of [source, target]) {
      // Time that has passed since the last round counts, so that small containers share a round.
      const fromMs = Math.max(this.#readyAtMs.get(node) ?? 0, nowMs - settings.heartbeatMs);
      this.#readyAtMs.set(node, fromMs + (1000 * bytes) / settings.balanceBytesPerSecond);
    }
  }
}

function book(load: Load | undefined, bytes: number): void {
  if (load === undefined) return;
  load.usedBytes += bytes;
  load.freeBytes -= Math.max(0, bytes);
  load.moves++;
}

/** Only a container at rest is moved, and none that may have lost blocks (spec: O-41a). */
function movableOf(view: Cluster, container: ContainerState): Movable | undefined {
  const { id, needsAudit } = container.row;
  // Its conversion is coming, and places it anew.
  if (view.sets.converting.size > 0 && view.sets.unconverted.has(id)) return undefined;
  const holders = needsAudit ? undefined : holdersAtRest(view, container);
  const bytes = holders?.[0]?.replicas.get(id)?.usedBytes;
  if (holders === undefined || bytes === undefined || holders.some(isPaused)) return undefined;
  return { id, bytes, holders };
}

/** One shard of a container at rest moves at a time. */
function movableShard(cluster: Cluster, id: number): Movable | undefined {
  const { containers, shards, reviews, moves } = cluster;
  const row = containers.get(shards.ownerOf(id) ?? 0)?.row;
  if (row?.layout === undefined || row.needsAudit || reviews.unsettled.has(row.id))
    return undefined;
  const all = reportedOf(cluster, row.id);
  const own = all.find(({ report }) => report.containerId === id);
  const isBusy = all.some(({ node, report }) => isPaused(node) || moves.has(report.containerId));
  if (own === undefined || isBusy || domainOf(cluster, row.layout) === 'disk') return undefined;
  const spread = new Spread(cluster, row.layout, all.filter((one) => one !== own).map(nodeOf));
  const suits = (node: NodeState): boolean =>
    spread.fits(node) && spread.costOf(node) <= spread.costOf(own.node);
  return { id, bytes: own.report.usedBytes, holders: [own.node], suits };
}
