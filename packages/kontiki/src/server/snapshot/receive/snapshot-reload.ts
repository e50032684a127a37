import { AssertionFailedError, toError } from '../../../common/errors.js';
import type { Logger } from '../../../common/logger.js';
import type { RaftEngine } from '../../../core/types.js';
import { AlreadyClosedException } from '../../../protocol/exceptions.js';
import { RaftPeerRole } from '../../../protocol/peer.js';
import type { TermIndex } from '../../../protocol/term-index.js';
import type { VirtualFileSystem } from '../../../runtime/index.js';
import type { StateMachine } from '../../../statemachine/types.js';
import { swapSnapshot } from '../../../storage/index.js';
import type { RaftLog, RaftStorage } from '../../../storage/types.js';
import type { StateMachineCalls } from '../../apply/state-machine-calls.js';
import type { Updater } from '../../apply/updater.js';
import type { GroupStreams } from '../../datastream/group-streams.js';
import type { RetryCacheStore } from '../../retry-cache/retry-cache-store.js';
import { persistCoveredConfiguration } from '../covered-configuration.js';
import type { StateReplacement } from './state-replacement.js';

/** What an install affects besides the log, the engine and the state machine. */
export interface SnapshotReloadHooks {
  readonly updater: Pick<Updater, 'exclusive' | 'reload'>;
  readonly replacement: Pick<StateReplacement, 'accepts' | 'installed' | 'wantedEntries'>;
  /** Resolves when no snapshot is being written, so that the directory can be swapped. */
  snapshotsSettled(): Promise<void>;
  /** Called when entries from `index` on are truncated. */
  truncated(index: number): void;
  generationChanged(generation: number): void;
  /** Called when entries up to `index` will never be applied here (spec: H-26). */
  skipped(index: number): void;
}

/** What `SnapshotReload` uses of its division. */
export interface SnapshotReloadDependencies {
  readonly memberId: string;
  readonly fileSystem: VirtualFileSystem;
  readonly logger: Logger;
  readonly stateMachine: StateMachine;
  readonly calls: Pick<StateMachineCalls, 'run'>;
  readonly dataStreams?: Pick<GroupStreams, 'suspend' | 'resume'> | undefined;
  readonly storage: Pick<
    RaftStorage,
    'persistConfiguration' | 'rootDirectory' | 'stateMachineDirectory' | 'temporaryDirectory'
  >;
  readonly log: Pick<RaftLog, 'installSnapshot' | 'settled' | 'startIndex' | 'truncate'>;
  readonly engine: Pick<
    RaftEngine,
    | 'commitIndex'
    | 'configurationUpTo'
    | 'markConfigurationStale'
    | 'onLogPurged'
    | 'onSnapshotInstalled'
    | 'prepareInstall'
    | 'role'
    | 'setInstalling'
  >;
  readonly retryCacheStore: Pick<RetryCacheStore<object>, 'installed'>;
  nowMs(): number;
  submit(input: () => void): boolean;
}

/**
 * Replaces the state machine's state with a leader's snapshot (spec: consensus 5.5). The order
 * ensures that a crash at any point leaves a consistent log and snapshot: truncate conflicting
 * entries, swap the directory, then purge the covered entries. A failure fails the division, since
 * its state is then unknown; the next start repairs it.
 */
export class SnapshotReload {
  readonly #deps: SnapshotReloadDependencies;
  readonly #hooks: SnapshotReloadHooks;
  #active = false;
  #replacing = false;

  constructor(deps: SnapshotReloadDependencies, hooks: SnapshotReloadHooks) {
    this.#deps = deps;
    this.#hooks = hooks;
  }

  get isActive(): boolean {
    return this.#active;
  }

  /** True while the state machine is paused and cannot be queried. */
  get isReplacing(): boolean {
    return this.#replacing;
  }

  /** Whether a snapshot at `index` would bring nothing that this member lacks. */
  isCovered(index: number): boolean {
    return this.#deps.engine.commitIndex >= index && !this.#hooks.replacement.accepts(index);
  }

  /**
   * Installs the snapshot at `termIndex`, from the directory `received` or as fetched by the state
   * machine. Resolves to false if everything it covers is already committed here, or this server
   * has become the leader.
   */
  install(termIndex: TermIndex, received: string | undefined): Promise<boolean> {
    this.#active = true;
    return new Promise((resolve, reject) => {
      const dropped = (): void => {
        this.#active = false;
        reject(new AlreadyClosedException(`${this.#deps.memberId} has failed`));
      };
      this.#hooks.updater.exclusive(async () => {
        try {
          resolve(await this.#run(termIndex, received));
        } catch (error) {
          reject(toError(error));
          throw error;
        } finally {
          this.#active = false;
        }
      }, dropped);
    });
  }

  /** Runs an action on the engine in a driver step. Rejects if the division is closed. */
  withEngine<T>(action: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      const accepted = this.#deps.submit(() => {
        try {
          resolve(action());
        } catch (error) {
          reject(toError(error));
          throw error;
        }
      });
      if (!accepted) reject(new AlreadyClosedException(`${this.#deps.memberId} is closed`));
    });
  }

  async #run(termIndex: TermIndex, received: string | undefined): Promise<boolean> {
    const { stateMachine, calls, storage, fileSystem, log, logger, engine } = this.#deps;
    const { dataStreams } = this.#deps;
    const { index } = termIndex;
    if (!(await this.withEngine(() => this.#prepare(termIndex)))) return false;
    try {
      await this.#hooks.snapshotsSettled();
      await log.settled();
      const covered = await this.withEngine(() => this.#deps.engine.configurationUpTo(index));
      await persistCoveredConfiguration(this.#deps.storage, covered);
      this.#replacing = true;
      if (dataStreams !== undefined) await dataStreams.suspend();
      await calls.run('pause', () => stateMachine.pause());
      if (received !== undefined) {
        const keepsOld = this.#hooks.replacement.wantedEntries > 0;
        await swapSnapshot({ storage, fs: fileSystem, logger }, received, keepsOld);
      }
      await calls.run('reinitialize', () => stateMachine.reinitialize());
      dataStreams?.resume();
      const loaded = stateMachine.getLatestSnapshot()?.termIndex;
      if (loaded === undefined || loaded.index < index) {
        throw new AssertionFailedError(
          `the state machine loaded the snapshot at ${loaded?.index}, not that at ${index}`,
        );
      }
      await this.#continueAfter(loaded, received !== undefined);
      return true;
    } finally {
      this.#replacing = false;
      await this.withEngine(() => engine.setInstalling(false)).catch(() => undefined);
    }
  }

  /**
   * Handles a snapshot that the state machine fetched and loaded while paused, before it resumes.
   */
  async fetchedInPause(loaded: TermIndex): Promise<void> {
    const covered = await this.withEngine(() => this.#deps.engine.configurationUpTo(loaded.index));
    await persistCoveredConfiguration(this.#deps.storage, covered);
    await this.#continueAfter(loaded, false);
  }

  /** `hasConfiguration` is true if the leader sent the configuration with the snapshot. */
  async #continueAfter(loaded: TermIndex, hasConfiguration: boolean): Promise<void> {
    const { log, logger, engine, retryCacheStore } = this.#deps;
    await retryCacheStore.installed(loaded);
    await this.withEngine(() => {
      this.#loaded(loaded);
      if (!hasConfiguration) engine.markConfigurationStale();
    });
    await log.settled();
    logger.log('info', `installed the snapshot at ${loaded.index}`);
  }

  /** From here on no entries are accepted, so that the commit index stays below the snapshot. */
  #prepare(termIndex: TermIndex): boolean {
    const { engine } = this.#deps;
    // A leader's log already contains every committed entry.
    const isLeader = engine.role === RaftPeerRole.LEADER;
    const isCovered = isLeader || this.isCovered(termIndex.index);
    if (isCovered) {
      engine.setInstalling(false);
      return false;
    }
    engine.setInstalling(true);
    this.#truncateConflicts(termIndex);
    return true;
  }

  /** Truncates the entries that conflict with the snapshot; they were never committed. */
  #truncateConflicts(snapshot: TermIndex): void {
    const { engine, log, nowMs } = this.#deps;
    const truncation = engine.prepareInstall(snapshot, nowMs());
    if (truncation === undefined) return;
    this.#hooks.truncated(truncation.truncateFrom);
    log.truncate(truncation.truncateFrom, truncation.generation);
    this.#hooks.generationChanged(truncation.generation);
  }

  #loaded(snapshot: TermIndex): void {
    const { engine, log, nowMs } = this.#deps;
    this.#replacing = false;
    // A state machine that fetches its own snapshots may have loaded a newer one.
    this.#truncateConflicts(snapshot);
    const generation = engine.onSnapshotInstalled(snapshot, nowMs());
    this.#hooks.generationChanged(generation);
    log.installSnapshot(snapshot.index);
    engine.onLogPurged(log.startIndex);
    this.#hooks.updater.reload(snapshot.index);
    this.#hooks.skipped(snapshot.index);
    this.#hooks.replacement.installed(snapshot.index);
  }
}
