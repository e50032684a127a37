/** The pipelines by id, by member and by state, and which of them the nodes report. */
import type { PipelineReport } from '../../rpc/api/heartbeat-api.js';
import type { PipelineRow } from '../state/rows.js';
import type { NodeState, PipelineState } from '../state/state.js';

export class PipelineTable {
  readonly counts = { allocated: 0, open: 0, closing: 0 };
  /** Those that may have too few open containers. */
  readonly depleted = new Set<PipelineState>();
  readonly #byId = new Map<string, PipelineState>();
  readonly #byMember = new Map<string, Set<PipelineState>>();
  /** The number of nodes that report each pipeline. */
  readonly #reporters = new Map<string, number>();

  get size(): number {
    return this.#byId.size;
  }

  get(id: string): PipelineState | undefined {
    return this.#byId.get(id);
  }

  values(): IterableIterator<PipelineState> {
    return this.#byId.values();
  }

  of({ row }: NodeState): Iterable<PipelineState> {
    return this.#byMember.get(row.id) ?? [];
  }

  /** Whether any node reports the pipeline, which the SCM may have forgotten. */
  isReported(id: string): boolean {
    return this.#reporters.has(id);
  }

  setReports(node: NodeState, reports: readonly PipelineReport[]): void {
    const before = node.pipelines;
    node.pipelines = new Map(reports.map((report) => [report.id, report]));
    const count = (id: string, amount: number): void => {
      const reporters = (this.#reporters.get(id) ?? 0) + amount;
      if (reporters > 0) this.#reporters.set(id, reporters);
      else this.#reporters.delete(id);
    };
    for (const id of node.pipelines.keys()) if (!before.has(id)) count(id, 1);
    for (const id of before.keys()) if (!node.pipelines.has(id)) count(id, -1);
  }

  add(row: PipelineRow, nowMs: number): void {
    const pipeline: PipelineState = {
      row,
      sinceMs: nowMs,
      leaderSeenAtMs: nowMs,
      containerIds: new Set(),
      drainingIds: [],
    };
    this.#byId.set(row.id, pipeline);
    this.counts[row.state]++;
    for (const { id } of row.members) {
      this.#byMember.set(id, (this.#byMember.get(id) ?? new Set()).add(pipeline));
    }
  }

  setState(pipeline: PipelineState, state: PipelineRow['state'], nowMs: number): void {
    this.counts[pipeline.row.state]--;
    this.counts[state]++;
    pipeline.row = { ...pipeline.row, state };
    pipeline.sinceMs = nowMs;
  }

  delete(pipeline: PipelineState): void {
    const { row } = pipeline;
    for (const { id } of row.members) {
      const pipelines = this.#byMember.get(id);
      if (pipelines?.delete(pipeline) && pipelines.size === 0) this.#byMember.delete(id);
    }
    this.counts[row.state]--;
    this.#byId.delete(row.id);
  }
}
