/** Gateway threads as Node's worker threads. */
import { readFileSync } from 'node:fs';
import { availableParallelism, cpus, totalmem } from 'node:os';
import posix from 'node:path/posix';
import { performance } from 'node:perf_hooks';
import type { Transferable } from 'node:worker_threads';
import { canHandOver, canShareSockets, Supervisor, startWorker } from 'kontiki/internal';
import { installedRelease } from '../../common/release.js';
import { threadsFor } from './demand.js';
import {
  type BusyMeter,
  END,
  type ThreadEvents,
  type ThreadHandle,
  type ThreadPlatform,
} from './platform.js';

/** Node 24 would let it grow to 192 MB in each thread, and be no faster. */
const YOUNG_GENERATION_MB = 24;
/** A thread loads its code when it starts, and the package may have been replaced by then. */
const RUNNING_RELEASE = installedRelease();

export function busyMeter(): BusyMeter {
  let last = performance.eventLoopUtilization();
  return () => {
    const before = last;
    last = performance.eventLoopUtilization();
    return performance.eventLoopUtilization(last, before).utilization || 0;
  };
}

function spareCoresMeter(): ThreadPlatform['spareCores'] {
  let last = { idle: 0, total: 0 };
  return () => {
    const all = cpus().map(({ times }) => times);
    const before = last;
    last = {
      idle: all.reduce((sum, { idle }) => sum + idle, 0),
      total: all.reduce((sum, one) => sum + one.idle + one.user + one.nice + one.sys + one.irq, 0),
    };
    // Some sandboxes report no times.
    if (last.total <= before.total) return Number.POSITIVE_INFINITY;
    return (all.length * (last.idle - before.idle)) / (last.total - before.total);
  };
}

function startThread(events: ThreadEvents): ThreadHandle {
  const worker = startWorker(new URL('./thread-main.js', import.meta.url), {
    name: 's3 gateway',
    workerData: { release: RUNNING_RELEASE },
    resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB },
  });
  // A thread ends itself, and one that is stuck is left alone until it can (spec: O-111b).
  const supervisor = new Supervisor(worker, { ...events, farewell: END });
  return {
    post: (batch, moved) => worker.postMessage(batch, moved as Transferable[]),
    kill: () => supervisor.end(),
  };
}

/** Undefined where Node has no way to bring a connection to another thread. */
export function machineThreads(): ThreadPlatform | undefined {
  if (!canHandOver() && !canShareSockets()) return undefined;
  return {
    accepting: canHandOver() ? 'handOver' : 'sharedSocket',
    start: startThread,
    busy: busyMeter(),
    spareCores: spareCoresMeter(),
  };
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    // Such a file exists only on Linux, and only where that limit can be set.
    return '';
  }
}

export interface Means {
  readonly cores: number;
  readonly memoryBytes: number;
}

/** The least CPU quota and memory limit of this process's control group and those above it. */
export function controlGroupLimits(read = textOf): Means {
  const positive = (value: number): number => (value > 0 ? value : Number.POSITIVE_INFINITY);
  const groups = read('/proc/self/cgroup');
  /** Version 1 has a tree for each controller. The one tree of version 2 has no name. */
  const least = (tree: string, limit: (file: (name: string) => string) => number): number => {
    const [, own = '/'] =
      new RegExp(`^\\d+:(?:.*,)?${tree}(?:,.*)?:(/.*)$`, 'm').exec(groups) ?? [];
    let found = Number.POSITIVE_INFINITY;
    for (let group = posix.normalize(own); ; group = posix.dirname(group)) {
      const folder = posix.join('/sys/fs/cgroup', tree, group);
      found = Math.min(found, positive(limit((name) => read(posix.join(folder, name)))));
      if (group === '/') return found;
    }
  };
  const ratio = ([quota, period]: string[]): number => Number(quota) / Number(period);
  return {
    cores: Math.min(
      least('', (file) => ratio(file('cpu.max').split(' '))),
      least('cpu', (file) => ratio([file('cpu.cfs_quota_us'), file('cpu.cfs_period_us')])),
    ),
    memoryBytes: Math.min(
      least('', (file) => Number(file('memory.max'))),
      least('', (file) => Number(file('memory.high'))),
      least('memory', (file) => Number(file('memory.limit_in_bytes'))),
    ),
  };
}

/** What this process may use of its machine. */
export function machineMeans(): Means {
  const { cores, memoryBytes } = controlGroupLimits();
  return {
    cores: Math.min(cores, availableParallelism()),
    memoryBytes: Math.min(memoryBytes, totalmem()),
  };
}

/** The most gateway threads that these means allow here. */
export function affordableThreads({ cores, memoryBytes }: Means): number {
  return canHandOver() || canShareSockets() ? threadsFor(cores, memoryBytes) : 0;
}
