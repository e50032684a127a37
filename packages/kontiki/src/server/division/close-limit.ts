import type { Runtime, Timer } from '../../common/runtime.js';
import type { Semaphore } from '../../runtime/semaphore.js';
import { StorageUnavailableError } from '../../storage/index.js';
import type { StateMachineCalls } from '../apply/state-machine-calls.js';
import type { Updater } from '../apply/updater.js';
import type { ServerConfig } from '../shared/server-config.js';

/** What `CloseLimit` uses of its division. */
export interface CloseLimitHooks {
  readonly runtime: Runtime;
  readonly config: ServerConfig;
  readonly lastSnapshots: Semaphore;
  readonly calls: StateMachineCalls;
  updater(): Updater | undefined;
  storageDirectory(): string | undefined;
  /** Called when the close stops waiting for an unresponsive state machine or disk. */
  onTimeout(error: Error): void;
}

/** Time allowed for the rest of the close after state machine calls were abandoned. */
const DISK_LIMIT_MS = 5000;

/** Limits how long a close waits for an unresponsive state machine, and then for the disk. */
export class CloseLimit {
  readonly #hooks: CloseLimitHooks;
  #timer: Timer | undefined;
  #onDiskTimeout: () => void = () => undefined;
  readonly #diskTimeout = new Promise<void>((resolve) => {
    this.#onDiskTimeout = resolve;
  });

  constructor(hooks: CloseLimitHooks) {
    this.#hooks = hooks;
  }

  /**
   * Resolves when the close finishes, or when the disk hangs and it continues in the background.
   */
  async keep(closed: Promise<void>): Promise<void> {
    this.#begin();
    await Promise.race([closed, this.#diskTimeout]);
    this.#timer?.cancel();
  }

  /** Takes the final snapshot under the server's semaphore. Queueing time is not counted. */
  async withSnapshotPermit(take: () => Promise<void>): Promise<void> {
    if (this.#hooks.calls.isAbandoned) return take();
    this.#timer?.cancel();
    let taken: Promise<void> | undefined;
    await this.#hooks.lastSnapshots.run(() => {
      this.#begin();
      taken = take();
      // Release the permit if the disk hangs: queued divisions may use another disk.
      return Promise.race([taken, this.#diskTimeout]);
    });
    await taken;
  }

  /** Restarts this division's close timeout. */
  #begin(): void {
    const { runtime, config } = this.#hooks;
    this.#timer?.cancel();
    this.#timer = runtime.timers.schedule(config.closeTimeoutMs, () => this.#abandonCalls());
  }

  #abandonCalls(): void {
    const { runtime, config, calls, onTimeout } = this.#hooks;
    const updater = this.#hooks.updater();
    const error = calls.giveUp(config.closeTimeoutMs, updater?.outstanding ?? 0);
    updater?.giveUp();
    if (error.openCalls.size > 0) onTimeout(error);
    this.#timer = runtime.timers.schedule(DISK_LIMIT_MS, () => this.#abandonDisk());
  }

  #abandonDisk(): void {
    const where = this.#hooks.storageDirectory() ?? 'the storage';
    const text = `${where} cannot be closed, and stays locked: its disk is unresponsive`;
    this.#hooks.onTimeout(new StorageUnavailableError(text));
    this.#onDiskTimeout();
  }
}
