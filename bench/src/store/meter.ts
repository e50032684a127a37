import { readFileSync } from 'node:fs';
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
  /** The peak resident memory of the largest. */
  readonly peakBytes: number;
}
export type Usage = ReadonlyMap<string, RoleUsage>;

export function usageOf(pid: number): NonNullable<ReturnType<typeof readProcessUsage>> {
  const usage = readProcessUsage(pid);
  if (usage !== undefined) return usage;
  throw new Error(`cannot read /proc/${pid}: the process has exited, or this is not Linux`);
}

export interface ProcessTime {
  readonly cpuSeconds: number;
  readonly mainThreadSeconds: number;
}

/** Linux counts in hundredths of a second here, on every processor that Node supports. */
function mainThreadSecondsOf(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/task/${pid}/stat`, 'latin1');
  const [user, system] = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .slice(11, 13);
  return (Number(user) + Number(system)) / 100;
}

/** Runs `action`, and adds to its result what each role, and each process, used meanwhile. */
export async function metered<T extends object>(
  processes: readonly RoleProcess[],
  action: () => Promise<T>,
): Promise<T & { readonly usage: Usage; readonly times: readonly ProcessTime[] }> {
  for (const { pid } of processes) resetPeakMemory(pid);
  const started = processes.map((one) => ({
    ...one,
    before: usageOf(one.pid).cpuSeconds,
    mainBefore: mainThreadSecondsOf(one.pid),
  }));
  const result = await action();
  const usage = new Map<string, RoleUsage>();
  const times: ProcessTime[] = [];
  for (const { role, pid, before, mainBefore } of started) {
    const now = usageOf(pid);
    const mainThreadSeconds = mainThreadSecondsOf(pid) - mainBefore;
    times.push({ cpuSeconds: now.cpuSeconds - before, mainThreadSeconds });
    const { cpuSeconds = 0, peakBytes = 0 } = usage.get(role) ?? {};
    usage.set(role, {
      cpuSeconds: cpuSeconds + now.cpuSeconds - before,
      peakBytes: Math.max(peakBytes, now.peakMemoryBytes),
    });
  }
  return { ...result, usage, times };
}

export interface UsageRow {
  readonly name: string;
  readonly usage: Usage;
  readonly amount: number;
  /** CPU time is given in seconds per GB of `bytes`, or in milliseconds per request. */
  readonly of: 'bytes' | 'requests';
}

export function printUsage(rows: readonly UsageRow[]): void {
  const lines = rows.map(({ name, usage, amount, of }) => {
    const [scale, unit] = of === 'bytes' ? [1e9, 's/GB'] : [1e3, 'ms'];
    const cpu = (seconds: number) => figure(quotient(seconds * scale, amount), unit);
    const servers = [...usage].filter(([role]) => role !== 'client');
    const total = servers.reduce((sum, [, { cpuSeconds }]) => sum + cpuSeconds, 0);
    const roles = [...usage].map(
      ([role, used]) => `${role} ${cpu(used.cpuSeconds)}, ${Math.round(used.peakBytes / 1e6)} MB`,
    );
    return [name, cpu(total), roles.join('; ')];
  });
  printTable(
    'CPU time per GB or per request, of all processes of a role; peak memory of its largest:',
    ['run', 'CPU of all servers', 'by role'],
    lines,
  );
}
