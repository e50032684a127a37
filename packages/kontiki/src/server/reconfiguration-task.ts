import { toError } from '../common/errors.js';
import type { RaftProperties } from '../config/raft-properties.js';
import { type ChangeResult, type Reconfigurable, reconfigure } from '../config/reconfiguration.js';
import { IllegalStateException } from '../protocol/exceptions.js';

/** How far the last reconfiguration got. */
export interface ReconfigurationStatus {
  /** Milliseconds since the epoch; undefined before the first one. */
  readonly startTimeMs: number | undefined;
  /** Undefined while one runs. */
  readonly endTimeMs: number | undefined;
  readonly results: readonly ChangeResult[];
  /** Why the new configuration could not be had at all. */
  readonly error: Error | undefined;
}

const NEVER: ReconfigurationStatus = {
  startTimeMs: undefined,
  endTimeMs: undefined,
  results: [],
  error: undefined,
};

/**
 * Applies a new configuration in the background, one at a time. `load` gets it,
 * such as from a file.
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

  /** Throws IllegalStateException while one runs, and after the shutdown. */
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

  /** Resolves when the one that runs, if any, has ended. */
  async settled(): Promise<ReconfigurationStatus> {
    await this.#running;
    return this.#status;
  }

  /** No more can be started; one that runs comes to its end. */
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
