import { writeFileSync } from 'node:fs';
import type { LoadResult } from '../load.js';
import { describeMachine, type Machine } from '../machine.js';
import type { MemoryUse } from '../memory.js';
import type { BenchOptions } from '../options.js';

/** Write rate and latency in one phase. */
export interface ServedWrites {
  readonly seconds: number;
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
  /** The longest time without an acknowledgement. */
  readonly longestGapMs: number;
}

/** A run, as it is written to a JSON file. */
export interface SnapshotReport {
  readonly workload: 'snapshot';
  readonly machine: Machine;
  readonly options: Omit<BenchOptions, 'json'>;
  readonly snapshotBytes: number;
  /** From the follower's start until it has the snapshot in place. */
  readonly installSeconds: number;
  readonly megabytesPerSecond: number;
  /** While the follower gets the snapshot. */
  readonly processes: readonly (MemoryUse & { readonly role: string })[];
  readonly writes: Readonly<Record<'before' | 'taking' | 'installing', ServedWrites>>;
}

export function makeSnapshotReport(
  options: BenchOptions,
  loads: Readonly<Record<'before' | 'taking' | 'installing', LoadResult>>,
  installSeconds: number,
  processes: SnapshotReport['processes'],
): SnapshotReport {
  const { json: _json, ...kept } = options;
  return {
    workload: 'snapshot',
    machine: describeMachine(),
    options: kept,
    snapshotBytes: options.sizeBytes,
    installSeconds,
    megabytesPerSecond: options.sizeBytes / installSeconds / 1e6,
    processes,
    writes: {
      before: served(loads.before),
      taking: served(loads.taking),
      installing: served(loads.installing),
    },
  };
}

function served({ seconds, perSecond, latencyMs, longestGapMs }: LoadResult): ServedWrites {
  return {
    seconds,
    perSecond,
    p50Ms: latencyMs.percentile(0.5),
    p99Ms: latencyMs.percentile(0.99),
    maxMs: latencyMs.max,
    longestGapMs,
  };
}

const mebibytes = (bytes: number) => `${Math.round(bytes / 2 ** 20)} MiB`;

/** Prints a report, and writes it as JSON if a path is given. */
export function publishSnapshot(report: SnapshotReport, json: string | undefined): void {
  for (const line of linesOf(report)) console.log(line);
  if (json !== undefined) writeFileSync(json, `${JSON.stringify(report, null, 2)}\n`);
}

function linesOf(report: SnapshotReport): string[] {
  const { machine, options } = report;
  const tls = options.tls ? 'mutual TLS' : 'plain';
  const lines = [
    `snapshot: ${report.snapshotBytes / 1e6} MB to an empty follower, ${tls}`,
    `  machine     ${machine.processors}, Node ${machine.node}, ${machine.system}`,
    `  installed   in ${report.installSeconds.toFixed(1)} s, ` +
      `${report.megabytesPerSecond.toFixed(1)} MB/s`,
  ];
  for (const { role, cpuSeconds, baselineBytes, peakBytes } of report.processes) {
    lines.push(
      `  ${role.padEnd(10)}  CPU ${cpuSeconds.toFixed(1)} s, memory ${mebibytes(baselineBytes)} ` +
        `before, peak ${mebibytes(peakBytes)} (+${mebibytes(peakBytes - baselineBytes)})`,
    );
  }
  for (const [time, writes] of Object.entries(report.writes)) {
    lines.push(
      `  ${time.padEnd(10)}  ${Math.round(writes.perSecond)} writes/s for ` +
        `${writes.seconds.toFixed(1)} s, ms p50 ${writes.p50Ms.toFixed(1)}  ` +
        `p99 ${writes.p99Ms.toFixed(1)}  max ${writes.maxMs.toFixed(0)}; ` +
        `longest gap ${writes.longestGapMs.toFixed(0)}`,
    );
  }
  return lines;
}
