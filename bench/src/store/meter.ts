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

/** Runs `action`, and adds to its result what each role used meanwhile. */
export async function metered<T extends object>(
  processes: readonly RoleProcess[],
  action: () => Promise<T>,
): Promise<T & { readonly usage: Usage }> {
  for (const { pid } of processes) resetPeakMemory(pid);
  const started = processes.map((one) => ({ ...one, before: usageOf(one.pid).cpuSeconds }));
  const result = await action();
  const usage = new Map<string, RoleUsage>();
  for (const { role, pid, before } of started) {
    const now = usageOf(pid);
    const { cpuSeconds = 0, peakBytes = 0 } = usage.get(role) ?? {};
    usage.set(role, {
      cpuSeconds: cpuSeconds + now.cpuSeconds - before,
      peakBytes: Math.max(peakBytes, now.peakMemoryBytes),
    });
  }
  return { ...result, usage };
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
