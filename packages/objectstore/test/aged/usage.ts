/** What all processes of a node use, and what reaches its drives. */
import { execFileSync } from 'node:child_process';
import { read, statOf, withDescendants } from '../drives/processes.js';
import type { Drive, DriveCounts } from '../drives/shared.js';
import { sum } from './shape.js';

const MS_PER_TICK = 10;

/** `cpuMs` includes the children that have ended, and `memoryBytes` leaves out mapped files. */
export function usageOf(root: number) {
  const pids = withDescendants(root);
  const kilobytesOf = (pid: number) =>
    Number(/RssAnon:\s*(\d+)/.exec(read(pid, 'status'))?.[1] ?? 0);
  return {
    cpuMs: MS_PER_TICK * sum(pids.flatMap((pid) => statOf(pid).slice(11, 15))),
    mainMs: Number.parseInt(read(root, `task/${root}/schedstat`), 10) / 1e6,
    memoryBytes: 1024 * sum(pids.map(kilobytesOf)),
  };
}

/** What reaches all drives while `task` runs. `busyMs` is that of the busiest. */
export async function driveCostOf(drives: readonly Drive[], task: () => Promise<unknown>) {
  // Earlier writes that are still in the page cache are not the task's.
  execFileSync('sync', ['--file-system', ...drives.map(({ mountPoint }) => mountPoint)]);
  const [before, startMs] = [drives.map(({ counts }) => counts), performance.now()];
  await task();
  const each = (name: keyof DriveCounts): number[] =>
    drives.map(({ counts }, n) => counts[name] - before[n]![name]);
  return {
    seconds: (performance.now() - startMs) / 1000,
    readBytes: sum(each('readBytes')),
    writtenBytes: sum(each('writtenBytes')),
    flushes: sum(each('flushes')),
    seeks: sum(each('seeks')),
    busyMs: Math.max(...each('busyMs')),
  };
}
