/** Some set-ups for MinIO wait until the server answers, and then make buckets with `mkdir`. */
import { readdir } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { type Logger, NULL_LOGGER } from 'kontiki';
import { lineOf } from 'kontiki/cli';
import type { StoreNode } from '../../node/store-node.js';
import { directoryBuckets } from './directory-buckets.js';
import { foldersOf } from './own-entries.js';

/** The folder is polled, because a volume of Docker Desktop or NFS may report no changes. */
const INTERVAL_MS = 500;
const RETRY_MS = 30_000;

/**
 * Makes a bucket of each new empty directory, until the node stops. `created` has those of the
 * start. A directory counts once, so a bucket that is deleted stays so. It never rejects.
 */
export async function watchDirectories(
  path: string,
  created: readonly string[],
  { client, stopped }: Pick<StoreNode, 'client' | 'stopped'>,
  logger: Logger,
): Promise<void> {
  let isRunning = true;
  void stopped.then(() => {
    isRunning = false;
  });
  let seen = new Set(created);
  let lastProblem: string | undefined;
  // The start has just warned of the directories that the first round finds unfit.
  for (let warnings: Logger = NULL_LOGGER; isRunning; warnings = logger) {
    try {
      const names = await readdir(path);
      const fresh = new Set(names.filter((name) => !seen.has(name)));
      for (const name of fresh.size === 0
        ? []
        : directoryBuckets(foldersOf(path), warnings, fresh)) {
        await client.createBucket(name, { ifMissing: true });
        seen.add(name);
      }
      seen = new Set(names);
      lastProblem = undefined;
    } catch (error) {
      const problem = `new directories of ${path} become no buckets for now: ${lineOf(error)}`;
      if (isRunning && problem !== lastProblem) logger.log('warn', problem);
      lastProblem = problem;
    }
    await delay(lastProblem === undefined ? INTERVAL_MS : RETRY_MS, undefined, { ref: false });
  }
}
