import { stat } from 'node:fs/promises';
import { toError } from '../common/errors.js';
import { createDeferred, type Deferred } from '../runtime/deferred.js';
import { Semaphore } from '../runtime/semaphore.js';
import type { Driver } from './driver.js';
import { inThread } from './job-thread.js';

/** A start after a crash reads the whole write-ahead log. At twice this size, commands wait. */
const LOG_BYTES = 8 * 1024 * 1024;
/** For all databases of the process. */
const permits = new Semaphore(2);

export interface CheckpointsOptions {
  readonly driver: Driver;
  readonly path: string;
  /** Whether another connection of ours reads the database, so that no checkpoint can complete. */
  isRead(): boolean;
  commit(): void;
  onFailure(error: Error): void;
}

/**
 * Keeps SQLite's write-ahead log short. Checkpoints fsync, so a thread runs them. The log can only
 * be emptied while nobody writes, so commands wait for a second pass, over the pages that they have
 * written during the first.
 */
export class Checkpoints {
  readonly #options: CheckpointsOptions;
  #running: Promise<void> | undefined;
  #pause: Deferred<void> | undefined;
  /** What the last checkpoint has left of the log, which is much if another program reads it. */
  #leftBytes = 0;
  #isStopped = false;

  constructor(options: CheckpointsOptions) {
    this.#options = options;
  }

  /** Set while no transaction may begin. */
  get pause(): Promise<void> | undefined {
    return this.#pause?.promise;
  }

  /** Call it after each commit, and when a read has ended. */
  check(): void {
    this.#check().catch((error) => {
      // Closing the database removes its log.
      if (!this.#isStopped) this.#options.onFailure(toError(error));
    });
  }

  /** Runs a checkpoint although the log is short, because only that can make the file smaller. */
  force(): void {
    if (this.#isStopped || this.#options.isRead()) return;
    this.#running ??= this.#run();
  }

  /** Resolves when the checkpoint that is due now has ended. */
  async settle(): Promise<void> {
    await this.#check();
    await this.#running;
  }

  /** The last connection that closes runs a checkpoint, so a thread's outlives `closeDatabase`. */
  async close(closeDatabase: () => void): Promise<void> {
    const { driver, path } = this.#options;
    this.#isStopped = true;
    await this.#running;
    let isClosed = false;
    const work = async (): Promise<void> => {
      isClosed = true;
      closeDatabase();
    };
    try {
      await permits.run(() => inThread(driver, path, work));
    } finally {
      if (!isClosed) closeDatabase();
    }
  }

  async #logBytes(): Promise<number> {
    return (await stat(`${this.#options.path}-wal`)).size;
  }

  async #check(): Promise<void> {
    const grownBytes = (await this.#logBytes()) - this.#leftBytes;
    if (this.#isStopped || this.#options.isRead() || grownBytes < LOG_BYTES) return;
    if (this.#running === undefined) {
      // After a long read the log is large, and its first pass must not hold up the commands.
      this.#leftBytes += grownBytes;
      this.#running = this.#run();
    } else if (grownBytes >= this.#leftBytes) this.#pause ??= createDeferred();
  }

  async #run(): Promise<void> {
    const { commit, driver, onFailure, path } = this.#options;
    try {
      await permits.run(() =>
        inThread(driver, path, async (run) => {
          await run('checkpoint');
          this.#pause ??= createDeferred();
          commit();
          // No other checkpoint may run meanwhile: SQLite before 3.51.3 can corrupt a database if
          // one connection restarts the log while another begins a checkpoint.
          await run('restartLog');
        }),
      );
      this.#leftBytes = await this.#logBytes();
    } catch (error) {
      onFailure(toError(error));
    }
    this.#running = undefined;
    this.#pause?.resolve();
    this.#pause = undefined;
  }
}
