import { toError } from '../common/errors.js';
import type { RaftProperties } from '../config/raft-properties.js';
import { type ChangeResult, type Reconfigurable, reconfigure } from '../config/reconfiguration.js';
import { IllegalStateException } from '../protocol/exceptions.js';

/** The status of the latest reconfiguration. */
export interface ReconfigurationStatus {
  /** The start time in milliseconds since the epoch; undefined before the first reconfiguration. */
  readonly startTimeMs: number | undefined;
  /** The end time; undefined while the reconfiguration is running. */
  readonly endTimeMs: number | undefined;
  readonly results: readonly ChangeResult[];
  /** The error, if the new settings could not be loaded. */
  readonly error: Error | undefined;
}

const NEVER: ReconfigurationStatus = {
  startTimeMs: undefined,
  endTimeMs: undefined,
  results: [],
  error: undefined,
};

/**
 * Applies new settings in the background, one run at a time. `load` supplies the settings, for
 * example from a file.
 */
export class ReconfigurationTask {
  readonly #target: Reconfigurable;
  readonly #load: () => Promise<RaftProperties> | RaftProperties;
  #status = NEVER;
  #running: Promise<void> | undefined;
  #isShutDown = false;

  constructor(target: Reconfigurable, load: () => Promise<RaftProperties> | RaftProperties) {
    this.#target = target;
    this.#load = load;
  }

  get status(): ReconfigurationStatus {
    return this.#status;
  }

  /** Starts a run. Throws IllegalStateException if one is in progress, or after `shutdown`. */
  start(): void {
    if (this.#isShutDown) throw new IllegalStateException('The server is stopped.');
    if (this.#running !== undefined) {
      throw new IllegalStateException('Another reconfiguration task is running.');
    }
    this.#status = { ...NEVER, startTimeMs: Date.now() };
    const running = this.#run();
    this.#running = running;
    void running.then(() => {
      this.#running = undefined;
    });
  }

  /** Resolves when the current run, if any, has finished. */
  async settled(): Promise<ReconfigurationStatus> {
    await this.#running;
    return this.#status;
  }

  /** Prevents new runs and waits for the current one to finish. */
  async shutdown(): Promise<void> {
    this.#isShutDown = true;
    await this.#running;
  }

  async #run(): Promise<void> {
    let results: readonly ChangeResult[] = [];
    let error: Error | undefined;
    try {
      results = reconfigure(this.#target, await this.#load());
    } catch (thrown) {
      error = toError(thrown);
    }
    this.#status = { ...this.#status, endTimeMs: Date.now(), results, error };
  }
}
