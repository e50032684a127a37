/** How long process exit waits for the threads, in milliseconds. */
const EXIT_TIMEOUT_MS = 100;

/** A thread that reads from peers. */
export interface Guarded {
  /**
   * Makes the thread close its connections and exit. The result turns non-zero once they are
   * closed.
   */
  abort(): Int32Array;
}

const threads = new Set<Guarded>();

function abortAll(): void {
  const endMs = performance.now() + EXIT_TIMEOUT_MS;
  const flags = [...threads].map((thread) => thread.abort());
  for (const isAborted of flags)
    Atomics.wait(isAborted, 0, 0, Math.max(0, endMs - performance.now()));
}

/**
 * Makes a thread close its connections before the process exits for any reason. Otherwise Node
 * keeps reading while it terminates the thread, and aborts the process when another request arrives
 * (docs/platforms.md).
 */
export function guard(thread: Guarded): void {
  if (threads.size === 0) process.on('exit', abortAll);
  threads.add(thread);
}

/** Unregisters a thread that has exited. */
export function unguard(thread: Guarded): void {
  if (threads.delete(thread) && threads.size === 0) process.off('exit', abortAll);
}
