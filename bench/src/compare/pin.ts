import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

/** The baselines are of a machine with two processors. */
const PROCESSORS = 2;

/** The numbers in a list such as `0-2,5`. */
export function processorsIn(list: string): number[] {
  return list.split(',').flatMap((part) => {
    const [from = 0, to = from] = part.split('-').map(Number);
    return Array.from({ length: to - from + 1 }, (_, i) => from + i);
  });
}

/** Those that this process may use; none where the system does not tell. */
export function allowedProcessors(): number[] {
  try {
    const status = readFileSync('/proc/self/status', 'latin1');
    const list = /^Cpus_allowed_list:\s*(\S+)$/m.exec(status)?.[1];
    return list === undefined ? [] : processorsIn(list);
  } catch {
    return [];
  }
}

/** Keeps this process, and what it starts from now on, to some processors. False if it can't. */
function pinTo(processors: readonly number[]): boolean {
  const list = processors.join();
  return spawnSync('taskset', ['-a', '-c', '-p', list, `${process.pid}`]).status === 0;
}

/**
 * Keeps this process, and what it starts from now on, to the first two processors where there are
 * more: all systems get the same ones. Returns what was done about it.
 */
export function pinProcessors(): string {
  const allowed = allowedProcessors();
  if (allowed.length <= PROCESSORS) return `processors ${allowed.join() || 'of the system'}`;
  const first = allowed.slice(0, PROCESSORS);
  return pinTo(first)
    ? `processors ${first.join()} of ${allowed.length}`
    : `all ${allowed.length} processors, as taskset is missing: baselines are of ${PROCESSORS}`;
}

/**
 * Does something on so many processors, with all processes that are started by it. Rejects where
 * that can't be had.
 */
export async function onProcessors<T>(count: number, action: () => Promise<T>): Promise<T> {
  const allowed = allowedProcessors();
  if (allowed.length < count || !pinTo(allowed.slice(0, count))) {
    throw new Error(`this needs taskset, and ${count} processors`);
  }
  try {
    return await action();
  } finally {
    pinTo(allowed);
  }
}
