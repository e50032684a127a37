import { writeFileSync } from 'node:fs';
import type { LoadResult } from './load.js';
import { describeMachine, type Machine } from './machine.js';
import type { BenchOptions } from './options.js';
import { type MeasuredUsage, serverCpuSeconds } from './usage.js';

/** A run, as it is written to a JSON file. */
export interface Report {
  readonly workload: string;
  readonly machine: Machine;
  readonly options: Omit<BenchOptions, 'json'>;
  readonly count: number;
  readonly seconds: number;
  readonly perSecond: number;
  readonly megabytesPerSecond: number;
  readonly latencyMs: {
    readonly p50: number;
    readonly p99: number;
    readonly p999: number;
    readonly max: number;
    readonly mean: number;
  };
  readonly processes: readonly MeasuredUsage[];
  readonly serverCpuMicrosPerRequest: number;
  readonly clientCpuMicrosPerRequest: number;
  readonly serverCpuSecondsPerGigabyte: number;
}

/** Puts the results of a run together. */
export function makeReport(
  workload: string,
  options: BenchOptions,
  load: LoadResult,
  processes: readonly MeasuredUsage[],
): Report {
  const { json: _json, ...kept } = options;
  const { count, seconds, perSecond, latencyMs } = load;
  const bytes = count * options.sizeBytes;
  const serverSeconds = serverCpuSeconds(processes);
  const client = processes.find(({ role }) => role === 'client');
  const megabytesPerSecond = bytes / seconds / 1e6;
  return {
    workload,
    machine: describeMachine(),
    options: kept,
    count,
    seconds,
    perSecond,
    megabytesPerSecond,
    latencyMs: {
      p50: latencyMs.percentile(0.5),
      p99: latencyMs.percentile(0.99),
      p999: latencyMs.percentile(0.999),
      max: latencyMs.max,
      mean: latencyMs.mean,
    },
    processes,
    serverCpuMicrosPerRequest: (serverSeconds * 1e6) / count,
    clientCpuMicrosPerRequest: ((client?.cpuSeconds ?? 0) * 1e6) / count,
    serverCpuSecondsPerGigabyte: serverSeconds / (bytes / 1e9),
  };
}

const whole = (value: number) => Math.round(value).toLocaleString('en-US');
const mebibytes = (bytes: number) => `${whole(bytes / 2 ** 20)} MiB`;

/** Prints a report, and writes it as JSON if a path is given. */
export function publish(report: Report, json: string | undefined): void {
  for (const line of linesOf(report)) console.log(line);
  if (json !== undefined) writeFileSync(json, `${JSON.stringify(report, null, 2)}\n`);
}

function linesOf(report: Report): string[] {
  const { machine, options, latencyMs, processes } = report;
  const tls = options.tls ? 'mutual TLS' : 'plain';
  const ms = (value: number) => value.toFixed(2);
  const lines = [
    `${report.workload}: ${whole(options.sizeBytes)} bytes, ${options.inFlight} in flight, ${tls}`,
    `  machine     ${machine.processors}, Node ${machine.node}, ${machine.system}`,
    `  throughput  ${whole(report.perSecond)} /s, ${report.megabytesPerSecond.toFixed(1)} MB/s`,
    `  latency ms  p50 ${ms(latencyMs.p50)}  p99 ${ms(latencyMs.p99)}  ` +
      `p99.9 ${ms(latencyMs.p999)}  max ${ms(latencyMs.max)}`,
  ];
  for (const { role, cpuSeconds, memoryBytes, peakMemoryBytes, waits } of processes) {
    lines.push(
      `  ${role.padEnd(10)}  CPU ${cpuSeconds.toFixed(2)} s of ${report.seconds.toFixed(0)} s, ` +
        `memory ${mebibytes(memoryBytes)}, peak ${mebibytes(peakMemoryBytes)}, ` +
        `${(waits / report.count).toFixed(2)} waits per request`,
    );
  }
  lines.push(
    `  CPU         servers ${report.serverCpuMicrosPerRequest.toFixed(1)} µs per request ` +
      `(${report.serverCpuSecondsPerGigabyte.toFixed(1)} s/GB), ` +
      `client ${report.clientCpuMicrosPerRequest.toFixed(1)} µs`,
  );
  return lines;
}
