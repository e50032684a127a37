import { requireDisk, requireTmpfs } from '../disk.js';
import { describeMachine } from '../machine.js';
import { buildSystem } from './build.js';
import { keepCpusAwake } from './keep-awake.js';
import { type CompareOptions, parseCompareOptions } from './options.js';
import { PAGE_PATH, RESULT_PATH, saveResult } from './page.js';
import { type CompareResult, evaluate, type Measurement } from './result.js';
import { COMPARED, type ComparedName, type SystemName, type Tuning } from './system.js';
import { SYSTEMS } from './systems.js';
import { consoleReport } from './table.js';
import { WORKLOADS, type Workload, type WorkloadName } from './workloads.js';

/** What a run needs from outside. */
export interface CompareDependencies {
  readonly workloads: Readonly<Record<WorkloadName, Workload>>;
  /** Returns why the build failed, or undefined. */
  readonly build: (name: ComparedName) => string | undefined;
  readonly log: (text: string) => void;
}

interface Job {
  readonly workload: WorkloadName;
  readonly system: SystemName;
}

/** Each workload once on each system that a row needs, Kontiki first. */
function jobsFor({ rows }: CompareOptions): Job[] {
  return [...new Set(rows.map(({ workload }) => workload))].flatMap((workload) => {
    const others = rows.flatMap(
      (row) => ((row.otherWorkload ?? row.workload) === workload && row.against) || [],
    );
    return [...new Set<SystemName>(['kontiki', ...others])].map((system) => ({ workload, system }));
  });
}

/** How Kontiki's servers are started, including flags inherited through NODE_OPTIONS. */
function describeServers({ usesCommand }: Workload, tuning: Tuning): string {
  const inherited = process.env['NODE_OPTIONS'] ?? '';
  const flags = [inherited, ...(usesCommand ? [] : tuning.nodeOptions)].join(' ').trim();
  if (usesCommand) {
    return `\`kontiki server\`, which sets V8 flags itself${flags && `, and \`${flags}\``}`;
  }
  const settings = Object.entries(tuning.properties).map(([key, value]) => `\`${key}=${value}\``);
  return ['embedded', flags === '' ? 'no Node flags' : `\`${flags}\``, ...settings].join(', ');
}

/** Measures what the selected rows need. A failure is recorded, and the run continues. */
export async function measureAll(
  options: CompareOptions,
  { workloads, build, log }: CompareDependencies,
): Promise<CompareResult> {
  const machine = describeMachine();
  const jobs = jobsFor(options);
  const needs = (job: Job, name: ComparedName) =>
    job.system === name || workloads[job.workload].needs === name;
  const compared = COMPARED.filter((name) => jobs.some((job) => needs(job, name)));
  const builds = compared.map((name) => {
    log(`building ${name}`);
    return { name, problem: build(name) };
  });
  const measurements: Measurement[] = [];
  const described: Record<string, { description: string; servers: string }> = {};
  for (const [i, job] of jobs.entries()) {
    log(`${i + 1} of ${jobs.length}: ${job.workload} on ${job.system}`);
    const workload = workloads[job.workload];
    const servers = describeServers(workload, options.tuning);
    described[job.workload] = { description: workload.description, servers };
    const startMs = performance.now();
    const elapsed = () => Math.round((performance.now() - startMs) / 1_000);
    try {
      const unbuilt = builds.find(({ name, problem }) => problem && needs(job, name));
      if (unbuilt !== undefined) throw new Error(unbuilt.problem);
      const figures = await workload.measure(SYSTEMS[job.system], options);
      measurements.push({ ...job, seconds: elapsed(), figures });
    } catch (cause) {
      const error = cause instanceof Error ? cause.message : String(cause);
      log(`${job.workload} on ${job.system} failed: ${error}`);
      // The log of a program has local paths, which do not belong in a stored run.
      measurements.push({
        ...job,
        seconds: elapsed(),
        error: error.split(/; its log|\n/)[0] ?? '',
      });
    }
  }
  const titles = Object.fromEntries(compared.map((name) => [name, SYSTEMS[name].title()]));
  return { machine, scale: options.scale, titles, workloads: described, measurements };
}

/** Measures the selected rows and prints the table. Returns false if a row has no result. */
export async function compare(args: readonly string[]): Promise<boolean> {
  const options = parseCompareOptions(args);
  requireDisk(options.disk, '--disk');
  requireTmpfs(options.tmpfs, '--tmpfs');
  const log = (text: string) => console.log(`compare: ${text}`);
  const startMs = performance.now();
  using _awake = keepCpusAwake();
  const result = await measureAll(options, { workloads: WORKLOADS, build: buildSystem, log });
  const rows = options.rows.map((row) => evaluate(row, result));
  console.log(`\n${consoleReport(rows, result)}\n`);
  log(`finished in ${((performance.now() - startMs) / 60_000).toFixed(1)} minutes`);
  if (options.save) {
    saveResult(result);
    log(`wrote ${RESULT_PATH} and ${PAGE_PATH} with its charts`);
  }
  return rows.every(({ problem }) => problem === undefined);
}
