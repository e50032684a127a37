import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';

export interface ProcessEntry {
  readonly id: number;
  readonly parentId: number;
  readonly groupId: number;
  /** Process ids are reused, but the id and start time together are unique. */
  readonly startedAt: string;
}

/** The arguments of `ps` on systems without `/proc`; it prints one process per line. */
const PS = ['-A', '-o', 'pid=,stat=,ppid=,pgid=,lstart='];
/** The position of the start time in `/proc/ID/stat`, counted from the state field. */
const START_FIELD = 19;

/** Parses id, state, parent, group and start time. Zombies do not count as running. */
function entryOf([id, state = 'Z', parentId, groupId, ...start]: readonly string[]) {
  if (/^[ZX]/.test(state)) return [];
  const ids = { id: Number(id), parentId: Number(parentId), groupId: Number(groupId) };
  return [{ ...ids, startedAt: start.join(' ') }];
}

/** The second field is the program name, which may contain any character. */
function entryOfStat(id: string): ProcessEntry[] {
  try {
    const stat = readFileSync(`/proc/${id}/stat`, 'latin1');
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return entryOf([id, ...fields.slice(0, 3), fields[START_FIELD] ?? '']);
  } catch {
    return []; // the process has exited meanwhile
  }
}

/** All running processes; empty if the system does not list them. */
export function runningProcesses(): ProcessEntry[] {
  if (process.platform === 'linux') {
    return readdirSync('/proc')
      .filter((name) => /^\d+$/.test(name))
      .flatMap(entryOfStat);
  }
  const { stdout } = spawnSync('ps', PS, { encoding: 'utf8' });
  const lines = (stdout ?? '').split('\n').map((line) => line.trim().split(/\s+/));
  return lines.filter((line) => line.length > 4).flatMap(entryOf);
}
