import type { Runtime, Timer } from '../../common/runtime.js';
import { StorageUnavailableError } from '../../storage/index.js';
import type { StateMachineCalls } from '../apply/state-machine-calls.js';
import type { Updater } from '../apply/updater.js';
import type { Semaphore } from '../shared/in-parallel.js';
import type { ServerConfig } from '../shared/server-config.js';

/** What the limit of a close needs of its division. */
export interface CloseLimitHooks {
  readonly runtime: Runtime;
  readonly config: ServerConfig;
  readonly lastSnapshots: Semaphore;
  readonly calls: StateMachineCalls;
  updater(): Updater | undefined;
  storageDirectory(): string | undefined;
  /** Something that does not answer is waited for no longer. */
  goesOnWithout(error: Error): void;
}

/** What is left to do when calls were given up takes no longer, unless the disk hangs. */
const DISK_LIMIT_MS = 5000;

/** Ends the waiting of a close for a state machine, then for a disk, that does not answer. */
export class CloseLimit {
  readonly #hooks: CloseLimitHooks;
  #timer: Timer | undefined;
  #diskGivenUp: () => void = () => undefined;
  readonly #withoutDisk = new Promise<void>((resolve) => {
    this.#diskGivenUp = resolve;
  });

  constructor(hooks: CloseLimitHooks) {
    this.#hooks = hooks;
  }

  /** Resolves when the close has ended, or goes on by itself, because the disk hangs. */
  async keep(closed: Promise<void>): Promise<void> {
    this.#begin();
    await Promise.race([closed, this.#withoutDisk]);
    this.#timer?.cancel();
  }

  /** Takes the last snapshot when it is its turn; what others take is not counted. */
  async inTurn(take: () => Promise<void>): Promise<void> {
    if (this.#hooks.calls.isGivenUp) return take();
    this.#timer?.cancel();
    let taken: Promise<void> | undefined;
    await this.#hooks.lastSnapshots.take(() => {
      this.#begin();
      taken = take();
      // Those behind it may have another disk.
      return Promise.race([taken, this.#withoutDisk]);
    });
    await taken;
  }

  /** The time of this division runs anew from here. */
  #begin(): void {
    const { runtime, config } = this.#hooks;
    this.#timer?.cancel();
    this.#timer = runtime.timers.schedule(config.closeTimeoutMs, () => this.#giveUpCalls());
  }

  #giveUpCalls(): void {
    const { runtime, config, calls, goesOnWithout } = this.#hooks;
    const updater = this.#hooks.updater();
    const error = calls.giveUp(config.closeTimeoutMs, updater?.outstanding ?? 0);
    updater?.giveUp();
    if (error.openCalls.size > 0) goesOnWithout(error);
    this.#timer = runtime.timers.schedule(DISK_LIMIT_MS, () => this.#giveUpDisk());
  }

  #giveUpDisk(): void {
    const where = this.#hooks.storageDirectory() ?? 'the storage';
    const text = `${where} cannot be closed, and stays locked: its disk does not answer`;
    this.#hooks.goesOnWithout(new StorageUnavailableError(text));
    this.#diskGivenUp();
  }
}
