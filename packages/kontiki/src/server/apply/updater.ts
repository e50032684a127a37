import { AssertionFailedError, toError } from '../../common/errors.js';
import { configurationOf } from '../../proto/wire/index.js';
import { EntryKind, type LogEntry } from '../../proto/wire/types.js';
import type { RaftConfiguration } from '../../protocol/configuration.js';
import { StateMachineFailedError } from '../../statemachine/errors.js';
import type { StateMachine } from '../../statemachine/types.js';
import { isOfProcess } from '../../storage/errors.js';
import type { RaftLog } from '../../storage/types.js';
import { answerOf, stateMachineExceptionOf } from '../shared/state-machine-results.js';
import type { Transaction } from './transaction-context.js';

/** How the apply of a write ended: a result, or the application's error. */
export interface ApplyResult {
  readonly message: Uint8Array | undefined;
  readonly failure: Error | undefined;
}

/** What the updater needs of its division. */
export interface UpdaterHooks {
  nowMs(): number;
  /** The context of a state machine entry: the leader's own, or one made when it was appended. */
  transactionOf(entry: LogEntry): Transaction;
  /** A state machine entry was applied: told in order of completion. */
  completed(entry: LogEntry, transaction: Transaction, result: ApplyResult): void;
  /** An entry is committed, and is applied next. */
  committed(kind: EntryKind): void;
  /** A configuration entry is applied. */
  configurationApplied(entry: LogEntry, configuration: RaftConfiguration): void;
  /** Call `step` soon, from a fresh turn. */
  wake(): void;
  /** Calls back in a turn of its own, after whatever else waits for one, and then `step`. */
  nextTurn(callback: () => void): void;
  /** Committed entries could not be read: they are tried again. */
  readFailed(error: Error): void;
  /** The updater can't go on: the division is to be closed. */
  failed(error: Error): void;
}

/** Entries applied without looking at the clock, once the first ones were quick. */
const STRIDE = 32;
/**
 * Applies in one step take about this long at most: elections and heartbeats go ahead of bulk work
 * (spec: consensus 9).
 */
const STEP_MS = 8;
/** Applies under way at once; above it, the updater waits. */
const OUTSTANDING_MAX = 4096;
/** After a failed read; the next one may fail, too. */
const READ_PAUSE_MS = 1000;
const READ_LIMITS = { maxBytes: 4 * 1024 * 1024, maxCount: 1024, withData: false };

/**
 * Applies committed entries in order (spec: consensus 6.3). Calls are made in log order; the
 * futures may finish in any order, and what readers are told is the contiguous prefix (spec: S-2,
 * H-4). Machines that answer synchronously cost no promise.
 */
export class Updater {
  readonly #log: RaftLog;
  readonly #machine: StateMachine;
  readonly #hooks: UpdaterHooks;
  /** Last index that was given to the state machine. */
  #called: number;
  /** What it was given before it was resumed last. */
  #calledBefore = -1;
  /** Everything up to here is applied. */
  #applied: number;
  /** The applied prefix that `step` announced last. */
  #told: number;
  #commitIndex: number;
  /** Applied above `#applied`, because an earlier one is still under way. */
  readonly #ahead = new Set<number>();
  #outstanding = 0;
  #read: LogEntry[] = [];
  #reading = false;
  #readAfterMs = Number.NEGATIVE_INFINITY;
  readonly #jobs: { readonly job: () => Promise<void>; readonly dropped: () => void }[] = [];
  #jobRuns = false;
  #failed = false;
  #givenUp = false;
  #paused = false;
  /** Others go first, until the next turn. */
  #rests = false;
  #finishes = false;
  /** Those who waited for the end were told that all is applied: it stays so. */
  #ended = false;
  readonly #finished: (() => void)[] = [];

  constructor(log: RaftLog, machine: StateMachine, snapshotIndex: number, hooks: UpdaterHooks) {
    this.#log = log;
    this.#machine = machine;
    this.#hooks = hooks;
    this.#called = snapshotIndex;
    this.#applied = snapshotIndex;
    this.#told = snapshotIndex;
    this.#commitIndex = snapshotIndex;
  }

  /** Contiguous prefix that is applied. */
  get appliedIndex(): number {
    return this.#applied;
  }

  /**
   * The last entry that the state machine was given: it may show, applied or not. It never falls,
   * since reads may have shown the entry before a pause.
   */
  get calledIndex(): number {
    return Math.max(this.#called, this.#calledBefore);
  }

  /** When `step` must be called at the latest; Infinity when it waits for others. */
  get deadlineMs(): number {
    const isWaiting = !this.#failed && this.#readAfterMs > 0;
    return isWaiting ? this.#readAfterMs : Number.POSITIVE_INFINITY;
  }

  #isHeld(): boolean {
    return this.#jobRuns || this.#jobs.length > 0;
  }

  /** Applies that the state machine has not answered. */
  get outstanding(): number {
    return this.#outstanding;
  }

  /** The state is not that of any index: no snapshot may be taken of it. */
  get hasFailed(): boolean {
    return this.#failed;
  }

  /** `finish` was called: it waits for no job that comes later. */
  get isFinishing(): boolean {
    return this.#finishes;
  }

  /** The state machine is paused: nothing is applied (spec: consensus 1.6). */
  get isPaused(): boolean {
    return this.#paused;
  }

  setCommitIndex(index: number): void {
    if (index > this.#commitIndex) this.#commitIndex = index;
  }

  /**
   * Runs `job` while no apply is under way (spec: S-4), one job at a time; applies go on when it
   * has settled. A job that rejects loses the division. `dropped` is called instead when the
   * updater has failed.
   */
  exclusive(job: () => Promise<void>, dropped: () => void): void {
    this.#jobs.push({ job, dropped });
    this.#hooks.wake();
  }

  /**
   * The state machine was loaded from a snapshot at `index`: applies go on behind it. Only while an
   * exclusive job runs, or in a pause (spec: consensus 5.5).
   */
  reload(index: number): void {
    if (!(this.#jobRuns || this.#paused) || this.#outstanding > 0) {
      throw new AssertionFailedError('a snapshot is loaded while entries are applied');
    }
    this.#restartAt(index);
    this.#told = index;
    this.setCommitIndex(index);
  }

  /** Nothing is applied, and no job runs, from the end of the present job on. */
  pause(): void {
    if (!this.#jobRuns) throw new AssertionFailedError('applies are paused by a job only');
    this.#paused = true;
  }

  /** The state machine runs again, after the entry at `index`: applies go on behind it. */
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

  /** What the state machine has not answered by now is not waited for any more. */
  giveUp(): void {
    this.#failed = true;
    this.#givenUp = true;
    this.#hooks.wake();
  }

  /**
   * Applies everything up to the commit index of now, then calls back; at once when the updater
   * failed or is paused. Jobs of a paused one are dropped from then on: nothing would start them.
   */
  finish(done: () => void): void {
    this.#finishes = true;
    this.#finished.push(done);
    this.#hooks.wake();
  }

  /** Applies what it can. True when the applied prefix grew since the last step. */
  step(): boolean {
    if (this.#hooks.nowMs() >= this.#readAfterMs) this.#readAfterMs = Number.NEGATIVE_INFINITY;
    if (!this.#failed) {
      try {
        this.#applyAll();
      } catch (error) {
        this.#failed = true;
        this.#hooks.failed(toError(error));
      }
    }
    this.#tellIdle();
    if (this.#applied === this.#told) return false;
    this.#told = this.#applied;
    return true;
  }

  #restartAt(index: number): void {
    this.#called = index;
    this.#applied = index;
    this.#ahead.clear();
    this.#read = [];
  }

  #applyAll(): void {
    if (this.#paused || this.#rests || this.#ended) return;
    const untilMs = this.#hooks.nowMs() + STEP_MS;
    let count = 0;
    while (this.#called < this.#commitIndex && !this.#isHeld()) {
      if (this.#outstanding >= OUTSTANDING_MAX) return;
      if (looksAtClock(count++) && this.#hooks.nowMs() >= untilMs) {
        this.#rests = true;
        this.#hooks.nextTurn(() => {
          this.#rests = false;
        });
        return;
      }
      const entry = this.#next();
      if (entry === undefined) return;
      this.#called = entry.index;
      this.#hooks.committed(entry.kind);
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
    if (!this.#finishes && this.#readAfterMs > 0) return undefined;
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
   * What the process lacks for a moment is waited for, unless everything ends. A server that cannot
   * read what is committed is of no use otherwise: others must lead.
   */
  #readFailed(error: Error): void {
    if (!isOfProcess(error) || this.#finishes) {
      this.#failed = true;
      this.#hooks.failed(error);
      return;
    }
    this.#readAfterMs = this.#hooks.nowMs() + READ_PAUSE_MS;
    this.#hooks.readFailed(error);
  }

  #apply(entry: LogEntry): void {
    if (entry.kind === EntryKind.STATE_MACHINE) {
      this.#applyWrite(entry);
      return;
    }
    if (entry.kind === EntryKind.CONFIGURATION) {
      const configuration = configurationOf(entry);
      this.#hooks.configurationApplied(entry, configuration);
      this.#hear(
        this.#machine.events?.notifyConfigurationChanged?.(entry.term, entry.index, configuration),
      );
    }
    this.#hear(this.#machine.events?.notifyTermIndexUpdated?.(entry.term, entry.index));
    this.#done(entry.index);
  }

  #applyWrite(entry: LogEntry): void {
    const transaction = this.#hooks.transactionOf(entry);
    this.#hear(this.#machine.applyTransactionSerial(transaction));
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
      (error) =>
        this.#completeLater(entry, transaction, { message: undefined, failure: toError(error) }),
    );
  }

  /** For what answers with nothing: an async function may stand there, and fail like any other. */
  #hear(answer: unknown): void {
    if (answer === undefined || !isPromise(answer)) return;
    answer.then(undefined, (error: unknown) => {
      this.#failed = true;
      this.#hooks.failed(toError(error));
      this.#hooks.wake();
    });
  }

  #completeLater(entry: LogEntry, transaction: Transaction, result: ApplyResult): void {
    this.#outstanding--;
    if (this.#givenUp) return;
    try {
      this.#complete(entry, transaction, result);
    } catch (error) {
      this.#failed = true;
      this.#hooks.failed(toError(error));
    }
    this.#hooks.wake();
  }

  #complete(entry: LogEntry, transaction: Transaction, result: ApplyResult): void {
    this.#done(entry.index);
    this.#hooks.completed(entry, transaction, result);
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

  #tellIdle(): void {
    if (this.#failed) {
      for (const { dropped } of this.#jobs.splice(0)) dropped();
      this.#tellFinished();
      return;
    }
    if (this.#paused && !this.#jobRuns && this.#finishes) {
      for (const { dropped } of this.#jobs.splice(0)) dropped();
      this.#tellFinished();
    }
    if (this.#outstanding > 0 || this.#paused) return;
    if (!this.#jobRuns && !this.#reading) this.#startJob();
    if (this.#finished.length === 0 || this.#isHeld() || this.#applied < this.#commitIndex) return;
    this.#tellFinished();
  }

  #tellFinished(): void {
    if (this.#finished.length === 0) return;
    this.#ended = true;
    for (const done of this.#finished.splice(0)) done();
  }

  #startJob(): void {
    const next = this.#jobs.shift();
    if (next === undefined) return;
    this.#jobRuns = true;
    next.job().then(
      () => this.#jobDone(undefined),
      (error) => this.#jobDone(toError(error)),
    );
  }

  #jobDone(error: Error | undefined): void {
    this.#jobRuns = false;
    if (error !== undefined) {
      this.#failed = true;
      this.#hooks.failed(error);
    }
    this.#hooks.wake();
  }
}

/** After 1, 2, 4 ... applies: a slow machine must not keep the thread for a whole stride. */
function looksAtClock(count: number): boolean {
  return count % STRIDE === 0 ? count > 0 : (count & (count - 1)) === 0;
}

function isPromise<T>(answer: Promise<T> | T): answer is Promise<T> {
  return typeof (answer as { then?: unknown } | null | undefined)?.then === 'function';
}

/** What can't be sent is refused like an error of the application: by all servers alike. */
function resultOf(answer: unknown): ApplyResult {
  try {
    return { message: answerOf(answer, 'applyTransaction'), failure: undefined };
  } catch (error) {
    return { message: undefined, failure: toError(error) };
  }
}
