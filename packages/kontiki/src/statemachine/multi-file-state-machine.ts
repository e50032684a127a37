import { InvalidArgumentError } from '../common/errors.js';
import { INVALID_INDEX, type TermIndex } from '../protocol/term-index.js';
import type { RaftStorage } from '../storage/types.js';
import { BaseStateMachine, IS_SUPERSEDED } from './base-state-machine.js';
import { StateMachineNotInitializedError } from './errors.js';
import { type MultiFileSnapshot, MultiFileSnapshotStorage } from './multi-file-snapshot-storage.js';
import type { SnapshotFileSources } from './snapshot-directory.js';
import type { SnapshotInfo, StateMachineServer } from './types.js';

/**
 * A `BaseStateMachine` whose snapshots consist of several files. Implement `takeSnapshot`, which
 * passes the files to `saveSnapshotFiles`, and `restoreFiles`, which receives them back. If the
 * newest snapshot is a single file from `saveSnapshot`, it still goes to `restore`.
 */
export abstract class MultiFileStateMachine extends BaseStateMachine {
  #storage: MultiFileSnapshotStorage | undefined;
  /** The last applied index when the running `takeSnapshot` began. */
  #snapshotIndex: number | undefined;

  /** Loads the latest snapshot. Rejects with StorageCorruptedError on an MD5 mismatch. */
  override async initialize(server: StateMachineServer, storage: RaftStorage): Promise<void> {
    const { fs, logger } = this;
    this.#storage = new MultiFileSnapshotStorage(storage.stateMachineDirectory, { fs, logger });
    await this.#load(() => super.initialize(server, storage));
  }

  override async reinitialize(): Promise<void> {
    await this.#load(() => super.reinitialize());
  }

  override getLatestSnapshot(): SnapshotInfo | undefined {
    const single = super.getLatestSnapshot();
    return this.#superseding(single) ?? single;
  }

  override async cleanupOldSnapshots(retentionCount: number): Promise<void> {
    await super.cleanupOldSnapshots(retentionCount);
    await this.#storage?.cleanup(retentionCount);
  }

  override notifySnapshotBegins(): void {
    super.notifySnapshotBegins();
    this.#snapshotIndex = this.lastAppliedTermIndex.index;
  }

  override notifySnapshotEnds(): void {
    super.notifySnapshotEnds();
    this.#snapshotIndex = undefined;
  }

  /**
   * Like `saveSnapshot`, for several files: writes them as one snapshot and returns its index, or
   * -1 when nothing was applied. The same rules apply to `captured` and `at`. Rejects with
   * InvalidArgumentError when `at` is needed but missing, and like `MultiFileSnapshotStorage.save`.
   */
  protected async saveSnapshotFiles(files: SnapshotFileSources, at?: TermIndex): Promise<number> {
    const termIndex = at ?? this.lastAppliedTermIndex;
    if (at === undefined && termIndex.index !== (this.#snapshotIndex ?? termIndex.index)) {
      throw new InvalidArgumentError(
        'entries were applied since `takeSnapshot` began: call `saveSnapshotFiles` before ' +
          '`captured`, or pass the last entry that the files include',
      );
    }
    if (termIndex.index < 0) return INVALID_INDEX;
    await this.#requireStorage().save(termIndex, files);
    return termIndex.index;
  }

  /** Replaces the whole state with a snapshot whose checksums have been verified. */
  protected abstract restoreFiles(snapshot: MultiFileSnapshot): Promise<void> | void;

  /** @internal */
  override [IS_SUPERSEDED](snapshot: SnapshotInfo): boolean {
    return this.#superseding(snapshot) !== undefined;
  }

  async #load(loadSingleFile: () => Promise<void>): Promise<void> {
    const storage = this.#requireStorage();
    await storage.loadLatest();
    await loadSingleFile();
    const snapshot = this.#superseding(this.snapshots.latest);
    if (snapshot === undefined) return;
    await storage.verify(snapshot);
    await this.restoreFiles(snapshot);
    this.setLastAppliedTermIndex(snapshot.termIndex);
  }

  /** The latest multi-file snapshot, unless `single` is newer. */
  #superseding(single: SnapshotInfo | undefined): MultiFileSnapshot | undefined {
    const latest = this.#storage?.latest;
    const singleIndex = single?.termIndex.index ?? INVALID_INDEX;
    return latest !== undefined && latest.termIndex.index >= singleIndex ? latest : undefined;
  }

  #requireStorage(): MultiFileSnapshotStorage {
    if (this.#storage !== undefined) return this.#storage;
    throw new StateMachineNotInitializedError('the state machine is not initialized yet');
  }
}
