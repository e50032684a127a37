/** The container copies that run or wait, across all nodes. */
import type { ScmSettings } from '../settings.js';
import { isLive, MOVE_URGENCY, type NodeState } from '../state/state.js';

const NOBODY: readonly NodeState[] = [];

export class Copies {
  readonly #settings: ScmSettings;
  readonly #targets = new Map<number, readonly NodeState[]>();
  /** The nodes that are copying. */
  readonly #busy = new Set<NodeState>();
  /** Include the nodes that have copies waiting, by urgency. */
  readonly #waiting = Array.from({ length: MOVE_URGENCY + 1 }, () => new Set<NodeState>());
  /** For each container, the end of the last pause after a failed copy. */
  readonly #pauses = new Map<number, number>();

  constructor(settings: ScmSettings) {
    this.#settings = settings;
  }

  /** The nodes that are copying a container. */
  targetsOf(containerId: number): readonly NodeState[] {
    return this.#targets.get(containerId) ?? NOBODY;
  }

  /** A lower urgency goes first. */
  enqueue(node: NodeState, containerId: number, urgency: number): void {
    node.repairs[urgency]?.add(containerId);
    this.#waiting[urgency]?.add(node);
  }

  /** Notes the start or the progress of a copy. */
  set(node: NodeState, containerId: number, copiedBytes: number): void {
    if (!node.replications.has(containerId)) {
      this.#targets.set(containerId, [...this.targetsOf(containerId), node]);
    }
    node.replications.set(containerId, copiedBytes);
    this.#busy.add(node);
  }

  end(node: NodeState, containerId: number): void {
    const others = this.targetsOf(containerId).filter((other) => other !== node);
    if (others.length > 0) this.#targets.set(containerId, others);
    else this.#targets.delete(containerId);
    node.replications.delete(containerId);
    if (node.replications.size === 0) this.#busy.delete(node);
  }

  pauseUntil(containerId: number, atMs: number): void {
    this.#pauses.set(containerId, Math.max(atMs, this.#pauses.get(containerId) ?? 0));
  }

  /** Whether some node waits before it tries to copy the container again. */
  isPaused(containerId: number, nowMs: number): boolean {
    if ((this.#pauses.get(containerId) ?? 0) > nowMs) return true;
    this.#pauses.delete(containerId);
    return false;
  }

  forget(node: NodeState): void {
    for (const containerId of node.replications.keys()) this.end(node, containerId);
    for (const nodes of this.#waiting) nodes.delete(node);
  }

  /** Whether a copy runs or waits that is none of these moves, and is no retry of a failed one. */
  isRepairing(moves: ReadonlyMap<number, unknown>): boolean {
    const hasAny = (node: NodeState, ids: Iterable<number> = []): boolean => {
      if (!isLive(node)) return false;
      for (const id of ids) if (!moves.has(id) && !node.replicationFailures.has(id)) return true;
      return false;
    };
    return (
      [...this.#busy].some((node) => hasAny(node, node.replications.keys())) ||
      this.#waiting
        .slice(0, MOVE_URGENCY)
        .some((nodes, urgency) => [...nodes].some((node) => hasAny(node, node.repairs[urgency])))
    );
  }

  /**
   * Leaves the cluster's last slots to nodes with more endangered containers. Moves get only half
   * of the slots, so that a repair need not wait for them.
   */
  mayStart(node: NodeState, urgency: number): boolean {
    const { syncsPerNode } = this.#settings;
    const share = urgency === MOVE_URGENCY ? 0.5 : 1;
    const syncsInAll = Math.ceil(share * this.#settings.syncsInAll);
    if (node.replications.size >= Math.ceil(share * syncsPerNode)) return false;
    let taken = 0;
    for (const other of this.#busy) if (isLive(other)) taken += other.replications.size;
    const seen = new Set([node]);
    for (const [level, nodes] of this.#waiting.slice(0, urgency).entries()) {
      for (const other of nodes) {
        if (taken >= syncsInAll) return false;
        if (other.repairs[level]?.size === 0) nodes.delete(other);
        if (!isLive(other) || seen.has(other)) continue;
        seen.add(other);
        const moreUrgent = other.repairs.slice(0, urgency).reduce((sum, { size }) => sum + size, 0);
        taken += Math.max(0, Math.min(syncsPerNode - other.replications.size, moreUrgent));
      }
    }
    return taken < syncsInAll;
  }
}
