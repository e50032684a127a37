/** The processes of a node, as Linux shows them. */
import { readdirSync, readFileSync } from 'node:fs';

/** Empty if the process has ended. */
export function read(pid: number, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'latin1');
  } catch (error) {
    if (['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) return '';
    throw error;
  }
}

/** The fields after the name. */
export const statOf = (pid: number): number[] =>
  read(pid, 'stat').split(') ').at(-1)!.split(' ').map(Number);

export function withDescendants(root: number): number[] {
  const pids = readdirSync('/proc').map(Number).filter(Number.isInteger);
  const parents = pids.map((pid) => statOf(pid)[1]);
  const found = [root];
  for (const parent of found) found.push(...pids.filter((_, n) => parents[n] === parent));
  return found;
}

export const isRunning = (pid: number): boolean => /^State:\s+[^Z\s]/m.test(read(pid, 'status'));

/** A short-lived child of a node may have ended since it was listed. */
export function signalUnlessEnded(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

export const hostsOf = (root: number): number[] =>
  withDescendants(root).filter((pid) => read(pid, 'cmdline').startsWith('kontiki-host'));
