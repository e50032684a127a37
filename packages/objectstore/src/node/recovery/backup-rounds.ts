import { setMaxListeners } from 'node:events';
import type { Logger, Runtime } from 'kontiki';
import { backUpToDisks } from '../../client/admin/backup.js';
import type { StatusSource } from '../../client/status/status.js';
import { sleep } from '../../common/time.js';
import { isStoreError, messageOf } from '../../model/errors.js';

export interface BackupRoundsDependencies {
  readonly client: StatusSource;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly intervalMs: number;
  /** Whether this node's member leads the OM. */
  isLeader(): boolean;
  /** The time of the latest backup of the metadata on this node's disks. */
  latestMs(): Promise<number | undefined>;
}

/** How often it is checked whether a round is due, and so also the wait for the first. */
const CHECK_MS = 60_000;
/** A large store waits this many times as long as its last round took. */
const PAUSE_RATIO = 20;

/** On the node that leads the OM, has the datanodes back up the metadata to their disks. */
export class BackupRounds {
  readonly #deps: BackupRoundsDependencies;
  readonly #closer = new AbortController();
  readonly #running: Promise<void>;
  #notBeforeMs: number | undefined;

  constructor(dependencies: BackupRoundsDependencies) {
    // A round calls every node at once.
    setMaxListeners(0, this.#closer.signal);
    this.#deps = dependencies;
    this.#running = this.#run();
  }

  async close(): Promise<void> {
    this.#closer.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { runtime, logger, intervalMs, isLeader } = this.#deps;
    const { signal } = this.#closer;
    while (!signal.aborted) {
      try {
        await sleep(runtime, Math.min(intervalMs, CHECK_MS), signal);
        if (!isLeader()) this.#notBeforeMs = undefined;
        else if (await this.#isDue()) await this.#round();
      } catch (error) {
        const level = signal.aborted || isStoreError(error, 'Unavailable') ? 'debug' : 'warn';
        logger.log(level, `the metadata was not backed up: ${messageOf(error)}`);
      }
    }
  }

  /** A new leader goes by the backups on its own disks. An unreadable one is replaced at once. */
  async #isDue(): Promise<boolean> {
    const { runtime, intervalMs, latestMs } = this.#deps;
    if (this.#notBeforeMs !== undefined) return runtime.clock.nowMs() >= this.#notBeforeMs;
    const atMs = await latestMs().catch(() => undefined);
    return atMs === undefined || Math.abs(runtime.clock.wallTimeMs() - atMs) >= intervalMs;
  }

  async #round(): Promise<void> {
    const { client, runtime, logger, intervalMs } = this.#deps;
    const startMs = runtime.clock.nowMs();
    const { metadata, failures } = await backUpToDisks(client, this.#closer.signal);
    const pauseMs = Math.max(intervalMs, PAUSE_RATIO * (runtime.clock.nowMs() - startMs));
    // The check comes a little after its time, and must not miss the round by that much.
    const slackMs = Math.min(intervalMs, CHECK_MS) / 2;
    this.#notBeforeMs = metadata.length > 0 ? startMs + pauseMs - slackMs : startMs;
    // A node whose disks are the cause also reports that in `status`.
    for (const { node, message } of failures) {
      logger.log('info', `${node} has not stored a backup: ${message}`);
    }
  }
}
