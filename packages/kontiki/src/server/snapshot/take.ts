import { AssertionFailedError, messageOf, toError } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { RaftEngine } from '../../core/types.js';
import {
  RaftIOException,
  ServerNotReadyException,
  TimeoutIOException,
} from '../../protocol/exceptions.js';
import { INVALID_INDEX } from '../../protocol/term-index.js';
import { takeSnapshotOf } from '../../statemachine/take-snapshot.js';
import type { StateMachine } from '../../statemachine/types.js';
import type { RaftLog, RaftStorage } from '../../storage/types.js';
import type { StateMachineCalls } from '../apply/state-machine-calls.js';
import type { Updater } from '../apply/updater.js';
import type { RetryCacheStore } from '../retry-cache/retry-cache-store.js';
import type { CommitInfos } from '../shared/commit-infos.js';
import type { ServerConfig } from '../shared/server-config.js';
import type { DivisionMeter } from '../telemetry/division-meter.js';
import { persistCoveredConfiguration } from './covered-configuration.js';

/**
 * After a try that brought no snapshot, this part of the threshold is applied before the next: a
 * state machine that can't write one, or has none, is not asked all the time.
 */
const RETRY_PART = 1 / 8;

interface Waiter {
  readonly done: (index: number | undefined, error: Error | undefined) => void;
  readonly deadlineMs: number;
  /** Snapshots that had begun before: none of them answers it. */
  readonly round: number;
}

/** What `Snapshots` uses of its division. */
export interface SnapshotsDependencies {
  readonly config: ServerConfig;
  readonly logger: Logger;
  readonly meter: Pick<DivisionMeter, 'stateMachine'>;
  readonly stateMachine: StateMachine;
  readonly calls: Pick<StateMachineCalls, 'run'>;
  readonly storage: Pick<RaftStorage, 'persistConfiguration'>;
  readonly log: Pick<RaftLog, 'purge' | 'startIndex'>;
  readonly engine: Pick<
    RaftEngine,
    'configurationUpTo' | 'onLogPurged' | 'onSnapshotTaken' | 'termAt'
  >;
  readonly commitInfos: Pick<CommitInfos, 'minimum'>;
  readonly retryCacheStore: Pick<
    RetryCacheStore<object>,
    'draft' | 'needsDraft' | 'save' | 'saved'
  >;
  nowMs(): number;
  submit(input: () => void): boolean;
}

/**
 * Takes snapshots on request and by trigger, and purges the log after (spec: storage 10.4,
 * consensus 5.1, 5.2).
 */
export class Snapshots {
  readonly #deps: SnapshotsDependencies;
  readonly #updater: Updater;
  #lastIndex: number;
  /** What was applied when the last one was begun by trigger. */
  #triedIndex = INVALID_INDEX;
  #running = false;
  #round = 0;
  /** Settles when nothing is written any more. */
  #writing: Promise<void> = Promise.resolve();
  /** Set while outcomes are written ahead of a snapshot: what must not overtake it. */
  #behindDraft: (() => void)[] | undefined;
  #waiters: Waiter[] = [];
  /** A snapshot is there that covers entries whose applies are under way. */
  #unanswered: { readonly index: number; readonly done: () => void } | undefined;
  /** No snapshot can be taken at the moment. */
  readonly #isRefused: () => boolean;

  constructor(
    deps: SnapshotsDependencies,
    updater: Updater,
    lastIndex: number,
    isRefused: () => boolean,
  ) {
    this.#isRefused = isRefused;
    this.#deps = deps;
    this.#updater = updater;
    this.#lastIndex = lastIndex;
  }

  get deadlineMs(): number {
    return this.#waiters.reduce((min, one) => Math.min(min, one.deadlineMs), Infinity);
  }

  /** On request. `done` gets the index of the snapshot that covers it. */
  request(creationGap: number, timeoutMs: number, done: Waiter['done']): void {
    const { config, stateMachine, nowMs } = this.#deps;
    const last = stateMachine.getLatestSnapshot()?.termIndex.index ?? 0;
    if (this.#isRefused()) {
      done(undefined, new RaftIOException('a snapshot of the leader is being installed'));
      return;
    }
    const gap = creationGap > 0 ? creationGap : config.snapshot.creationGap;
    if (stateMachine.lastAppliedTermIndex.index - last < gap) {
      done(last, undefined);
      return;
    }
    const deadlineMs = timeoutMs > 0 ? nowMs() + timeoutMs : Number.POSITIVE_INFINITY;
    this.#waiters.push({ done, deadlineMs, round: this.#round });
    this.#start();
  }

  /**
   * The snapshot at this index can't be read. If it is the newest one, another takes its place,
   * even with the same state: the log may have let go of what only it has, and followers need it.
   */
  replaceCorrupted(index: number): void {
    const { stateMachine, logger } = this.#deps;
    const isNewest = stateMachine.getLatestSnapshot()?.termIndex.index === index;
    if (!isNewest || this.#running || this.#isRefused()) return;
    logger.log('error', `the snapshot at ${index} is damaged: another one is taken`);
    this.#start();
  }

  /** Looks whether a snapshot is due, and whom it comes too late for. */
  update(nowMs: number): void {
    const { autoTrigger, autoTriggerThreshold } = this.#deps.config.snapshot;
    if (this.#waiters.length > 0) this.#expire(nowMs);
    if (this.#unanswered !== undefined) this.#lookForAnswers(this.#unanswered);
    if (!autoTrigger || this.#running) return;
    const applied = this.#deps.stateMachine.lastAppliedTermIndex.index;
    if (applied - this.#lastIndex < autoTriggerThreshold) return;
    if (applied - this.#triedIndex < autoTriggerThreshold * RETRY_PART) return;
    this.#triedIndex = applied;
    this.#start();
  }

  #expire(nowMs: number): void {
    const late = this.#waiters.filter((waiter) => waiter.deadlineMs <= nowMs);
    this.#waiters = this.#waiters.filter((waiter) => waiter.deadlineMs > nowMs);
    for (const waiter of late) {
      waiter.done(undefined, new TimeoutIOException('the snapshot was not taken in time'));
    }
  }

  /** At the close, when no apply is under way; `isRemoval` when the group is removed. */
  async atStop(isRemoval: boolean): Promise<void> {
    const { autoTrigger, triggerWhenStop, triggerWhenRemove } = this.#deps.config.snapshot;
    const isWanted = autoTrigger && (isRemoval ? triggerWhenRemove : triggerWhenStop);
    const applied = this.#deps.stateMachine.lastAppliedTermIndex.index;
    // A state that is not that of any index must not pass for one after the next start.
    const isWhole = !this.#updater.hasFailed && !this.#updater.isPaused;
    try {
      if (isWanted && isWhole && applied > this.#lastIndex) await this.#take();
    } finally {
      for (const waiter of this.#waiters.splice(0)) {
        waiter.done(undefined, new ServerNotReadyException('the server stops'));
      }
    }
  }

  /** Resolves when the snapshot that is being written, if any, is there or has failed. */
  settled(): Promise<void> {
    return this.#writing;
  }

  /** Calls `action` when a snapshot that was begun has its place among the updater's jobs. */
  whenQueued(action: () => void): void {
    if (this.#behindDraft === undefined) action();
    else this.#behindDraft.push(action);
  }

  #start(): void {
    if (this.#running) return;
    this.#running = true;
    const { retryCacheStore } = this.#deps;
    if (!retryCacheStore.needsDraft || this.#updater.isFinishing) {
      this.#takeInTurn();
      return;
    }
    // A minute of outcomes takes a busy group a second to write: no apply waits for that.
    this.#behindDraft = [];
    this.#writing = retryCacheStore.draft(this.#updater.appliedIndex).then(() => {
      const behind = this.#behindDraft ?? [];
      this.#behindDraft = undefined;
      this.#takeInTurn();
      for (const action of behind) action();
    });
  }

  #takeInTurn(): void {
    const dropped = (): void => {
      this.#running = false;
      this.#failWaiters(this.#round, new RaftIOException('the state machine failed'));
    };
    // Applies go on when the state machine needs them held no longer.
    this.#updater.exclusive(
      () =>
        new Promise((captured) => {
          this.#writing = this.#takeLogged(captured).then(captured);
        }),
      dropped,
    );
  }

  /** A leader's snapshot was installed. */
  installed(index: number): void {
    if (index > this.#lastIndex) this.#lastIndex = index;
  }

  /** The state machine goes on without; whoever waits for it is told (spec: consensus 5.1). */
  async #takeLogged(captured: () => void): Promise<void> {
    const round = this.#round;
    try {
      await this.#take(captured);
    } catch (error) {
      this.#deps.logger.log('error', `no snapshot: ${messageOf(error)}`, { error });
      this.#failWaiters(round, toError(error));
    }
    this.#running = false;
    // Those who asked while it was written want what was applied since.
    if (this.#waiters.length > 0) this.#start();
  }

  #failWaiters(round: number, cause: Error): void {
    const error = new RaftIOException(`no snapshot was taken: ${cause.message}`, { cause });
    for (const waiter of this.#takeWaiters(round)) waiter.done(undefined, error);
  }

  /** Those who asked before the snapshot of `round` began. */
  #takeWaiters(round: number): Waiter[] {
    const taken = this.#waiters.filter((waiter) => waiter.round <= round);
    this.#waiters = this.#waiters.filter((waiter) => waiter.round > round);
    return taken;
  }

  async #take(captured: () => void = () => undefined): Promise<void> {
    const { stateMachine, calls, logger, config, submit } = this.#deps;
    const round = this.#round++;
    const index = await this.#takeWithRetries(captured);
    for (const waiter of this.#takeWaiters(round)) waiter.done(index, undefined);
    const { retentionFileNum } = config.snapshot;
    try {
      await calls.run('cleanupOldSnapshots', () =>
        stateMachine.cleanupOldSnapshots(retentionFileNum),
      );
    } catch (error) {
      logger.log('warn', `old snapshots stay for now: ${messageOf(error)}`, { error });
    }
    if (index <= INVALID_INDEX) return;
    this.#lastIndex = index;
    logger.log('info', `took a snapshot at ${index}`);
    try {
      await persistCoveredConfiguration(
        this.#deps.storage,
        this.#deps.engine.configurationUpTo(index),
      );
    } catch (error) {
      logger.log('warn', `the log keeps its entries for now: ${messageOf(error)}`, { error });
      return;
    }
    submit(() => this.#purge(index));
  }

  /** First the outcomes of what is applied, then the snapshot: the log may be purged then. */
  async #takeWithRetries(captured: () => void): Promise<number> {
    const { stateMachine, calls, engine, retryCacheStore, meter, nowMs } = this.#deps;
    const index = this.#updater.appliedIndex;
    const fromMs = nowMs();
    const term = engine.termAt(index) ?? stateMachine.lastAppliedTermIndex.term;
    try {
      await retryCacheStore.save({ term, index });
      const taken = await calls.run('takeSnapshot', () => takeSnapshotOf(stateMachine, captured));
      this.#check(taken);
      // It may have gone on after it called `captured`.
      if (taken > index) {
        await this.#answered(taken);
        await retryCacheStore.save({ term: engine.termAt(taken) ?? term, index: taken });
      }
      meter.stateMachine.takeSnapshot.record(nowMs() - fromMs);
      return taken;
    } finally {
      await retryCacheStore.saved();
    }
  }

  /** Outcomes are known once the state machine has answered, which may be after its snapshot. */
  async #answered(index: number): Promise<void> {
    const { calledIndex } = this.#updater;
    if (index <= calledIndex) {
      await new Promise<void>((done) => {
        this.#unanswered = { index, done };
        this.#lookForAnswers(this.#unanswered);
      });
    }
    const { appliedIndex } = this.#updater;
    if (index <= appliedIndex) return;
    throw new AssertionFailedError(
      `the snapshot at ${index} is beyond the applied ${appliedIndex}`,
    );
  }

  #lookForAnswers({ index, done }: { readonly index: number; readonly done: () => void }): void {
    if (this.#updater.appliedIndex < index && !this.#updater.hasFailed) return;
    this.#unanswered = undefined;
    done();
  }

  /** The log is purged by what a state machine says: one that errs would lose its group. */
  #check(taken: unknown): void {
    if (!Number.isSafeInteger(taken)) {
      throw new TypeError(`takeSnapshot answered ${taken}: the snapshot's index or -1 is wanted`);
    }
    const known = this.#deps.stateMachine.getLatestSnapshot()?.termIndex.index ?? INVALID_INDEX;
    if ((taken as number) <= known) return;
    throw new AssertionFailedError(
      `takeSnapshot answered ${taken}, but the newest that getLatestSnapshot knows is ${known}`,
    );
  }

  #purge(index: number): void {
    const { engine, log, config, commitInfos, nowMs } = this.#deps;
    const term = engine.termAt(index);
    if (term !== undefined) engine.onSnapshotTaken({ term, index }, nowMs());
    const upTo = config.snapshot.purgeUptoSnapshotIndex
      ? index
      : Math.min(index, commitInfos.minimum);
    if (upTo < 0) return;
    const before = log.startIndex;
    const start = log.purge(upTo);
    if (start > before) engine.onLogPurged(start);
  }
}
