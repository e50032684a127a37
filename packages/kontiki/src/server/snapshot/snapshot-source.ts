import { messageOf } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import { RaftIOException } from '../../protocol/exceptions.js';
import type { VirtualFileSystem } from '../../runtime/index.js';
import type {
  SnapshotInfo,
  StateMachine,
  StateMachineDurableApi,
} from '../../statemachine/types.js';
import { copyDirectory } from '../../storage/snapshot/snapshot-swap.js';
import type { RaftStorage } from '../../storage/types.js';
import type { StateMachineCalls } from '../apply/state-machine-calls.js';
import type { RetryCacheStore } from '../retry-cache/retry-cache-store.js';
import { OPEN_FILES_MAX } from './send/snapshot-sender.js';
import type { Snapshots } from './take.js';

/** The files that bring a member or a backup to a position of the log. */
export interface OutgoingSnapshot {
  readonly snapshot: SnapshotInfo;
  /** The directory that stands for the receiver's state machine directory. */
  readonly directory: string;
  readonly retryCacheFile: string | undefined;
}

/** What `SnapshotSource` uses of its division. */
export interface SnapshotSourceDependencies {
  readonly memberId: string;
  readonly fileSystem: VirtualFileSystem;
  readonly logger: Logger;
  readonly stateMachine: StateMachine;
  readonly calls: Pick<StateMachineCalls, 'run'>;
  readonly storage: Pick<RaftStorage, 'stateMachineDirectory' | 'temporaryDirectory'>;
  readonly retryCacheStore: Pick<RetryCacheStore<object>, 'fileFor'>;
  submit(input: () => void): boolean;
}

type OwnSnapshots = Pick<Snapshots, 'request' | 'holdFiles' | 'replaceCorrupted'>;

function whenAborted(signal: AbortSignal, action: () => void): void {
  if (signal.aborted) action();
  else signal.addEventListener('abort', action, { once: true });
}

/** Supplies the latest snapshot, or a new copy of a state that is durable by itself. */
export class SnapshotSource {
  readonly #deps: SnapshotSourceDependencies;
  readonly #snapshots: OwnSnapshots;
  #removals: Promise<unknown> = Promise.resolve();
  #copyCount = 0;

  constructor(deps: SnapshotSourceDependencies, snapshots: OwnSnapshots) {
    this.#deps = deps;
    this.#snapshots = snapshots;
  }

  get hasSnapshot(): boolean {
    const { stateMachine } = this.#deps;
    const latest = stateMachine.getLatestSnapshot();
    return (
      latest !== undefined && (stateMachine.durableApi !== undefined || latest.files.length > 0)
    );
  }

  /**
   * The files stay until `signal` aborts, which the caller must do in the end. With `isCurrent`
   * they hold all that is applied now.
   */
  async open(signal: AbortSignal, isCurrent: boolean): Promise<OutgoingSnapshot> {
    const { stateMachine, retryCacheStore } = this.#deps;
    const { durableApi } = stateMachine;
    if (isCurrent) await this.#takeSnapshot(signal);
    const found = durableApi ? await this.#copy(durableApi, signal) : this.#latest(signal);
    const retryCacheFile = await retryCacheStore.fileFor(found.snapshot.termIndex.index);
    return { ...found, retryCacheFile };
  }

  /** The snapshot at `index` cannot be sent as it is. */
  corrupted(index: number): void {
    this.#deps.submit(() => this.#snapshots.replaceCorrupted(index));
  }

  /** Resolves when the copies whose signals have aborted are removed. */
  async settled(): Promise<void> {
    await this.#removals;
  }

  #latest(signal: AbortSignal): Omit<OutgoingSnapshot, 'retryCacheFile'> {
    const { stateMachine, storage, memberId } = this.#deps;
    const snapshot = stateMachine.getLatestSnapshot();
    if (snapshot === undefined || snapshot.files.length === 0) {
      throw new RaftIOException(`${memberId} has no snapshot that could be sent`);
    }
    if (snapshot.files.length > OPEN_FILES_MAX) whenAborted(signal, this.#snapshots.holdFiles());
    return { snapshot, directory: storage.stateMachineDirectory };
  }

  async #copy(
    api: StateMachineDurableApi,
    signal: AbortSignal,
  ): Promise<Omit<OutgoingSnapshot, 'retryCacheFile'>> {
    const { calls, storage, fileSystem, logger } = this.#deps;
    signal.throwIfAborted();
    const directory = copyDirectory(storage, String(++this.#copyCount));
    const copying = calls.run('durableApi.copy', () => api.copy(directory, signal));
    whenAborted(signal, () => {
      const removed = Promise.allSettled([copying])
        .then(() => fileSystem.removeTree(directory))
        .catch((error) => logger.log('warn', `cannot remove ${directory}: ${messageOf(error)}`));
      this.#removals = Promise.all([this.#removals, removed]).then(() => undefined);
    });
    const snapshot = await copying;
    // This saves the results of all writes that the copy holds.
    if (api.findReply === undefined) await this.#takeSnapshot(signal);
    return { snapshot, directory };
  }

  #takeSnapshot(signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const isOpen = this.#deps.submit(() =>
        this.#snapshots.request(1, 0, (_index, error) => (error ? reject(error) : resolve())),
      );
      if (!isOpen) reject(new RaftIOException(`${this.#deps.memberId} is closed`));
    });
  }
}
