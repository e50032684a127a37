import { AssertionFailedError, messageOf, toError } from '../../common/errors.js';
import { withEvent } from '../../common/log-events.js';
import type { RaftEngine } from '../../core/types.js';
import {
  RaftIOException,
  ServerNotReadyException,
  TimeoutIOException,
} from '../../protocol/exceptions.js';
import { INVALID_INDEX } from '../../protocol/term-index.js';
import { takeSnapshotOf } from '../../statemachine/take-snapshot.js';
import type { StateMachine } from '../../statemachine/types.js';
import { diskAdvice } from '../../storage/disk-advice.js';
import type { RaftStorage } from '../../storage/types.js';
import type { StateMachineCalls } from '../apply/state-machine-calls.js';
import type { Updater } from '../apply/updater.js';
import type { RetryCacheStore } from '../retry-cache/retry-cache-store.js';
import type { CommitInfos } from '../shared/commit-infos.js';
import type { SnapshotConfig } from '../shared/server-config.js';
import type { DivisionMeter } from '../telemetry/division-meter.js';
import { persistCoveredConfiguration } from './covered-configuration.js';
import { LogPurger, type LogPurgerDependencies } from './log-purger.js';

/**
 * After an attempt that produced no snapshot, this fraction of the threshold must be applied before
 * the next, so that a state machine that cannot take one is not asked constantly.
 */
const RETRY_PART = 1 / 8;

interface Waiter {
  readonly done: (index: number | undefined, error: Error | undefined) => void;
  readonly deadlineMs: number;
  /** The first round that can satisfy the request; snapshots begun earlier cannot. */
  readonly round: number;
}

/** What `Snapshots` uses of its division. */
export type SnapshotsDependencies = LogPurgerDependencies & {
  readonly meter: Pick<DivisionMeter, 'stateMachine'>;
  readonly stateMachine: StateMachine;
  readonly calls: Pick<StateMachineCalls, 'run'>;
  readonly storage: Pick<RaftStorage, 'persistConfiguration' | 'rootDirectory'>;
  readonly engine: Pick<RaftEngine, 'configurationUpTo' | 'onSnapshotTaken' | 'termAt'>;
  readonly commitInfos: Pick<CommitInfos, 'minimum'>;
  readonly retryCacheStore: Pick<
    RetryCacheStore<object>,
    'prewrite' | 'needsPrewrite' | 'save' | 'saved'
  >;
  nowMs(): number;
  submit(input: () => void): boolean;
};

/**
 * Takes snapshots on request and by trigger, and purges the log after (spec: storage 10.4,
 * consensus 5.1, 5.2).
 */
export class Snapshots {
  readonly purger: LogPurger;
  /** The transfers that open their files one by one. No snapshot is deleted while there is one. */
  #readers = 0;
  readonly #deps: SnapshotsDependencies;
  readonly #updater: Updater;
  #lastIndex: number;
  /** The applied index at the last automatic attempt. */
  #triedIndex = INVALID_INDEX;
  /** The updater's `calledBytes` at the last snapshot, automatic attempt and purge. */
  readonly #bytesAt = { snapshot: 0, attempt: 0, purge: 0 };
  /** The settings for this state machine, and those of the server that they derive from. */
  #settings: { readonly own: SnapshotConfig; readonly server: SnapshotConfig } | undefined;
  #running = false;
  #round = 0;
  /** Settles when no snapshot is being written. */
  #writing: Promise<void> = Promise.resolve();
  /** Set while the retry cache is being prewritten: the actions that must not overtake it. */
  #afterPrewrite: (() => void)[] | undefined;
  #waiters: Waiter[] = [];
  /** A snapshot that covers entries whose applies are still in flight. */
  #awaitedApplies: { readonly index: number; readonly done: () => void } | undefined;
  /** True while snapshots cannot be taken. */
  readonly #isRefused: () => boolean;

  constructor(
    deps: SnapshotsDependencies,
    updater: Updater,
    lastIndex: number,
    isRefused: () => boolean,
  ) {
    this.#isRefused = isRefused;
    this.#deps = deps;
    this.purger = new LogPurger(deps);
    this.#updater = updater;
    this.#lastIndex = lastIndex;
  }

  get deadlineMs(): number {
    return this.#waiters.reduce((min, one) => Math.min(min, one.deadlineMs), Infinity);
  }

  get #config(): SnapshotConfig {
    const server = this.#deps.config.snapshot;
    if (this.#settings?.server !== server) {
      const { snapshotsByDefault, durableApi } = this.#deps.stateMachine;
      const own = {
        ...server,
        ...(snapshotsByDefault === true && server.byDefault),
        ...(durableApi !== undefined && server.ifDurable),
      };
      this.#settings = { server, own };
    }
    return this.#settings.own;
  }

  /** Takes a snapshot on request. `done` receives the index of a snapshot that satisfies it. */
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
   * Replaces a corrupt snapshot if it is the newest, even if the state is unchanged: the entries it
   * covers may have been purged, and followers need them.
   */
  replaceCorrupted(index: number): void {
    const { stateMachine, logger } = this.#deps;
    const isNewest = stateMachine.getLatestSnapshot()?.termIndex.index === index;
    if (!isNewest || this.#running || this.#isRefused()) return;
    logger.log('error', `the snapshot at ${index} is corrupt: taking a new one`);
    this.#start();
  }

  /** Keeps all snapshots on disk until the result is called. */
  holdFiles(): () => void {
    this.#readers++;
    return () => void this.#readers--;
  }

  /** Starts a snapshot if one is due, and times out waiting requests. */
  update(nowMs: number): void {
    if (!this.#updater.isFinishing) this.purger.update(nowMs);
    if (this.#waiters.length > 0) this.#expire(nowMs);
    if (this.#awaitedApplies !== undefined) this.#checkApplied(this.#awaitedApplies);
    if (!this.#config.autoTrigger || this.#running) return;
    const applied = this.#deps.stateMachine.lastAppliedTermIndex.index;
    if (!this.#isDueByEntries(applied) && !this.#isDueByBytes()) return;
    this.#triedIndex = applied;
    this.#bytesAt.attempt = this.#updater.calledBytes;
    this.#start();
  }

  #isDueByEntries(applied: number): boolean {
    const threshold = this.#config.autoTriggerThreshold;
    if (applied - this.#lastIndex < threshold) return false;
    return applied - this.#triedIndex >= threshold * RETRY_PART;
  }

  /** Waits for as much log as the last snapshot is large, so a big state is not rewritten often. */
  #isDueByBytes(): boolean {
    const threshold = this.#config.autoTriggerBytes;
    const { calledBytes } = this.#updater;
    const bytes = calledBytes - this.#bytesAt.snapshot;
    if (!(threshold > 0 && bytes >= threshold)) return false;
    if (calledBytes - this.#bytesAt.attempt < threshold * RETRY_PART) return false;
    const files = this.#deps.stateMachine.getLatestSnapshot()?.files ?? [];
    return bytes >= files.reduce((sum, file) => sum + file.sizeBytes, 0);
  }

  #expire(nowMs: number): void {
    const late = this.#waiters.filter((waiter) => waiter.deadlineMs <= nowMs);
    this.#waiters = this.#waiters.filter((waiter) => waiter.deadlineMs > nowMs);
    for (const waiter of late) {
      waiter.done(undefined, new TimeoutIOException('the snapshot was not taken in time'));
    }
  }

  /**
   * Takes the final snapshot on close, with no apply in flight. `isRemoval`: the group is removed.
   */
  async atStop(isRemoval: boolean, isSkipped = false): Promise<void> {
    const { autoTrigger, triggerWhenStop, triggerWhenRemove } = this.#config;
    const isWanted = !isSkipped && autoTrigger && (isRemoval ? triggerWhenRemove : triggerWhenStop);
    const applied = this.#deps.stateMachine.lastAppliedTermIndex.index;
    // Never snapshot a state that corresponds to no index: the next start would trust it.
    const isConsistent = !this.#updater.hasFailed && !this.#updater.isPaused;
    try {
      if (isWanted && isConsistent && applied > this.#lastIndex) await this.#take();
    } finally {
      for (const waiter of this.#waiters.splice(0)) {
        waiter.done(undefined, new ServerNotReadyException('the server stops'));
      }
    }
  }

  /** Resolves when the snapshot being written, if any, has completed or failed. */
  settled(): Promise<void> {
    return this.#writing;
  }

  /** Calls `action` once any started snapshot has been queued as an updater job. */
  whenQueued(action: () => void): void {
    if (this.#afterPrewrite === undefined) action();
    else this.#afterPrewrite.push(action);
  }

  #start(): void {
    if (this.#running) return;
    this.#running = true;
    const { retryCacheStore } = this.#deps;
    if (!retryCacheStore.needsPrewrite || this.#updater.isFinishing) {
      this.#queueSnapshot();
      return;
    }
    // A busy group needs a second to write a minute of results; applies must not wait for that.
    this.#afterPrewrite = [];
    this.#writing = retryCacheStore.prewrite(this.#updater.appliedIndex).then(() => {
      const behind = this.#afterPrewrite ?? [];
      this.#afterPrewrite = undefined;
      this.#queueSnapshot();
      for (const action of behind) action();
    });
  }

  #queueSnapshot(): void {
    const dropped = (): void => {
      this.#running = false;
      this.#failWaiters(this.#round, new RaftIOException('the state machine failed'));
    };
    // Applies resume as soon as the state machine has captured its state.
    this.#updater.exclusive(
      () =>
        new Promise((captured) => {
          this.#writing = this.#takeLogged(captured).then(captured);
        }),
      dropped,
    );
  }

  /** Records that a leader's snapshot was installed. */
  installed(index: number): void {
    if (index <= this.#lastIndex) return;
    this.#lastIndex = index;
    this.#bytesAt.snapshot = this.#updater.calledBytes;
  }

  /**
   * A failed snapshot is logged and reported to waiting requests; the division continues (spec:
   * consensus 5.1).
   */
  async #takeLogged(captured: () => void): Promise<void> {
    const round = this.#round;
    try {
      await this.#take(captured);
    } catch (error) {
      const advice = diskAdvice(error, this.#deps.storage.rootDirectory);
      this.#deps.logger.log('error', `no snapshot: ${messageOf(error)}${advice}`, { error });
      this.#failWaiters(round, toError(error));
    }
    this.#running = false;
    // Requests that arrived during the write need a snapshot of the later entries.
    if (this.#waiters.length > 0) this.#start();
  }

  #failWaiters(round: number, cause: Error): void {
    const error = new RaftIOException(`no snapshot was taken: ${cause.message}`, { cause });
    for (const waiter of this.#takeWaiters(round)) waiter.done(undefined, error);
  }

  /** Removes and returns the requests made before the snapshot of `round` began. */
  #takeWaiters(round: number): Waiter[] {
    const taken = this.#waiters.filter((waiter) => waiter.round <= round);
    this.#waiters = this.#waiters.filter((waiter) => waiter.round > round);
    return taken;
  }

  async #take(captured: () => void = () => undefined): Promise<void> {
    const { stateMachine, calls, logger, submit } = this.#deps;
    const round = this.#round++;
    const { calledBytes } = this.#updater;
    const index = await this.#takeWithRetryCache(captured);
    for (const waiter of this.#takeWaiters(round)) waiter.done(index, undefined);
    const retentionFileNum = this.#readers > 0 ? -1 : this.#config.retentionFileNum;
    try {
      await calls.run('cleanupOldSnapshots', () =>
        stateMachine.cleanupOldSnapshots(retentionFileNum),
      );
    } catch (error) {
      logger.log('warn', `failed to delete old snapshots: ${messageOf(error)}`, { error });
    }
    if (index <= INVALID_INDEX) return;
    this.#lastIndex = index;
    this.#bytesAt.snapshot = calledBytes;
    logger.log('info', `took a snapshot at ${index}`, withEvent({ code: 'snapshot-taken', index }));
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

  /** Saves the retry cache, then takes the snapshot. After that the log may be purged. */
  async #takeWithRetryCache(captured: () => void): Promise<number> {
    const { stateMachine, calls, engine, retryCacheStore, meter, nowMs } = this.#deps;
    const index = this.#updater.appliedIndex;
    const fromMs = nowMs();
    const term = engine.termAt(index) ?? stateMachine.lastAppliedTermIndex.term;
    try {
      await retryCacheStore.save({ term, index });
      const taken = await calls.run('takeSnapshot', () => takeSnapshotOf(stateMachine, captured));
      this.#check(taken);
      // The snapshot may include entries applied after `captured` was called.
      if (taken > index) {
        await this.#waitForApplied(taken);
        await retryCacheStore.save({ term: engine.termAt(taken) ?? term, index: taken });
      }
      meter.stateMachine.takeSnapshot.record(nowMs() - fromMs);
      return taken;
    } finally {
      await retryCacheStore.saved();
    }
  }

  /** Waits for the applies up to `index`, whose results may arrive after the snapshot is taken. */
  async #waitForApplied(index: number): Promise<void> {
    const { calledIndex } = this.#updater;
    if (index <= calledIndex) {
      await new Promise<void>((done) => {
        this.#awaitedApplies = { index, done };
        this.#checkApplied(this.#awaitedApplies);
      });
    }
    const { appliedIndex } = this.#updater;
    if (index <= appliedIndex) return;
    throw new AssertionFailedError(
      `the snapshot at ${index} is beyond the applied ${appliedIndex}`,
    );
  }

  #checkApplied({ index, done }: { readonly index: number; readonly done: () => void }): void {
    if (this.#updater.appliedIndex < index && !this.#updater.hasFailed) return;
    this.#awaitedApplies = undefined;
    done();
  }

  /** Validates the returned index: the log is purged up to it, so a wrong one would lose data. */
  #check(taken: unknown): void {
    if (!Number.isSafeInteger(taken)) {
      throw new TypeError(`takeSnapshot returned ${taken}: expected the snapshot's index or -1`);
    }
    const known = this.#deps.stateMachine.getLatestSnapshot()?.termIndex.index ?? INVALID_INDEX;
    if ((taken as number) <= known) return;
    throw new AssertionFailedError(
      `takeSnapshot returned ${taken}, but the newest that getLatestSnapshot knows is ${known}`,
    );
  }

  #purge(index: number): void {
    const { engine, commitInfos, nowMs } = this.#deps;
    const term = engine.termAt(index);
    if (term !== undefined) engine.onSnapshotTaken({ term, index }, nowMs());
    const { purgeUptoSnapshotIndex, autoTriggerBytes } = this.#config;
    const upTo = purgeUptoSnapshotIndex ? index : Math.min(index, commitInfos.minimum);
    // The purge gap counts entries, and a few large ones must not stay for that reason.
    const bytes = this.#bytesAt.snapshot - this.#bytesAt.purge;
    const ignoresGap = autoTriggerBytes > 0 && bytes >= autoTriggerBytes;
    if (this.purger.purge(upTo, ignoresGap)) this.#bytesAt.purge = this.#bytesAt.snapshot;
  }
}
