/**
 * Keeps track of which containers must be reviewed.
 *
 * Nearly all containers are *at rest*: closed, with just enough equal replicas on running nodes,
 * and with no deletion pending. Nothing but a change of their own row, replicas or holders can give
 * them work. The others are *unsettled*, and may wait for any node. So a change of one node costs a
 * review of its own replicas and of the unsettled containers, however many are at rest.
 */
import { IdMap } from '../state/id-map.js';
import type { ClusterView, ContainerState, NodeState } from '../state/state.js';

/** With more unsettled containers, changes of nodes share one review of them per heartbeat. */
const FEW_UNSETTLED = 256;

export class Reviews {
  /** Containers whose own row or replicas have changed. */
  readonly changed = new Set<number>();
  readonly unsettled = new IdMap<ContainerState>();
  /** Containers whose needs may change with time alone. */
  readonly waiting = new Set<number>();
  readonly #view: ClusterView;
  /** A new leader reviews its containers once, when the nodes have reported, and not per report. */
  #isCollecting = true;
  /** The fewest nodes that had yet to report, and since when. */
  #progress = { count: Number.POSITIVE_INFINITY, atMs: 0 };
  #isAllDue = true;
  #isUnsettledDue = false;
  readonly #nodes = new Set<NodeState>();
  /** The replicas of nodes that were removed. */
  readonly #removed: number[][] = [];
  #pass: { readonly kind: 'all' | 'unsettled' | 'node'; ids: Iterator<number> } | undefined;
  #unsettledAtMs = Number.NEGATIVE_INFINITY;

  constructor(view: ClusterView) {
    this.#view = view;
  }

  /** A review of every container will begin, so no single one needs to be noted. */
  get isAllDue(): boolean {
    return this.#isAllDue;
  }

  /** A review of every container is in progress. */
  get isSweeping(): boolean {
    return this.#pass?.kind === 'all';
  }

  /** Every container that a change of a node or a setting may concern was reviewed since. */
  get isCurrent(): boolean {
    const isDue = this.#isAllDue || this.#isUnsettledDue;
    return !isDue && this.#pass === undefined && this.#nodes.size + this.#removed.length === 0;
  }

  /** Some reviews could be done now. */
  get isBehind(): boolean {
    if (this.changed.size > 0) return true;
    const isDue = this.#isAllDue || (this.#isUnsettledDue && this.#mayRepeat);
    const hasPass = this.#pass !== undefined || this.#nodes.size + this.#removed.length > 0;
    return (isDue || hasPass) && !this.#isCollecting;
  }

  get #mayRepeat(): boolean {
    const { nowMs, settings } = this.#view;
    if (this.unsettled.size <= FEW_UNSETTLED) return true;
    return nowMs - this.#unsettledAtMs >= settings.heartbeatMs;
  }

  /** When the last review of the unsettled containers ended. */
  get unsettledAtMs(): number {
    return this.#unsettledAtMs;
  }

  noteAll(): void {
    this.#isAllDue = true;
  }

  noteWaiting(): void {
    for (const id of this.waiting) this.changed.add(id);
    this.waiting.clear();
  }

  noteUnsettled(): void {
    this.#isUnsettledDue = true;
  }

  noteNode(node: NodeState): void {
    if (!this.#isAllDue) this.#nodes.add(node);
    this.#isUnsettledDue = true;
  }

  /** Before its replicas are dropped. */
  noteRemoval(node: NodeState): void {
    if (!this.#isAllDue) this.#removed.push(node.replicas.keys());
    this.#isUnsettledDue = true;
  }

  /** The next container that a change of a node or a setting concerns. */
  next(): number | undefined {
    for (;;) {
      this.#pass ??= this.#nextPass();
      if (this.#pass === undefined) return undefined;
      const next = this.#pass.ids.next();
      if (next.done !== true) return next.value;
      if (this.#pass.kind !== 'node') this.#unsettledAtMs = this.#view.nowMs;
      this.#pass = undefined;
    }
  }

  /** A large cluster may take long to report. Only a node that never finishes is not waited for. */
  #expectsReports(): boolean {
    const { census, nodes, nowMs, settings } = this.#view;
    const count = census.unreported.length;
    if (count < this.#progress.count) this.#progress = { count, atMs: nowMs };
    // A single node starts its SCM first, and may take a while to open many containers.
    const isAwaited = census.awaitsReports || (nodes.size === 1 && count === 1);
    return isAwaited && nowMs - this.#progress.atMs < settings.deadAfterMs;
  }

  #nextPass(): { kind: 'all' | 'unsettled' | 'node'; ids: Iterator<number> } | undefined {
    const { containers } = this.#view;
    this.#isCollecting &&= this.#expectsReports();
    if (this.#isAllDue && !this.#isCollecting) {
      this.#isAllDue = false;
      this.#isUnsettledDue = false;
      this.#nodes.clear();
      this.#removed.length = 0;
      return { kind: 'all', ids: containers.ids() };
    }
    if (this.#isUnsettledDue && this.#mayRepeat) {
      this.#isUnsettledDue = false;
      return { kind: 'unsettled', ids: this.unsettled.keys() };
    }
    const [node] = this.#nodes;
    if (node !== undefined) this.#nodes.delete(node);
    const ids = node?.replicas.keys() ?? this.#removed.pop();
    return ids === undefined ? undefined : { kind: 'node', ids: this.#ownersOf(ids) };
  }

  /** A node may have all shards of a container, which needs one review. */
  *#ownersOf(ids: readonly number[]): Generator<number, void> {
    const owners = new Set<number>();
    for (const id of ids) {
      const ownerId = this.#view.shards.ownerOf(id);
      if (ownerId === undefined) yield id;
      else if (!owners.has(ownerId)) {
        owners.add(ownerId);
        yield ownerId;
      }
    }
  }
}
