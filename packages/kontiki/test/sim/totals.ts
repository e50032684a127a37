import { mix } from '#src/common/seeded-random.js';
import { BEHAVIOUR_NAMES } from '#src/testing/sim/behaviours.js';
import { FAULTS } from '#src/testing/sim/faults/index.js';
import type { SimulationResult } from '#src/testing/sim/simulate.js';

/** The result of a run, in a form that can be sent between processes. */
export interface SeedReport extends Omit<SimulationResult, 'failure'> {
  readonly failure: string | undefined;
  /** The CPU time of the run. */
  readonly cpuSeconds: number;
}

/** Sums over many runs. */
export interface Totals {
  runs: number;
  /** The number of runs without any fault. */
  undisturbed: number;
  events: number;
  virtualMs: number;
  operations: number;
  leaders: number;
  longestRecoveryMs: number;
  /** The combined hash of all runs, in order. */
  hash: number;
  /** Totals of the runs whose clients got at least `BUSY` replies per virtual second. */
  readonly busy: { runs: number; events: number; cpuSeconds: number };
  readonly faults: Record<string, number>;
  readonly behaviours: Record<string, number>;
  /** The failed seeds, with the first line of each error. */
  readonly failed: { readonly seed: number; readonly reason: string }[];
}

/** Replies per virtual second. A group with less load is mostly timers and heartbeats. */
const BUSY = 50;

export function noTotals(): Totals {
  return {
    runs: 0,
    undisturbed: 0,
    events: 0,
    virtualMs: 0,
    operations: 0,
    leaders: 0,
    longestRecoveryMs: 0,
    hash: 0,
    busy: { runs: 0, events: 0, cpuSeconds: 0 },
    faults: {},
    behaviours: {},
    failed: [],
  };
}

function addCounts(to: Record<string, number>, counts: Iterable<readonly [string, number]>): void {
  for (const [name, count] of counts) to[name] = (to[name] ?? 0) + count;
}

export function addReport(totals: Totals, result: SeedReport): void {
  totals.runs++;
  if (result.faults.size === 0) totals.undisturbed++;
  totals.events += result.events;
  totals.virtualMs += result.virtualMs;
  totals.operations += result.operations;
  totals.leaders += result.leaders;
  totals.hash = mix(totals.hash, result.hash);
  totals.longestRecoveryMs = Math.max(totals.longestRecoveryMs, result.recoveryMs);
  addCounts(totals.faults, result.faults);
  addCounts(totals.behaviours, result.behaviours);
  const { busy } = totals;
  if (result.operations * 1000 >= BUSY * result.askedMs) {
    busy.runs++;
    busy.events += result.events;
    busy.cpuSeconds += result.cpuSeconds;
  }
  const { seed, failure } = result;
  if (failure === undefined) return;
  totals.failed.push({ seed, reason: failure.split('\n', 1)[0] ?? '' });
}

function list(counts: Readonly<Record<string, number>>, all: readonly string[]): string[] {
  const known = all.filter((name) => (counts[name] ?? 0) > 0);
  const never = all.filter((name) => !known.includes(name));
  const lines = known.map((name) => `  ${String(counts[name]).padStart(9)}  ${name}`);
  return never.length === 0 ? lines : [...lines, `      never  ${never.join(', ')}`];
}

/** Formats a command's report; `cpuSeconds` is the CPU time that it used. */
export function describeTotals(totals: Totals, cpuSeconds: number, wallSeconds: number): string {
  const { runs, events, virtualMs, operations, leaders, longestRecoveryMs, failed } = totals;
  const perSecond = (count: number, digits = 0, seconds = cpuSeconds): string =>
    (count / Math.max(seconds, 0.001)).toFixed(digits);
  const { busy } = totals;
  const hours = (virtualMs / 3_600_000).toFixed(2);
  const cpu = cpuSeconds.toFixed(0);
  return [
    `${runs} runs, ${events} events, ${operations} answers to clients, ${leaders} leaders`,
    `${perSecond(runs, 1)} runs/s and ${perSecond(events)} events/s of CPU time`,
    `${perSecond(busy.events, 0, busy.cpuSeconds)} events/s of CPU time in the ` +
      `${busy.runs} runs with at least ${BUSY} replies per virtual second`,
    `${hours} virtual hours in ${wallSeconds.toFixed(0)} s; ${cpu} s of CPU time`,
    `longest recovery ${(longestRecoveryMs / 1000).toFixed(1)} virtual s`,
    `hash ${totals.hash}`,
    totals.undisturbed === 0 ? 'faults:' : `faults, of which ${totals.undisturbed} runs had none:`,
    ...list(totals.faults, Object.keys(FAULTS)),
    'behaviours:',
    ...list(totals.behaviours, BEHAVIOUR_NAMES),
    failed.length === 0 ? 'no violation' : `${failed.length} runs FAILED:`,
    ...failed.slice(0, 20).map(({ seed, reason }) => `  seed ${seed}: ${reason}`),
  ].join('\n');
}
