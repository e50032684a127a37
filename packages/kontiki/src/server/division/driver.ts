import { assert, toError } from '../../common/errors.js';
import type { Runtime } from '../../common/runtime.js';
import type { EngineCommand } from '../../core/commands.js';
import type { RaftEngine } from '../../core/types.js';
import type { Scheduler, Wakeup } from '../shared/scheduler.js';

type DrivenEngine = Pick<RaftEngine, 'deadlineMs' | 'takeCommands' | 'tick'>;
type DriverScheduler = Pick<Scheduler, 'clear' | 'set'>;

/** What the driver needs of its division. */
export interface DriverHooks {
  /** Appends the proposals that have been assigned an index to the log, and notifies the engine. */
  flushProposals(): void;
  run(command: EngineCommand): void;
  /** Runs work that may call the engine: appenders, applies, reads. */
  work(nowMs: number): void;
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
  readonly #engine: DrivenEngine;
  readonly #runtime: Runtime;
  readonly #scheduler: DriverScheduler;
  #hooks: DriverHooks | undefined;
  /** Inputs submitted while another was executing. */
  readonly #inputs: (() => void)[] = [];
  #busy = false;
  #closed = false;
  #settleQueued = false;

  constructor(engine: DrivenEngine, runtime: Runtime, scheduler: DriverScheduler) {
    this.#engine = engine;
    this.#runtime = runtime;
    this.#scheduler = scheduler;
  }

  /** Call before the first input. The hooks come late because their components need the driver. */
  attach(hooks: DriverHooks): void {
    this.#hooks = hooks;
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
    this.#runtime.timers.defer(this.#settleNow);
  }

  /** Checks the engine's deadline soon, in a separate step. */
  wakeNow(): void {
    if (!this.#closed) this.#scheduler.set(this, this.#runtime.clock.nowMs());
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

  readonly #settleNow = (): void => {
    this.#settleQueued = false;
    // A deferred callback never runs within a step.
    if (!this.#closed) this.#drain(undefined);
  };

  #drain(first: (() => void) | undefined): void {
    const hooks = this.#hooks;
    assert(hooks !== undefined, 'the driver gets an input before its hooks');
    this.#busy = true;
    this.#execute(first, hooks);
    if (this.#inputs.length > 0) {
      for (let at = 0; at < this.#inputs.length; at++) this.#execute(this.#inputs[at], hooks);
      this.#inputs.length = 0;
    }
    this.#busy = false;
    if (this.#closed) return;
    this.#scheduler.set(this, Math.min(this.#engine.deadlineMs(), hooks.workAtMs()));
  }

  #execute(input: (() => void) | undefined, hooks: DriverHooks): void {
    try {
      input?.();
      this.#settle(hooks);
    } catch (error) {
      // Queued inputs still run, so that they can report the failure to their callers.
      hooks.failed(toError(error));
    }
  }

  /**
   * Work is repeated only if it made the engine issue commands: whatever else it enables arrives as
   * an input or has a deadline. Proposals are inputs too, so none is made within this method. They
   * reach the log first, because the engine may follow them with an entry of its own, and that
   * entry is appended before any appender can ask for it.
   */
  #settle(hooks: DriverHooks): void {
    if (this.#closed) return;
    hooks.flushProposals();
    let commands = this.#engine.takeCommands();
    do {
      for (let at = 0; at < commands.length; at++) hooks.run(commands[at] as EngineCommand);
      hooks.work(this.#runtime.clock.nowMs());
      if (this.#closed) return;
      commands = this.#engine.takeCommands();
    } while (commands.length > 0);
  }
}
