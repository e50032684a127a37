import { opendirSync, readdirSync, readFileSync } from 'node:fs';
import { readProcessUsage } from 'kontiki/testing';
import { resetPeakMemory } from '../memory.js';
import { figure, printTable, quotient } from './markdown.js';

export interface RoleProcess {
  /** Such as `datanode`, `node` for one with all roles, or `client`. */
  readonly role: string;
  readonly pid: number;
}

export interface RoleUsage {
  /** Of all processes of the role together. */
  readonly cpuSeconds: number;
  readonly mainThreadSeconds: number;
  /** The peak resident memory of the largest. */
  readonly peakBytes: number;
}
export type Usage = ReadonlyMap<string, RoleUsage>;

/** The fields after the name. None if the process or the thread has ended. */
function statAt(path: string): string[] {
  try {
    const stat = readFileSync(`${path}/stat`, 'latin1');
    return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  } catch (error) {
    if (['ENOENT', 'ESRCH'].includes(`${(error as NodeJS.ErrnoException).code}`)) return [];
    throw error;
  }
}

/** A node with several drives has hosts. The children of this process are measured apart. */
function withDescendants(root: number): number[] {
  const pids = root === process.pid ? [] : readdirSync('/proc').map(Number).filter(Boolean);
  const parents = pids.map((pid) => Number(statAt(`/proc/${pid}`)[1]));
  const found = [root];
  for (const parent of found) found.push(...pids.filter((_, n) => parents[n] === parent));
  return found;
}

/** The sums of a process and its descendants. Memory that they share counts for each. */
export function usageOf(pid: number): NonNullable<ReturnType<typeof readProcessUsage>> {
  const all = withDescendants(pid).map((one) => readProcessUsage(one));
  const [own] = all;
  if (own === undefined) {
    throw new Error(`cannot read /proc/${pid}: the process has exited, or this is not Linux`);
  }
  const sum = (name: 'cpuSeconds' | 'memoryBytes' | 'peakMemoryBytes'): number =>
    all.reduce((total, one) => total + (one?.[name] ?? 0), 0);
  const memory = { memoryBytes: sum('memoryBytes'), peakMemoryBytes: sum('peakMemoryBytes') };
  return { ...own, ...memory, cpuSeconds: sum('cpuSeconds') };
}

export function addUsage(sum: RoleUsage | undefined, more: RoleUsage): RoleUsage {
  return {
    cpuSeconds: (sum?.cpuSeconds ?? 0) + more.cpuSeconds,
    mainThreadSeconds: (sum?.mainThreadSeconds ?? 0) + more.mainThreadSeconds,
    peakBytes: Math.max(sum?.peakBytes ?? 0, more.peakBytes),
  };
}

export interface ProcessTime {
  readonly cpuSeconds: number;
  readonly mainThreadSeconds: number;
  /** Of Node: the threads on which V8 compiles and collects. */
  readonly helperSeconds: number;
}

/** V8's threads are the first that Node starts: a scheduler and four workers. */
const V8_THREADS = 5;

/** Linux lists threads in the order of their starts, which `readdirSync` would not keep. */
function firstThreadsOf(pid: number, count: number): string[] {
  const directory = opendirSync(`/proc/${pid}/task`);
  const entries = Array.from({ length: count }, () => directory.readSync());
  directory.closeSync();
  return entries.flatMap((entry) => entry?.name ?? []);
}

/** Linux counts in hundredths of a second here, on every processor that Node supports. */
function threadSecondsOf(pid: number, thread: string): number {
  const [user = 0, system = 0] = statAt(`/proc/${pid}/task/${thread}`).slice(11, 13);
  return (Number(user) + Number(system)) / 100;
}

function timeOf(pid: number): ProcessTime {
  const { cpuSeconds } = usageOf(pid);
  const threads = firstThreadsOf(pid, 1 + V8_THREADS);
  const [mainThreadSeconds = 0, ...helpers] = threads.map((one) => threadSecondsOf(pid, one));
  return { cpuSeconds, mainThreadSeconds, helperSeconds: helpers.reduce((a, b) => a + b, 0) };
}

/** Runs `action`, and adds to its result what each role, and each process, used meanwhile. */
export async function metered<T extends object>(
  processes: readonly RoleProcess[],
  action: () => Promise<T>,
): Promise<T & { readonly usage: Usage; readonly times: readonly ProcessTime[] }> {
  for (const pid of processes.flatMap((one) => withDescendants(one.pid))) resetPeakMemory(pid);
  const started = processes.map((one) => ({ ...one, before: timeOf(one.pid) }));
  const result = await action();
  const usage = new Map<string, RoleUsage>();
  const times: ProcessTime[] = [];
  for (const { role, pid, before } of started) {
    const now = timeOf(pid);
    const time = {
      cpuSeconds: now.cpuSeconds - before.cpuSeconds,
      mainThreadSeconds: now.mainThreadSeconds - before.mainThreadSeconds,
      helperSeconds: now.helperSeconds - before.helperSeconds,
    };
    times.push(time);
    const peakBytes = usageOf(pid).peakMemoryBytes;
    usage.set(role, addUsage(usage.get(role), { ...time, peakBytes }));
  }
  return { ...result, usage, times };
}

export interface UsageRow {
  readonly name: string;
  readonly usage: Usage;
  readonly amount: number;
  /** CPU time is given in seconds per GB of `bytes`, or in milliseconds per request. */
  readonly of: 'bytes' | 'requests';
  /** The main threads of other systems are like any of their threads. */
  readonly isKontiki: boolean;
}

export function printUsage(rows: readonly UsageRow[]): void {
  const lines = rows.map(({ name, usage, amount, of, isKontiki }) => {
    const [scale, unit] = of === 'bytes' ? [1e9, 's/GB'] : [1e3, 'ms'];
    const cpu = (seconds: number) => figure(quotient(seconds * scale, amount), unit);
    const servers = [...usage].filter(([role]) => role !== 'client');
    const total = servers.reduce((sum, [, { cpuSeconds }]) => sum + cpuSeconds, 0);
    const main = servers.reduce((sum, [, { mainThreadSeconds }]) => sum + mainThreadSeconds, 0);
    const share = figure(isKontiki ? quotient(100 * main, total) : undefined, '%');
    const roles = [...usage].map(
      ([role, used]) => `${role} ${cpu(used.cpuSeconds)}, ${Math.round(used.peakBytes / 1e6)} MB`,
    );
    return [name, cpu(total), share, roles.join('; ')];
  });
  printTable(
    'CPU time per GB or per request, of all processes of a role; peak memory of its largest:',
    ['run', 'CPU of all servers', "their main threads' share", 'by role'],
    lines,
  );
}
