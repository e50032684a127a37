import { AssertionFailedError, toError } from '../../common/errors.js';
import { configurationOf } from '../../proto/wire/index.js';
import { EntryKind, type LogEntry } from '../../proto/wire/types.js';
import type { RaftConfiguration } from '../../protocol/configuration.js';
import { StateMachineFailedError } from '../../statemachine/errors.js';
import { isMemberFailure } from '../../statemachine/member-failure.js';
import type { StateMachine } from '../../statemachine/types.js';
import { isOfProcess } from '../../storage/errors.js';
import type { RaftLog } from '../../storage/types.js';
import { resultBytesOf, stateMachineExceptionOf } from '../shared/state-machine-results.js';
import { Previews } from './previews.js';
import type { Transaction } from './transaction-context.js';

/** The result of applying a write: a message, or the application's error. */
export interface ApplyResult {
  readonly message: Uint8Array | undefined;
  readonly failure: Error | undefined;
}

/** What `Updater` uses of its division. */
export interface UpdaterHooks {
  nowMs(): number;
  /** Returns a state machine entry's context: the leader's own, or one created on append. */
  transactionOf(entry: LogEntry): Transaction;
  /** Called when a state machine entry has been applied, in order of completion. */
  completed(entry: LogEntry, transaction: Transaction, result: ApplyResult): void;
  /** Called for each committed entry just before it is applied. */
  committed(kind: EntryKind): void;
  /** Called when a configuration entry is applied. */
  configurationApplied(entry: LogEntry, configuration: RaftConfiguration): void;
  /** Schedules a call of `step`. */
  wake(): void;
  /** Calls back in a later event-loop tick, after other queued work, and then calls `step`. */
  nextTick(callback: () => void): void;
  /** Called when reading committed entries failed and will be retried. */
  readFailed(error: Error): void;
  /** Called when the updater cannot continue and the division must close. */
  failed(error: Error): void;
}

/** Number of applies between clock checks, once the first few were fast. */
const STRIDE = 32;
/**
 * Approximate time budget of one step, so that applies do not delay elections and heartbeats (spec:
 * consensus 9).
 */
const STEP_MS = 8;
/** Maximum number of applies in flight. */
const OUTSTANDING_MAX = 4096;
/** Delay before a failed read is retried. */
const READ_PAUSE_MS = 1000;
const READ_LIMITS = { maxBytes: 4 * 1024 * 1024, maxCount: 1024, withData: false };

/**
 * The state machine updater: applies committed entries in order (spec: consensus 6.3). Calls are
 * made in log order but may complete in any order; readers see only the contiguous applied prefix
 * (spec: S-2, H-4). Synchronous results do not allocate a promise.
 */
export class Updater {
  readonly #log: RaftLog;
  readonly #machine: StateMachine;
  readonly #hooks: UpdaterHooks;
  readonly #previews: Previews;
  /** The end of the last step's time budget. */
  #untilMs = 0;
  /** The last index passed to the state machine. */
  #called: number;
  /** The highest index passed to the state machine before the last resume. */
  #calledBefore = -1;
  /** The end of the contiguous applied prefix. */
  #applied: number;
  /** The applied index that `step` last reported. */
  #reported: number;
  #commitIndex: number;
  #calledBytes = 0;
  /** Indices above `#applied` that completed while an earlier apply is still in flight. */
  readonly #ahead = new Set<number>();
  #outstanding = 0;
  #read: LogEntry[] = [];
  #reading = false;
  #readAfterMs = Number.NEGATIVE_INFINITY;
  readonly #jobs: { readonly job: () => Promise<void>; readonly dropped: () => void }[] = [];
  readonly #holds = new Set<{ readonly index: number }>();
  /** The lowest index of the holds. */
  #holdIndex = Number.POSITIVE_INFINITY;
  #jobRunning = false;
  #failed = false;
  #abandoned = false;
  #paused = false;
  /** True while yielding to other work until the next tick. */
  #yielding = false;
  #finishing = false;
  /** True once `finish` has called back; nothing is applied after that. */
  #ended = false;
  readonly #finished: (() => void)[] = [];

  constructor(log: RaftLog, machine: StateMachine, appliedIndex: number, hooks: UpdaterHooks) {
    this.#log = log;
    this.#machine = machine;
    this.#hooks = hooks;
    this.#previews = new Previews(log, machine);
    this.#called = appliedIndex;
    this.#applied = appliedIndex;
    this.#reported = appliedIndex;
    this.#commitIndex = appliedIndex;
  }

  /** The end of the contiguous applied prefix. */
  get appliedIndex(): number {
    return this.#applied;
  }

  /**
   * The last index passed to the state machine. Its effects may be visible before the apply
   * completes. Never decreases, since reads may have observed the entry before a pause.
   */
  get calledIndex(): number {
    return Math.max(this.#called, this.#calledBefore);
  }

  /** The total size in the log of the entries passed to the state machine. */
  get calledBytes(): number {
    return this.#calledBytes;
  }

  /** The deadline for the next `step`; Infinity if there is none. */
  get deadlineMs(): number {
    const isWaiting = !this.#failed && this.#readAfterMs > 0;
    return isWaiting ? this.#readAfterMs : Number.POSITIVE_INFINITY;
  }

  #isHeld(): boolean {
    return this.#jobRunning || this.#jobs.length > 0;
  }

  /** The number of applies in flight. */
  get outstanding(): number {
    return this.#outstanding;
  }

  /** If true, the state corresponds to no index and must not be snapshotted. */
  get hasFailed(): boolean {
    return this.#failed;
  }

  /** True once `finish` was called; it does not wait for jobs added later. */
  get isFinishing(): boolean {
    return this.#finishing;
  }

  /** True while the state machine is paused and nothing is applied (spec: consensus 1.6). */
  get isPaused(): boolean {
    return this.#paused;
  }

  setCommitIndex(index: number): void {
    if (index > this.#commitIndex) this.#commitIndex = index;
  }

  /**
   * Runs `job` while no apply is in flight (spec: S-4), one job at a time. Applies resume when it
   * settles. A rejected job fails the division. If the updater has failed, `dropped` is called
   * instead.
   */
  exclusive(job: () => Promise<void>, dropped: () => void): void {
    this.#jobs.push({ job, dropped });
    this.#hooks.wake();
  }

  /** Applies no entry after `index` until the result is called, or the updater finishes. */
  holdAt(index: number): () => void {
    const hold = { index };
    this.#holds.add(hold);
    this.#holdIndex = Math.min(this.#holdIndex, index);
    return () => {
      if (!this.#holds.delete(hold)) return;
      this.#holdIndex = Math.min(...[...this.#holds].map((other) => other.index));
      this.#hooks.wake();
    };
  }

  /**
   * Continues after `index`, once the state machine has loaded a snapshot there. Allowed only
   * during an exclusive job or a pause (spec: consensus 5.5).
   */
  reload(index: number): void {
    if (!(this.#jobRunning || this.#paused) || this.#outstanding > 0) {
      throw new AssertionFailedError('a snapshot is loaded while entries are applied');
    }
    this.#restartAt(index);
    this.#reported = index;
    this.setCommitIndex(index);
  }

  /** Suspends applies and jobs from the end of the current job. */
  pause(): void {
    if (!this.#jobRunning) throw new AssertionFailedError('applies are paused by a job only');
    this.#paused = true;
  }

  /** Resumes applying with the entry after `index`. */
  resume(index: number): void {
    if (!this.#paused || index > this.#called) {
      throw new AssertionFailedError(
        `the state machine resumed at ${index}, it was paused at ${this.#called}`,
      );
    }
    this.#paused = false;
    this.#calledBefore = this.calledIndex;
    this.#restartAt(index);
    this.#hooks.wake();
  }

  /** Abandons the applies in flight. */
  giveUp(): void {
    this.#failed = true;
    this.#abandoned = true;
    this.#hooks.wake();
  }

  /**
   * Applies all entries up to the current commit index, then calls back; immediately if the updater
   * has failed or is paused. A paused updater then drops its jobs, which could never start.
   */
  finish(done: () => void): void {
    this.#finishing = true;
    this.#finished.push(done);
    this.#hooks.wake();
  }

  /**
   * Applies as much as possible. Returns true if the applied index advanced since the last step.
   */
  step(): boolean {
    if (this.#readAfterMs > 0 && this.#hooks.nowMs() >= this.#readAfterMs) {
      this.#readAfterMs = Number.NEGATIVE_INFINITY;
    }
    if (!this.#failed && !this.#finishing) this.#previews.showAfter(this.#called);
    if (!this.#failed && this.#called < this.#commitIndex) {
      try {
        this.#applyAll();
      } catch (error) {
        this.#failed = true;
        this.#hooks.failed(toError(error));
      }
    }
    if (this.#jobs.length > 0 || this.#finished.length > 0) this.#checkIdle();
    if (this.#applied === this.#reported) return false;
    this.#reported = this.#applied;
    return true;
  }

  #restartAt(index: number): void {
    this.#called = index;
    this.#applied = index;
    this.#ahead.clear();
    this.#read = [];
  }

  #mayApply(): boolean {
    if (this.#paused || this.#yielding || this.#ended || this.#isHeld()) return false;
    if (this.#called >= this.#holdIndex && !this.#finishing) return false;
    const most = this.#machine.sequentialApplies === true ? 1 : OUTSTANDING_MAX;
    return this.#called < this.#commitIndex && this.#outstanding < most;
  }

  /** Otherwise sequential applies that resolve at once would each take a turn of the event loop. */
  #continueStep(): void {
    if (this.#failed || this.#machine.sequentialApplies !== true || !this.#mayApply()) return;
    if (this.#hooks.nowMs() >= this.#untilMs) return;
    const entry = this.#log.getCached(this.#called + 1);
    if (entry?.kind === EntryKind.STATE_MACHINE) this.#apply(entry);
  }

  #applyAll(): void {
    this.#untilMs = this.#hooks.nowMs() + STEP_MS;
    for (let count = 0; this.#mayApply(); count++) {
      if (shouldCheckClock(count) && this.#hooks.nowMs() >= this.#untilMs) {
        this.#yielding = true;
        this.#hooks.nextTick(() => {
          this.#yielding = false;
        });
        return;
      }
      const entry = this.#next();
      if (entry === undefined) return;
      this.#apply(entry);
    }
  }

  #next(): LogEntry | undefined {
    const index = this.#called + 1;
    const cached = this.#log.getCached(index);
    if (cached !== undefined) return cached;
    while (this.#read.length > 0) {
      const entry = this.#read.shift();
      if (entry?.index === index) return entry;
    }
    if (this.#reading) return undefined;
    if (!this.#finishing && this.#readAfterMs > 0) return undefined;
    const entries = this.#log.read(index, this.#commitIndex, READ_LIMITS);
    if (Array.isArray(entries)) {
      this.#read = entries;
      return this.#read.shift();
    }
    this.#readLater(entries);
    return undefined;
  }

  #readLater(entries: Promise<LogEntry[]>): void {
    this.#reading = true;
    entries.then(
      (read) => {
        this.#reading = false;
        this.#read = read;
        this.#hooks.wake();
      },
      (error) => {
        this.#reading = false;
        this.#readFailed(toError(error));
        this.#hooks.wake();
      },
    );
  }

  /**
   * Retries after temporary resource exhaustion, unless closing. Any other error is fatal: a server
   * that cannot read committed entries is useless, and another must lead.
   */
  #readFailed(error: Error): void {
    if (!isOfProcess(error) || this.#finishing) {
      this.#failed = true;
      this.#hooks.failed(error);
      return;
    }
    this.#readAfterMs = this.#hooks.nowMs() + READ_PAUSE_MS;
    this.#hooks.readFailed(error);
  }

  #apply(entry: LogEntry): void {
    this.#called = entry.index;
    this.#calledBytes += entry.stored.length;
    this.#hooks.committed(entry.kind);
    if (entry.kind === EntryKind.STATE_MACHINE) {
      this.#applyWrite(entry);
      return;
    }
    if (entry.kind === EntryKind.CONFIGURATION) {
      const configuration = configurationOf(entry);
      this.#hooks.configurationApplied(entry, configuration);
      this.#failOnRejection(
        this.#machine.events?.notifyConfigurationChanged?.(entry.term, entry.index, configuration),
      );
    }
    this.#failOnRejection(this.#machine.events?.notifyTermIndexUpdated?.(entry.term, entry.index));
    this.#done(entry.index);
  }

  #applyWrite(entry: LogEntry): void {
    const transaction = this.#hooks.transactionOf(entry);
    this.#failOnRejection(this.#machine.applyTransactionSerial(transaction));
    let result: Promise<Uint8Array | undefined> | Uint8Array | undefined;
    try {
      result = this.#machine.applyTransaction(transaction);
    } catch (error) {
      const failure = stateMachineExceptionOf(error);
      if (failure === undefined) throw new StateMachineFailedError(entry.index, error);
      this.#complete(entry, transaction, { message: undefined, failure });
      return;
    }
    if (!isPromise(result)) {
      this.#complete(entry, transaction, resultOf(result));
      return;
    }
    this.#outstanding++;
    result.then(
      (message) => this.#completeLater(entry, transaction, resultOf(message)),
      (error) => this.#rejected(entry, transaction, error),
    );
  }

  /** A rejection is the application's reply only if every member gets it. */
  #rejected(entry: LogEntry, transaction: Transaction, error: unknown): void {
    const isFatal = this.#machine.rejectionsAreFatal === true || isMemberFailure(error);
    if (!isFatal || stateMachineExceptionOf(error) !== undefined) {
      this.#completeLater(entry, transaction, { message: undefined, failure: toError(error) });
      return;
    }
    this.#outstanding--;
    // The results of later applies rest on a state that lacks this entry.
    this.giveUp();
    this.#hooks.failed(new StateMachineFailedError(entry.index, error));
  }

  /** Fails the updater if a void callback turns out to be async and rejects. */
  #failOnRejection(result: unknown): void {
    if (result === undefined || !isPromise(result)) return;
    result.then(undefined, (error: unknown) => {
      this.#failed = true;
      this.#hooks.failed(toError(error));
      this.#hooks.wake();
    });
  }

  #completeLater(entry: LogEntry, transaction: Transaction, result: ApplyResult): void {
    this.#outstanding--;
    if (this.#abandoned) return;
    try {
      this.#complete(entry, transaction, result);
      this.#continueStep();
    } catch (error) {
      this.#failed = true;
      this.#hooks.failed(toError(error));
    }
    this.#hooks.wake();
  }

  #complete(entry: LogEntry, transaction: Transaction, result: ApplyResult): void {
    this.#done(entry.index);
    this.#hooks.completed(entry, transaction, result);
    transaction.finish();
  }

  #done(index: number): void {
    if (index !== this.#applied + 1) {
      if (index <= this.#applied || this.#ahead.has(index)) {
        throw new AssertionFailedError(`entry ${index} was applied twice`);
      }
      this.#ahead.add(index);
      return;
    }
    this.#applied = index;
    while (this.#ahead.size > 0 && this.#ahead.delete(this.#applied + 1)) this.#applied++;
  }

  #checkIdle(): void {
    if (this.#failed) {
      for (const { dropped } of this.#jobs.splice(0)) dropped();
      this.#notifyFinished();
      return;
    }
    if (this.#paused && !this.#jobRunning && this.#finishing) {
      for (const { dropped } of this.#jobs.splice(0)) dropped();
      this.#notifyFinished();
    }
    if (this.#outstanding > 0 || this.#paused) return;
    if (!this.#jobRunning && !this.#reading) this.#startJob();
    if (this.#finished.length === 0 || this.#isHeld() || this.#applied < this.#commitIndex) return;
    this.#notifyFinished();
  }

  #notifyFinished(): void {
    if (this.#finished.length === 0) return;
    this.#ended = true;
    for (const done of this.#finished.splice(0)) done();
  }

  #startJob(): void {
    const next = this.#jobs.shift();
    if (next === undefined) return;
    this.#jobRunning = true;
    next.job().then(
      () => this.#jobDone(undefined),
      (error) => this.#jobDone(toError(error)),
    );
  }

  #jobDone(error: Error | undefined): void {
    this.#jobRunning = false;
    if (error !== undefined) {
      this.#failed = true;
      this.#hooks.failed(error);
    }
    this.#hooks.wake();
  }
}

/** Checks after 1, 2, 4 ... applies, so that a slow state machine cannot block a whole stride. */
function shouldCheckClock(count: number): boolean {
  return count % STRIDE === 0 ? count > 0 : (count & (count - 1)) === 0;
}

function isPromise<T>(result: Promise<T> | T): result is Promise<T> {
  return typeof (result as { then?: unknown } | null | undefined)?.then === 'function';
}

/** A result that cannot be sent is treated as an application error, identically on all servers. */
function resultOf(result: unknown): ApplyResult {
  try {
    return { message: resultBytesOf(result, 'applyTransaction'), failure: undefined };
  } catch (error) {
    return { message: undefined, failure: toError(error) };
  }
}
