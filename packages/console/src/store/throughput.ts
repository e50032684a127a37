import type { DatanodeStatus, ThroughputSample } from '../api/store.js';

const MAX_SAMPLES = 300;
/** After a longer pause, when nobody looked, the chart starts again. */
const MAX_GAP_MS = 15_000;

interface Reading {
  /** When the node sent these totals. */
  readonly atMs: number;
  readonly bytesWritten: number;
  readonly bytesRead: number;
  readonly rates: { readonly written: number; readonly read: number } | undefined;
}

/** Turns the totals of datanodes into rates, over the intervals between their heartbeats. */
export class Throughput {
  #samples: ThroughputSample[] = [];
  #readings = new Map<string, Reading>();

  /** `nodes` is undefined if their state is unknown. Returns all samples. */
  add(nodes: readonly DatanodeStatus[] | undefined, atMs: number): readonly ThroughputSample[] {
    if (atMs - (this.#samples.at(-1)?.atMs ?? atMs) > MAX_GAP_MS) {
      this.#samples = [];
      this.#readings.clear();
    }
    const live = (nodes ?? []).filter(({ health }) => health === 'healthy');
    this.#readings = new Map(live.map((node) => [node.id, this.#read(node, atMs)]));
    const rates = [...this.#readings.values()].flatMap((reading) => reading.rates ?? []);
    const sum = (name: 'written' | 'read') =>
      rates.length === 0 ? null : Math.round(rates.reduce((all, one) => all + one[name], 0));
    const sample = { atMs, written: sum('written'), read: sum('read') };
    this.#samples = [...this.#samples.slice(1 - MAX_SAMPLES), sample];
    return this.#samples;
  }

  #read({ id, heartbeatAgoMs, bytesWritten, bytesRead }: DatanodeStatus, nowMs: number): Reading {
    const now = { atMs: nowMs - (heartbeatAgoMs ?? 0), bytesWritten, bytesRead, rates: undefined };
    const before = this.#readings.get(id);
    const hasRestarted = (one: Reading) =>
      bytesWritten < one.bytesWritten || bytesRead < one.bytesRead;
    if (before === undefined || hasRestarted(before)) return now;
    const seconds = (now.atMs - before.atMs) / 1000;
    // The same heartbeat, give or take the latency of the status call.
    if (seconds < 0.5) return before;
    const written = (bytesWritten - before.bytesWritten) / seconds;
    return { ...now, rates: { written, read: (bytesRead - before.bytesRead) / seconds } };
  }
}
