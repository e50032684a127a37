import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { getPriority } from 'node:os';
import { fileURLToPath } from 'node:url';
import type { SeedOrder } from './seed-process.js';
import type { SeedReport } from './totals.js';

/** More than a hundred times the longest run. At a low priority a run may wait long for a core. */
const ENDLESS_MS = getPriority() > 0 ? 3_600_000 : 600_000;
const PROGRAM = fileURLToPath(new URL('./seed-process.js', import.meta.url));

/** A process that runs one seed after the other. */
class SeedWorker {
  readonly #child: ChildProcess = fork(PROGRAM, {
    // Stack traces are useless in bulk runs; `--seed` shows them for a single run.
    execArgv: [...process.execArgv, '--stack-trace-limit=0'],
    serialization: 'advanced',
  });

  /** Rejects if the process exits without a reply, or if the run never ends. */
  run(order: SeedOrder): Promise<SeedReport> {
    const child = this.#child;
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => child.kill('SIGKILL'), ENDLESS_MS);
      const onExit = (): void => {
        clearTimeout(timer);
        const text = `the process that ran seed ${order.seed} has ended`;
        reject(new Error(child.killed ? `${text}: it did not finish in ${ENDLESS_MS} ms` : text));
      };
      child.once('exit', onExit);
      child.once('message', (report: SeedReport) => {
        clearTimeout(timer);
        child.off('exit', onExit);
        resolve(report);
      });
      child.send(order);
    });
  }

  async close(): Promise<void> {
    if (!this.#child.connected) return;
    const exited = once(this.#child, 'exit');
    this.#child.disconnect();
    await exited;
  }
}

export interface SeedsToRun {
  /** The next seed is taken whenever a process is free. */
  readonly seeds: Iterable<number>;
  readonly steps: number;
  readonly dataStreams?: boolean;
  /** The maximum number of worker processes. */
  readonly workers: number;
  /** Called for each run in seed order, regardless of which finished first. */
  onReport(report: SeedReport): void;
}

/** Consecutive seeds from `first`, while `isWanted` returns true. */
export function* seedsFrom(first: number, isWanted: (seed: number) => boolean): Generator<number> {
  for (let seed = first; isWanted(seed); seed++) yield seed;
}

/** Runs seeds in several processes. Rejects if one of them exits unexpectedly. */
export async function runInProcesses(run: SeedsToRun): Promise<void> {
  const { steps, workers, onReport, dataStreams = false } = run;
  const seeds = run.seeds[Symbol.iterator]();
  const early = new Map<number, SeedReport>();
  let begun = 0;
  let due = 0;
  let hasFailed = false;
  const take = (place: number, report: SeedReport): void => {
    early.set(place, report);
    for (let one = early.get(due); one !== undefined; one = early.get(due)) {
      early.delete(due++);
      onReport(one);
    }
  };
  const work = async (): Promise<void> => {
    let next = seeds.next();
    if (next.done === true) return;
    const worker = new SeedWorker();
    try {
      for (; next.done !== true && !hasFailed; next = seeds.next()) {
        const place = begun++;
        take(place, await worker.run({ seed: next.value, steps, dataStreams }));
      }
    } catch (error) {
      hasFailed = true;
      throw error;
    } finally {
      await worker.close();
    }
  };
  await Promise.all(Array.from({ length: workers }, work));
}
