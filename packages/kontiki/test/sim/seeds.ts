import { runInProcesses } from './seed-worker.js';
import { addReport, describeTotals, noTotals, type SeedReport } from './totals.js';

export interface SeedsRun {
  readonly seeds: Iterable<number>;
  readonly steps: number;
  readonly dataStreams?: boolean;
  /** The number of worker processes, which affects only the duration. */
  readonly workers: number;
  print(text: string): void;
}

/** Seconds since the start. */
export function stopwatch(): () => number {
  const startMs = performance.now();
  return () => (performance.now() - startMs) / 1000;
}

/** Prints a failed seed. */
export function printFailure(
  { seed, events, failure }: SeedReport,
  { steps, print, dataStreams }: Pick<SeedsRun, 'steps' | 'print' | 'dataStreams'>,
): void {
  if (failure === undefined) return;
  print(`seed ${seed} failed after ${events} events: ${failure}`);
  const streams = dataStreams === true ? ' --streams' : '';
  print(`  again: npm run sim -- --seed ${seed} --steps ${steps}${streams} --shrink --timeline`);
}

/** Runs seeds and prints a report. Returns true if none failed. */
export async function runSeeds(run: SeedsRun): Promise<boolean> {
  const { seeds, steps, workers, print, dataStreams = false } = run;
  const totals = noTotals();
  const wallSeconds = stopwatch();
  let cpuSeconds = 0;
  await runInProcesses({
    ...{ seeds, steps, workers, dataStreams },
    onReport: (report) => {
      addReport(totals, report);
      cpuSeconds += report.cpuSeconds;
      printFailure(report, run);
    },
  });
  print(describeTotals(totals, cpuSeconds, wallSeconds()));
  return totals.failed.length === 0;
}
