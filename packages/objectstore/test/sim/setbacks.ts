/**
 * A setback takes the metadata back to an earlier state. It can undo only the changes that were
 * made after that state, and only until the cluster has one history again.
 */
import type { ClusterStatus } from '#src/index.js';
import type { Run } from './run.js';

/** From the first request of a change to its last reply. */
export interface Span {
  readonly startedMs: number;
  readonly endedMs: number;
}

interface Setback {
  /** The earlier state has every change that was acknowledged before this time. */
  readonly fromMs: number;
  readonly atMs: number;
  /** Infinite while a member may still come back with the other history. */
  untilMs: number;
}

export class Setbacks {
  readonly #run: Run;
  readonly #all: Setback[] = [];
  /** When a row of each container last changed. Infinite while the container is open. */
  readonly #changedAtMs = new Map<number, number>();
  /** The containers of which the nodes may have different histories. */
  readonly #inDoubt = new Set<number>();

  constructor(run: Run) {
    this.#run = run;
  }

  get isUnsettled(): boolean {
    return this.#all.some(({ untilMs }) => untilMs === Infinity);
  }

  /** `restore` and `recover` make a new cluster, so no former member can undo a later change. */
  addRestore(fromMs: number): void {
    const { nowMs } = this.#run;
    this.#all.push({ fromMs, atMs: nowMs, untilMs: nowMs });
  }

  /** Nodes that were put back from old copies run beside nodes that were not. */
  addOldCopies(fromMs: number): void {
    this.#all.push({ fromMs, atMs: this.#run.nowMs, untilMs: Infinity });
    for (const [id, atMs] of this.#changedAtMs) if (atMs >= fromMs) this.#inDoubt.add(id);
  }

  noteChange(containerId: number, isOpen: boolean): void {
    this.#changedAtMs.set(containerId, isOpen ? Infinity : this.#run.nowMs);
    if (this.isUnsettled) this.#inDoubt.add(containerId);
  }

  /** The cluster has one history again once every member runs and follows its leader. */
  sawStatus({ om, scm }: ClusterStatus, sinceMs: number): void {
    const { nodes, clusterId, nowMs } = this.#run;
    const isUnited =
      nodes.every(({ node }) => node?.clusterId === clusterId) &&
      [om, scm].every((group) => group?.states?.every(({ health }) => health === 'healthy'));
    for (const setback of isUnited ? this.#all : []) {
      if (setback.atMs < sinceMs) setback.untilMs = Math.min(setback.untilMs, nowMs);
    }
  }

  mayUndo({ startedMs, endedMs }: Span): boolean {
    return this.#all.some(({ fromMs, untilMs }) => endedMs >= fromMs && startedMs < untilMs);
  }

  isInDoubt(containerId: number): boolean {
    // A container without any row was allocated by a history that has left no trace of it yet.
    const isUnseen = this.isUnsettled && !this.#changedAtMs.has(containerId);
    return isUnseen || this.#inDoubt.has(containerId);
  }
}
