import { readdirSync, readFileSync } from 'node:fs';
import { type ProcessUsage, readProcessUsage } from 'kontiki/testing';

/** Linux reports CPU times in hundredths of a second. */
const TICKS_PER_SECOND = 100;

/** The leader figures are those of the first server, which leads in Kontiki and Ratis. */
export interface ServerUsage {
  /** Of all servers together. */
  readonly cpuSeconds: number;
  readonly leaderBusiestThreadPercent: number;
  /** Resident memory at the end. */
  readonly leaderMegabytes: number;
}

/** User plus system time in a `/proc` stat line. The second field, a name, may contain spaces. */
export function cpuSecondsIn(stat: string): number {
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
}

function usageOf(pid: number): ProcessUsage {
  const usage = readProcessUsage(pid);
  if (usage !== undefined) return usage;
  throw new Error(`cannot read /proc/${pid}: the server has exited, or this is not Linux`);
}

/** The CPU seconds of each thread of a process, by thread id. */
export function threadSecondsOf(pid: number): Map<number, number> {
  const seconds = new Map<number, number>();
  for (const id of readdirSync(`/proc/${pid}/task`)) {
    try {
      seconds.set(Number(id), cpuSecondsIn(readFileSync(`/proc/${pid}/task/${id}/stat`, 'latin1')));
    } catch (error) {
      // A thread may end after it was listed.
      if (!['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    }
  }
  return seconds;
}

/** Starts measuring. The returned function reports what the servers have used since. */
export function measureServers(pids: readonly number[]): () => ServerUsage {
  const [leaderPid = -1] = pids;
  const read = () => ({
    all: pids.reduce((sum, pid) => sum + usageOf(pid).cpuSeconds, 0),
    leader: usageOf(leaderPid),
    threads: threadSecondsOf(leaderPid),
  });
  const before = read();
  return () => {
    const after = read();
    const leaderSeconds = after.leader.cpuSeconds - before.leader.cpuSeconds;
    const percentOf = (id: number) =>
      (100 * ((after.threads.get(id) ?? 0) - (before.threads.get(id) ?? 0))) / leaderSeconds;
    return {
      cpuSeconds: after.all - before.all,
      leaderBusiestThreadPercent: Math.max(...[...after.threads.keys()].map(percentOf)),
      leaderMegabytes: after.leader.memoryBytes / 1e6,
    };
  };
}
