/** What this process may use of its machine, and how much of that is in use. */
import { readFileSync } from 'node:fs';
import { availableParallelism, cpus, totalmem } from 'node:os';
import posix from 'node:path/posix';
import { performance } from 'node:perf_hooks';

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    // Such a file exists only on Linux, and only where that limit can be set.
    return '';
  }
}

/** In version 1, the least limit of a group and of those above it, which a container cannot see. */
const INHERITED_LIMIT = /^hierarchical_memory_limit (\d+)/m;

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
      least('memory', (file) => Number(INHERITED_LIMIT.exec(file('memory.stat'))?.[1])),
    ),
  };
}

let means: Means | undefined;

/** What this process may use of its machine, as of the first call. */
export function machineMeans(): Means {
  if (means !== undefined) return means;
  const { cores, memoryBytes } = controlGroupLimits();
  means = {
    cores: Math.min(cores, availableParallelism()),
    memoryBytes: Math.min(memoryBytes, totalmem()),
  };
  return means;
}

/** Each call returns the part of the time since the last call in which this thread did not wait. */
export function busyMeter(): () => number {
  let last = performance.eventLoopUtilization();
  return () => {
    const before = last;
    last = performance.eventLoopUtilization();
    return performance.eventLoopUtilization(last, before).utilization || 0;
  };
}

function processCpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

function coresMeter(cpuMs: () => number): () => number {
  let last = { atMs: performance.now(), usedMs: cpuMs() };
  return () => {
    const before = last;
    last = { atMs: performance.now(), usedMs: cpuMs() };
    return (last.usedMs - before.usedMs) / (last.atMs - before.atMs) || 0;
  };
}

/**
 * Each call returns the CPU time of this thread since the last call, in cores. Where the system
 * does not tell that, it returns the time of the whole process.
 */
export function threadCoresMeter(read = textOf): () => number {
  const threadCpuMs = (): number => Number.parseInt(read('/proc/thread-self/schedstat'), 10) / 1e6;
  return coresMeter(threadCpuMs() > 0 ? threadCpuMs : processCpuMs);
}

/**
 * The ticks of all cores. On Linux, `cpus()` also reads each core's clock rate, which blocks for
 * 20 ms a core on some servers. It also omits the time in which an idle core waits for a drive.
 */
function ticksOf(read: typeof textOf): { cores: number; idle: number; total: number } {
  const sum = (ticks: number[]): number => ticks.reduce((all, one) => all + one, 0);
  const [ofAll, ...each] = read('/proc/stat').match(/^cpu.*/gm) ?? [];
  if (ofAll !== undefined) {
    // user, nice, system, idle, iowait, irq, softirq and steal
    const ticks = ofAll.split(/ +/).slice(1, 9).map(Number);
    return { cores: each.length, idle: sum(ticks.slice(3, 5)), total: sum(ticks) };
  }
  const all = cpus().map(({ times }) => times);
  const idle = sum(all.map((times) => times.idle));
  return { cores: all.length, idle, total: sum(all.flatMap(Object.values)) };
}

/**
 * Each call returns the cores that were idle since the last call, as far as the process's quota of
 * `allowedCores` would let it use them.
 */
export function spareCoresMeter(allowedCores: number, read = textOf): () => number {
  const usedCores = coresMeter(processCpuMs);
  let last = { cores: 0, idle: 0, total: 0 };
  return () => {
    const before = last;
    last = ticksOf(read);
    const allowed = allowedCores - usedCores();
    // Some sandboxes report no times.
    if (last.total <= before.total) return allowed;
    const idle = (last.idle - before.idle) / (last.total - before.total);
    return Math.min(allowed, last.cores * idle);
  };
}
