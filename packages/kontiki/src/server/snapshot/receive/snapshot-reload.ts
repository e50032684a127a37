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
import type { RetryCacheStore } from '../../retry-cache/retry-cache-store.js';
import { persistCoveredConfiguration } from '../covered-configuration.js';

/** What putting a snapshot in place touches beside log, engine and state machine. */
export interface SnapshotReloadHooks {
  readonly updater: Pick<Updater, 'exclusive' | 'reload'>;
  /** Resolves when no snapshot is being written: the directory is swapped then. */
  snapshotsSettled(): Promise<void>;
  /** Entries from `index` on are cut from the log. */
  truncated(index: number): void;
  generationChanged(generation: number): void;
  /** Entries up to `index` are never applied here (spec: H-26). */
  skipped(index: number): void;
}

/** What `SnapshotReload` uses of its division. */
export interface SnapshotReloadDependencies {
  readonly memberId: string;
  readonly fileSystem: VirtualFileSystem;
  readonly logger: Logger;
  readonly stateMachine: StateMachine;
  readonly calls: Pick<StateMachineCalls, 'run'>;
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
 * Puts a snapshot of the leader in place of the state machine's state (spec: consensus 5.5). The
 * order is such that a crash at any point leaves a log and a snapshot that fit: first goes what
 * contradicts the snapshot, then the directory is swapped, then the log lets go of what is covered.
 * A failure on the way loses the division: its state is not known any more; the next start repairs.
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

  /** The state machine is paused: it has no state that could be asked for. */
  get isReplacing(): boolean {
    return this.#replacing;
  }

  /**
   * Installs the snapshot at `termIndex`: the one in the directory `received`, or one that the
   * state machine has fetched by itself. False when everything it covers is committed here already,
   * or this server leads by now.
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

  /** Does something with the engine in its turn. Rejects when the division is closed. */
  inTurn<T>(action: () => T): Promise<T> {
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
    const { index } = termIndex;
    if (!(await this.inTurn(() => this.#prepare(termIndex)))) return false;
    try {
      await this.#hooks.snapshotsSettled();
      await log.settled();
      const covered = await this.inTurn(() => this.#deps.engine.configurationUpTo(index));
      await persistCoveredConfiguration(this.#deps.storage, covered);
      this.#replacing = true;
      await calls.run('pause', () => stateMachine.pause());
      if (received !== undefined) {
        await swapSnapshot({ storage, fs: fileSystem, logger }, received);
      }
      await calls.run('reinitialize', () => stateMachine.reinitialize());
      const loaded = stateMachine.getLatestSnapshot()?.termIndex;
      if (loaded === undefined || loaded.index < index) {
        throw new AssertionFailedError(
          `the state machine loaded the snapshot at ${loaded?.index}, not that at ${index}`,
        );
      }
      await this.#goOnBehind(loaded, received !== undefined);
      return true;
    } finally {
      this.#replacing = false;
      await this.inTurn(() => engine.setInstalling(false)).catch(() => undefined);
    }
  }

  /**
   * A paused state machine has loaded a snapshot that it has fetched by itself, and is not resumed
   * yet.
   */
  async fetchedInPause(loaded: TermIndex): Promise<void> {
    const covered = await this.inTurn(() => this.#deps.engine.configurationUpTo(loaded.index));
    await persistCoveredConfiguration(this.#deps.storage, covered);
    await this.#goOnBehind(loaded, false);
  }

  /** `hasMembers`: the members were told with the snapshot. */
  async #goOnBehind(loaded: TermIndex, hasMembers: boolean): Promise<void> {
    const { log, logger, engine, retryCacheStore } = this.#deps;
    await retryCacheStore.installed(loaded);
    await this.inTurn(() => {
      this.#loaded(loaded);
      if (!hasMembers) engine.markConfigurationStale();
    });
    await log.settled();
    logger.log('info', `installed the snapshot at ${loaded.index}`);
  }

  /** From here on no entries are taken, so that the commit index stays below the snapshot. */
  #prepare(termIndex: TermIndex): boolean {
    const { engine } = this.#deps;
    // A leader has all that is committed in its log.
    const isLeader = engine.role === RaftPeerRole.LEADER;
    const isCovered = isLeader || engine.commitIndex >= termIndex.index;
    if (isCovered) {
      engine.setInstalling(false);
      return false;
    }
    engine.setInstalling(true);
    this.#cutFor(termIndex);
    return true;
  }

  /** What contradicts the snapshot was never committed. */
  #cutFor(snapshot: TermIndex): void {
    const { engine, log, nowMs } = this.#deps;
    const cut = engine.prepareInstall(snapshot, nowMs());
    if (cut === undefined) return;
    this.#hooks.truncated(cut.truncateFrom);
    log.truncate(cut.truncateFrom, cut.generation);
    this.#hooks.generationChanged(cut.generation);
  }

  #loaded(snapshot: TermIndex): void {
    const { engine, log, nowMs } = this.#deps;
    this.#replacing = false;
    // A state machine that fetches by itself may have a newer one by now.
    this.#cutFor(snapshot);
    const generation = engine.onSnapshotInstalled(snapshot, nowMs());
    this.#hooks.generationChanged(generation);
    log.installSnapshot(snapshot.index);
    engine.onLogPurged(log.startIndex);
    this.#hooks.updater.reload(snapshot.index);
    this.#hooks.skipped(snapshot.index);
  }
}
