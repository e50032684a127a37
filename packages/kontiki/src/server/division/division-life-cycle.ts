import { toError } from '../../common/errors.js';
import { type Logger, withPrefix } from '../../common/logger.js';
import { AlreadyClosedException } from '../../protocol/exceptions.js';
import type { RaftClientReply, RaftClientRequest } from '../../protocol/requests.js';
import type { StateMachineEvents } from '../../statemachine/types.js';
import { withDiskAdvice } from '../../storage/disk-advice.js';
import { namedError, OtherHistoryError, RaftLogIOException } from '../../storage/index.js';
import type { RaftLogListener } from '../../storage/types.js';
import { StateMachineCalls } from '../apply/state-machine-calls.js';
import { notifyStateMachine } from '../apply/state-machine-events.js';
import { roleInfoOf } from '../shared/role-info.js';
import { DivisionMeter } from '../telemetry/division-meter.js';
import { OwnWrites } from '../write/own-writes.js';
import { CloseLimit } from './close-limit.js';
import { closeDivision } from './division-close.js';
import { DivisionCore } from './division-core.js';
import { type OpenedDivision, openDivision } from './division-open.js';
import type { DivisionOptions } from './division-options.js';
import type { LifeCycleState } from './life-cycle-state.js';

type Submit = (request: RaftClientRequest) => Promise<RaftClientReply>;

/** Opens, pauses and closes a division, also after a failure. `Division` documents the methods. */
export class DivisionLifeCycle {
  readonly #memberId: string;
  readonly #submit: Submit;
  readonly #options: DivisionOptions;
  readonly #logger: Logger;
  readonly #calls: StateMachineCalls;
  readonly #meter: DivisionMeter;
  #state: LifeCycleState = 'NEW';
  #opened: OpenedDivision | undefined;
  #core: DivisionCore | undefined;
  #starting: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  #storageDirectory: string | undefined;
  #failure: Error | undefined;
  #hasLeft = false;
  #isRemovalNotified = false;
  readonly #closeLimit: CloseLimit;
  #isStorageOpen = false;

  /** `submit` takes the state machine's own writes. */
  constructor(options: DivisionOptions, memberId: string, submit: Submit) {
    this.#options = options;
    this.#memberId = memberId;
    this.#submit = submit;
    this.#logger = withPrefix(options.logger, this.#memberId);
    this.#calls = new StateMachineCalls(options.runtime);
    this.#closeLimit = new CloseLimit({
      ...options,
      calls: this.#calls,
      updater: () => this.#core?.components.updater,
      storageDirectory: () => this.#storageDirectory,
      onTimeout: (error) => this.#onCloseTimeout(error),
    });
    const { metrics, selfId, runtime } = options;
    this.#meter = new DivisionMeter(metrics, selfId, this.#options.group.groupId, () =>
      runtime.clock.nowMs(),
    );
  }

  get state(): LifeCycleState {
    const isStarting = this.#core?.parts.engine.lifeCycle === 'starting';
    return this.#state === 'RUNNING' && isStarting ? 'STARTING' : this.#state;
  }

  get opened(): OpenedDivision | undefined {
    return this.#opened;
  }

  get core(): DivisionCore | undefined {
    return this.#core;
  }

  get failure(): Error | undefined {
    return this.#failure;
  }

  get hasLeft(): boolean {
    return this.#hasLeft;
  }

  get storageDirectory(): string | undefined {
    return this.#storageDirectory;
  }

  get isStorageOpen(): boolean {
    return this.#isStorageOpen;
  }

  /** The core while the division serves its peers. */
  get servingCore(): DivisionCore | undefined {
    return this.#state === 'RUNNING' ? this.#core : undefined;
  }

  start(): Promise<void> {
    this.#starting ??= this.#start();
    return this.#starting;
  }

  async #start(): Promise<void> {
    this.#checkOpen();
    this.#state = 'STARTING';
    try {
      this.#opened = await openDivision({ ...this.#options, ...this.#openHooks() });
    } catch (error) {
      if (error instanceof OtherHistoryError) this.#failure = error;
      // A concurrent close does its own cleanup.
      if (this.#closing === undefined) {
        this.#state = 'CLOSED';
        this.#meter.release();
      }
      throw error;
    }
    this.#checkOpen();
    this.#core = new DivisionCore(this.#environment(), this.#opened);
    this.#state = 'RUNNING';
    this.#core.start();
  }

  async pause(): Promise<boolean> {
    const core = this.#core;
    if (core === undefined || this.state !== 'RUNNING') return false;
    this.#state = 'PAUSING';
    return this.#transition('PAUSING', 'PAUSED', () => core.pause());
  }

  async resume(): Promise<boolean> {
    const core = this.#core;
    if (core === undefined || this.#state !== 'PAUSED') return false;
    this.#state = 'STARTING';
    return this.#transition('STARTING', 'RUNNING', () => core.resume());
  }

  /** Resolves to false if the division closes during the transition. */
  async #transition(
    from: LifeCycleState,
    to: LifeCycleState,
    action: () => Promise<void>,
  ): Promise<boolean> {
    try {
      await action();
    } catch (error) {
      if (this.#state !== from) return false;
      this.#fail(toError(error));
      throw error;
    }
    if (this.#state !== from) return false;
    this.#state = to;
    return true;
  }

  close(isRemoval = false): Promise<void> {
    if (isRemoval) this.#hasLeft = true;
    this.#closing ??= this.#close(isRemoval);
    return this.#closing;
  }

  notifyRemoval(): void {
    if (this.#isRemovalNotified) return;
    this.#isRemovalNotified = true;
    this.#notify((events) => events.notifyGroupRemove?.());
  }

  /** `failure` is the reason of a server that closes itself. */
  notifyServerShutdown(failure: Error | undefined): void {
    if (this.#closing === undefined) this.#failure ??= failure;
    const parts = this.#core?.parts;
    if (parts === undefined || this.#closing !== undefined) return;
    this.#notify((events) => events.notifyServerShutdown?.(roleInfoOf(parts), true));
  }

  async #close(isRemoval: boolean): Promise<void> {
    const wasFailed = this.#state === 'EXCEPTION';
    this.#state = 'CLOSING';
    let isClosed = false;
    const closed = this.#closeAll(isRemoval, wasFailed).then(() => {
      isClosed = true;
      this.#isStorageOpen = false;
    });
    await this.#closeLimit.keep(closed);
    this.#isStorageOpen = !isClosed;
    this.#meter.release();
    this.#state = 'CLOSED';
  }

  async #closeAll(isRemoval: boolean, wasFailed: boolean): Promise<void> {
    // Wait for a pending start first. Its error is reported to the caller of `start`.
    await this.#starting?.catch(() => undefined);
    if (this.#opened === undefined) return;
    const core = this.#core;
    // A snapshot would purge the entries that tell the two histories apart.
    const keepsData = this.#failure instanceof OtherHistoryError;
    await closeDivision(this.#opened, {
      logger: this.#logger,
      wasFailed,
      stop: () =>
        core?.stop(isRemoval, (take) => this.#closeLimit.withSnapshotPermit(take), keepsData),
      closeStateMachine: () => this.#calls.run('close', () => this.#options.stateMachine.close()),
    });
  }

  #onCloseTimeout(error: Error): void {
    this.#failure ??= error;
    this.#logger.log('error', `closing without waiting any longer: ${error.message}`, { error });
  }

  /**
   * Closes this division after a broken invariant, a log failure or a state machine error. Other
   * divisions keep running.
   */
  #fail(error: Error): void {
    if (this.#failure !== undefined || this.#closing !== undefined) return;
    const named = namedError(error, `${this.#memberId} cannot continue`);
    this.#failure = withDiskAdvice(named, this.#storageDirectory ?? 'its storage');
    this.#state = 'EXCEPTION';
    this.#logger.log('error', `closing after a failure: ${named.message}`, { error });
    this.#closeSoon();
  }

  #closeSoon(): void {
    this.#options.runtime.timers.enqueue(() => void this.close());
  }

  #openHooks() {
    const { selfId, runtime } = this.#options;
    const own = new OwnWrites({
      runtime,
      selfId,
      groupId: this.#options.group.groupId,
      submit: this.#submit,
    });
    return {
      logger: this.#logger,
      logListener: this.#logListener(),
      calls: this.#calls,
      meter: this.#meter,
      write: (message: Uint8Array) => own.write(message),
      fail: (error: Error) => {
        // Its state may lack entries that count as applied, so no snapshot may follow.
        this.#core?.components.updater.giveUp();
        this.#fail(error);
      },
      codeOfPeers: () => this.#core?.components.reports?.known.codes.peers ?? new Map(),
      spaceOfPeers: () => this.#core?.components.reports?.spaceOfPeers() ?? [],
      announceSilence: () => this.#core?.components.reports?.silence.begin(),
      onStorage: (rootDirectory: string) => {
        this.#storageDirectory = rootDirectory;
      },
      appliedIndex: () => this.#core?.components.updater.appliedIndex ?? -1,
      onDeadline: () => this.#core?.wakeNow(),
    };
  }

  #logListener(): RaftLogListener {
    return {
      onFlushed: (flushed, generation) => {
        this.#meter.probe.flushed(flushed.index);
        const parts = this.#core?.parts;
        parts?.submit(() => parts.engine.onLogFlushed(flushed, generation, parts.nowMs()));
      },
      onFailed: (error, entry) => {
        // The close has aborted the fetch of a data stream: nothing is broken.
        const { signal } = this.#opened?.dataStreams ?? {};
        if (this.#closing !== undefined && error === signal?.reason) return;
        const parts = this.#core?.parts;
        parts?.submit(() => parts.engine.onLogFailed(error.message, parts.nowMs()));
        this.#notify((events) => events.notifyLogFailed?.(error, entry));
        this.#fail(error instanceof RaftLogIOException ? error : toError(error));
      },
    };
  }

  #environment() {
    return {
      ...this.#options,
      groupId: this.#options.group.groupId,
      memberId: this.#memberId,
      logger: this.#logger,
      meter: this.#meter,
      calls: this.#calls,
      fail: (error: Error) => this.#fail(error),
      leadershipLost: () => this.#options.leadershipLost(this.#options.group.groupId),
      closeDivision: (reason: string) => this.#leave(reason),
      isServing: () => this.#state === 'RUNNING',
    };
  }

  /** Closes the division because this server left the group. */
  #leave(reason: string): void {
    this.#hasLeft = true;
    this.#logger.log('warn', `this server left the group: ${reason}`);
    this.#options.onLeft?.(reason);
    const parts = this.#core?.parts;
    if (parts !== undefined) {
      this.#notify((events) => events.notifyServerShutdown?.(roleInfoOf(parts), false));
    }
    this.#closeSoon();
  }

  #notify(callback: (events: StateMachineEvents) => void): void {
    notifyStateMachine(
      { stateMachine: this.#options.stateMachine, logger: this.#logger },
      callback,
    );
  }

  #checkOpen(): void {
    if (this.#closing === undefined) return;
    throw new AlreadyClosedException(`${this.#memberId} is closed`);
  }
}
