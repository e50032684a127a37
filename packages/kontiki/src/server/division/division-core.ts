import { AssertionFailedError, messageOf, toError } from '../../common/errors.js';
import type { RaftConfiguration } from '../../protocol/configuration.js';
import { ServerNotReadyException } from '../../protocol/exceptions.js';
import { RaftPeerRole } from '../../protocol/peer.js';
import type { DataStore } from '../apply/data-store.js';
import { createContext, DivisionComponents, type PausePoint } from './division-components.js';
import type { CoreEnvironment, DivisionContext } from './division-context.js';
import type { OpenedDivision } from './division-open.js';
import { DivisionWork } from './division-work.js';
import { Driver } from './driver.js';
import { EngineEvents } from './engine-events.js';

/** A running division: starts, pauses, resumes and stops its components. */
export class DivisionCore {
  readonly parts: DivisionContext;
  readonly components: DivisionComponents;
  readonly events: EngineEvents;
  readonly #snapshotIndex: number;
  readonly #dataStore: DataStore | undefined;
  readonly #driver: Driver;
  #pausedAt: PausePoint | undefined;

  constructor(environment: CoreEnvironment, opened: OpenedDivision) {
    this.#snapshotIndex = opened.snapshotIndex;
    this.#dataStore = opened.dataStore;
    this.#driver = new Driver(opened.engine, environment.runtime, environment.scheduler);
    this.parts = createContext(environment, opened, this.#driver);
    this.components = new DivisionComponents(this.parts, opened, () => this.#pausedAt);
    this.events = new EngineEvents(this.parts, this.components, environment);
    this.#driver.attach(new DivisionWork(this.parts, this.components, this.events));
  }

  /** Counts of pending operations by kind; all 0 when the division is idle (spec: I-23). */
  get outstanding(): Readonly<Record<string, number>> {
    return {
      writes: this.components.writes.size,
      permits:
        this.parts.engine.role === RaftPeerRole.LEADER ? this.components.writes.limits.elements : 0,
      transactions: this.components.transactions.size,
      reads: this.components.reads.size,
      watches: this.components.watches.size,
    };
  }

  start(): void {
    const { engine, log, nowMs, commitInfos, selfId, operatorLog } = this.parts;
    const { startIndex, lastIndex } = log;
    const term = engine.currentTerm;
    operatorLog.opened({ term, startIndex, lastIndex, snapshotIndex: this.#snapshotIndex });
    // A server whose removal is not committed finds its own addresses in an earlier configuration.
    const known: RaftConfiguration[] = [];
    let one: RaftConfiguration | undefined = engine.configuration;
    for (; one !== undefined; one = engine.configurationUpTo(one.index - 1)) known.unshift(one);
    for (const configuration of known) commitInfos.setConfiguration(configuration);
    this.components.backupCopies.start();
    this.#driver.submit(() => {
      engine.start(nowMs());
      engine.onApplied(this.components.updater.appliedIndex, nowMs());
      this.components.updater.setCommitIndex(engine.commitIndex);
      commitInfos.update(selfId, engine.commitIndex);
    });
  }

  /**
   * Pauses the state machine once no apply is in flight, and stops applying entries (spec:
   * consensus 1.6). Rejects if the state machine throws or the division fails first.
   */
  pause(): Promise<void> {
    const { engine, stateMachine, calls, submit, nowMs, memberId } = this.parts;
    const { snapshots, updater } = this.components;
    submit(() => engine.setPaused(true, nowMs()));
    return new Promise((resolve, reject) => {
      const job = async (): Promise<void> => {
        try {
          await snapshots.settled();
          await this.#holdData();
          this.#pausedAt = { index: updater.calledIndex, isPaused: true };
          await calls.run('pause', () => stateMachine.pause());
          updater.pause();
          resolve();
        } catch (error) {
          reject(toError(error));
          throw error;
        }
      };
      const dropped = (): void => reject(new ServerNotReadyException(`${memberId} closes`));
      snapshots.whenQueued(() => updater.exclusive(job, dropped));
    });
  }

  /** State machine data may be unavailable while the state machine is paused. */
  async #holdData(): Promise<void> {
    const { log } = this.parts;
    if (this.#dataStore === undefined) return;
    // Composed requests reach the log one at a time, so wait until none is left.
    do await log.settled();
    while (log.pendingEntries > 0);
    await this.#dataStore.hold();
    if (this.parts.dataStreams !== undefined) await this.parts.dataStreams.suspend();
  }

  /**
   * Reinitializes a paused state machine from disk and reapplies the later entries (spec: consensus
   * 1.6). Rejects if the state machine throws.
   */
  async resume(): Promise<void> {
    const { engine, stateMachine, calls, log, nowMs } = this.parts;
    await calls.run('reinitialize', () => stateMachine.reinitialize());
    this.#dataStore?.release();
    this.parts.dataStreams?.resume();
    const { index } = stateMachine.lastAppliedTermIndex;
    const snapshot = stateMachine.getLatestSnapshot()?.termIndex;
    if (snapshot?.index === index && index > this.components.updater.appliedIndex) {
      await this.components.installs.fetchedInPause(snapshot);
    }
    if (index + 1 < log.startIndex) {
      const text = `the state machine is at ${index}, the log begins at ${log.startIndex}`;
      throw new AssertionFailedError(text);
    }
    this.components.updater.resume(index);
    if (this.#pausedAt !== undefined) this.#pausedAt = { ...this.#pausedAt, isPaused: false };
    this.#driver.submit(() => engine.setPaused(false, nowMs()));
  }

  /**
   * Stops all work: fails pending requests and applies the committed entries (spec: consensus 1.4).
   * The final snapshot is taken through `withSnapshotPermit`.
   */
  async stop(
    isRemoval: boolean,
    withSnapshotPermit: (take: () => Promise<void>) => Promise<void>,
    skipsSnapshot: boolean,
  ): Promise<void> {
    const { appenders, appends, installs, membership, readBase, reads } = this.components;
    const { backupCopies, snapshots, snapshotSource, updater, votes, writes } = this.components;
    this.events.close();
    writes.close();
    appenders.stopAll();
    appends.failAll();
    votes.failAll();
    membership.failAll();
    reads.failAll();
    // Do this before waiting for snapshot installs: a paused state machine would block them.
    const applied = new Promise<void>((resolve) => {
      snapshots.whenQueued(() => updater.finish(resolve));
    });
    const { reports, replacement } = this.components;
    await Promise.all(
      [installs, backupCopies, reports, this.parts.identity].map((one) => one?.close()),
    );
    replacement.abort('it is closing');
    await applied;
    readBase.flush();
    await snapshots.settled();
    await this.parts.calls.settled();
    await snapshotSource.settled();
    reads.failQueries();
    this.#driver.close();
    try {
      await withSnapshotPermit(() => snapshots.atStop(isRemoval, skipsSnapshot));
    } catch (error) {
      this.parts.logger.log('error', `no snapshot was taken on close: ${messageOf(error)}`, {
        error,
      });
    }
  }

  /** Wakes the driver because the engine's deadline changed without an input. */
  wakeNow(): void {
    this.#driver.wakeNow();
  }
}
