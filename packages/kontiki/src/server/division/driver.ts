import { toError } from '../../common/errors.js';
import type { Runtime } from '../../common/runtime.js';
import type { EngineCommand } from '../../core/commands.js';
import type { RaftEngine } from '../../core/types.js';
import type { Scheduler, Wakeup } from '../shared/scheduler.js';

/** What the driver needs of its division. */
export interface DriverHooks {
  /** Appends the proposals that have been assigned an index to the log. */
  flushProposals(): void;
  run(command: EngineCommand): void;
  /** Runs work that may call the engine: appenders, applies, reads. Returns true if any ran. */
  work(nowMs: number): boolean;
  /** The deadline for the next call of `work`. */
  workAtMs(): number;
  /** Fails the division after an exception. */
  failed(error: Error): void;
}

/**
 * Drives the engine (core/types.ts, duties 1 and 2). Each step executes one input, then the
 * resulting commands and work until none is left. Inputs that arrive during a step are queued.
 */
export class Driver implements Wakeup {
  wakeAtMs = 0;
  heapIndex = -1;
  readonly #engine: RaftEngine;
  readonly #runtime: Runtime;
  readonly #scheduler: Scheduler;
  readonly #hooks: DriverHooks;
  /** Inputs submitted while another was executing. */
  readonly #inputs: (() => void)[] = [];
  #busy = false;
  #closed = false;
  #settleQueued = false;

  constructor(engine: RaftEngine, runtime: Runtime, scheduler: Scheduler, hooks: DriverHooks) {
    this.#engine = engine;
    this.#runtime = runtime;
    this.#scheduler = scheduler;
    this.#hooks = hooks;
  }

  nowMs(): number {
    return this.#runtime.clock.nowMs();
  }

  /** True while an input is executing: the engine must not be called. */
  get isBusy(): boolean {
    return this.#busy;
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /** Executes `input` now or after the queued inputs. Once closed, drops it and returns false. */
  submit(input: () => void): boolean {
    if (this.#closed) return false;
    if (this.#busy) this.#inputs.push(input);
    else this.#drain(input);
    return true;
  }

  /** Schedules a step for the end of this event-loop tick, after all available input. */
  settleLater(): void {
    if (this.#settleQueued || this.#closed) return;
    this.#settleQueued = true;
    this.#runtime.timers.defer(() => {
      this.#settleQueued = false;
      this.submit(this.#nothing);
    });
  }

  /** Checks the engine's deadline soon, in a separate step. */
  wakeNow(): void {
    if (!this.#closed) this.#scheduler.set(this, this.nowMs());
  }

  onWakeup(nowMs: number): void {
    this.submit(() => {
      if (this.#engine.deadlineMs() <= nowMs) this.#engine.tick(nowMs);
    });
  }

  /** Drops queued inputs and refuses new ones. */
  close(): void {
    this.#closed = true;
    this.#scheduler.clear(this);
    this.#inputs.length = 0;
  }

  readonly #nothing = (): void => undefined;

  #drain(first: () => void): void {
    this.#busy = true;
    this.#execute(first);
    if (this.#inputs.length > 0) {
      for (let at = 0; at < this.#inputs.length; at++) this.#execute(this.#inputs[at]);
      this.#inputs.length = 0;
    }
    this.#busy = false;
    if (this.#closed) return;
    const atMs = Math.min(this.#engine.deadlineMs(), this.#hooks.workAtMs());
    this.#scheduler.set(this, atMs);
  }

  #execute(input: (() => void) | undefined): void {
    try {
      input?.();
      this.#settle();
    } catch (error) {
      // Queued inputs still run, so that they can report the failure to their callers.
      this.#hooks.failed(toError(error));
    }
  }

  #settle(): void {
    while (!this.#closed) {
      this.#hooks.flushProposals();
      const commands = this.#engine.takeCommands();
      for (const command of commands) this.#hooks.run(command);
      if (!this.#hooks.work(this.nowMs()) && commands.length === 0) return;
    }
  }
}
