import { setTimeout as sleep } from 'node:timers/promises';

/** The reader of a pipe may never drain it. */
const FLUSH_MAX_MS = 2_000;

/**
 * Flushes the output and exits with the current status. Otherwise a timer or connection left open
 * by a user's state machine would keep the process alive.
 */
export async function endProcess(): Promise<never> {
  const flushed = [process.stdout, process.stderr].map(
    (stream) => new Promise<void>((resolve) => stream.write('', () => resolve())),
  );
  await Promise.race([Promise.all(flushed), sleep(FLUSH_MAX_MS)]);
  process.exit();
}
