import { getEnvironmentData } from 'node:worker_threads';

const DEFAULT_THREADS = 4;
const MAX_THREADS = 1024;

/**
 * The size of the pool that runs the file operations of all threads of this process. The commands
 * size it, and then hide `UV_THREADPOOL_SIZE` from the programs that they start. They leave the
 * size in the environment data, which each worker inherits.
 */
export function fileThreadCount(): number {
  const size = getEnvironmentData('kontiki.fileThreads') ?? process.env['UV_THREADPOOL_SIZE'];
  if (size === undefined) return DEFAULT_THREADS;
  return Math.min(MAX_THREADS, Math.max(1, Number.parseInt(String(size), 10) || 1));
}

/** The warning for a command that came too late to size the pool; otherwise undefined. */
export function fileThreadWarning(): string | undefined {
  const wanted = getEnvironmentData('kontiki.fileThreadsWanted');
  if (wanted === undefined) return undefined;
  return (
    `this process has ${fileThreadCount()} file threads instead of ${wanted}, because a module ` +
    `was loaded before the command, as with --import. Start it with UV_THREADPOOL_SIZE=${wanted}`
  );
}
