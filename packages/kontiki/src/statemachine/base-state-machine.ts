import { constants } from 'node:buffer';
import { InvalidArgumentError } from '../common/errors.js';
import type { Logger } from '../common/logger.js';
import { NULL_LOGGER } from '../common/logger.js';
import type { StateMachineBody } from '../proto/wire/types.js';
import { StaleReadException } from '../protocol/exceptions.js';
import { INITIAL_TERM_INDEX, type TermIndex } from '../protocol/term-index.js';
import { nodeFileSystem } from '../runtime/vfs/node-file-system.js';
import type { VirtualFileSystem } from '../runtime/vfs/types.js';
import type { RaftStorage } from '../storage/types.js';
import { SnapshotNotSupportedError, StateMachineNotInitializedError } from './errors.js';
import { SimpleSnapshotStorage } from './simple-snapshot-storage.js';
import { readableAtOnce, requireReadable, type SnapshotContent } from './snapshot-content.js';
import type {
  SnapshotInfo,
  StateMachine,
  StateMachineDataApi,
  StateMachineEvents,
  StateMachineServer,
  TransactionContext,
} from './types.js';

export interface BaseStateMachineOptions {
  /** Default: the file system of the machine. */
  readonly fs?: VirtualFileSystem;
  readonly logger?: Logger;
}

/**
 * A state machine with defaults for everything but `applyTransaction` and `query`. With snapshots
 * it needs two methods more: `takeSnapshot`, which hands the state to `saveSnapshot`, and
 * `restore`, which gets it back.
 *
 * It keeps track of what was applied by itself. To hear of events, declare the `notify...` methods
 * of StateMachineEvents; one that overrides a method that is here calls that too.
 */
export abstract class BaseStateMachine implements StateMachine, StateMachineEvents {
  protected readonly fs: VirtualFileSystem;
  protected readonly logger: Logger;
  #lastApplied: TermIndex = INITIAL_TERM_INDEX;
  /** What the snapshot holds that is being taken; applies may go on meanwhile. */
  #snapshotAt: TermIndex | undefined;
  #server: StateMachineServer | undefined;
  #snapshots: SimpleSnapshotStorage | undefined;

  constructor(options: BaseStateMachineOptions = {}) {
    this.fs = options.fs ?? nodeFileSystem();
    this.logger = options.logger ?? NULL_LOGGER;
  }

  abstract applyTransaction(
    context: TransactionContext,
  ): Promise<Uint8Array | undefined> | Uint8Array | undefined;

  abstract query(message: Uint8Array): Promise<Uint8Array> | Uint8Array;

  /** None: all data goes through the log. */
  get dataApi(): StateMachineDataApi | undefined {
    return undefined;
  }

  /** The machine itself. */
  get events(): StateMachineEvents {
    return this;
  }

  /**
   * The last entry that was handed to this machine. An asynchronous `applyTransaction` of it may
   * still run, except in `takeSnapshot` before `captured` is called.
   */
  get lastAppliedTermIndex(): TermIndex {
    return this.#lastApplied;
  }

  /**
   * The server that runs this machine. Throws StateMachineNotInitializedError before `initialize`.
   */
  protected get server(): StateMachineServer {
    if (this.#server === undefined) throw notInitialized();
    return this.#server;
  }

  /** Snapshot files of this machine. Throws StateMachineNotInitializedError before `initialize`. */
  protected get snapshots(): SimpleSnapshotStorage {
    if (this.#snapshots === undefined) throw notInitialized();
    return this.#snapshots;
  }

  /** Loads the latest snapshot. Rejects with StorageCorruptedError when its MD5 does not fit. */
  async initialize(server: StateMachineServer, storage: RaftStorage): Promise<void> {
    this.#server = server;
    this.#snapshots = new SimpleSnapshotStorage(storage.stateMachineDirectory, {
      fs: this.fs,
      logger: this.logger,
    });
    await this.#load();
  }

  pause(): Promise<void> | void {}

  /**
   * Loads the newest snapshot on disk, in place of the present state, which stays when there is
   * none. A machine that drops its state by itself calls `setLastAppliedTermIndex` too.
   */
  async reinitialize(): Promise<void> {
    await this.#load();
  }

  close(): Promise<void> | void {}

  /** Writes no snapshot; override it to call `saveSnapshot`. */
  takeSnapshot(_captured?: () => void): Promise<number> | number {
    return -1;
  }

  getLatestSnapshot(): SnapshotInfo | undefined {
    return this.#snapshots?.latest;
  }

  async cleanupOldSnapshots(retentionCount: number): Promise<void> {
    await this.#snapshots?.cleanup(retentionCount);
  }

  /** Like `query`, once `minIndex` is applied; before that it fails with StaleReadException. */
  queryStale(message: Uint8Array, minIndex: number): Promise<Uint8Array> | Uint8Array {
    const { index } = this.#lastApplied;
    if (index < minIndex) {
      throw new StaleReadException(
        `Unable to serve stale-read due to last applied index = ${index} < min = ${minIndex}`,
      );
    }
    return this.query(message);
  }

  startTransaction(_context: TransactionContext): Promise<void> | void {}

  preAppendTransaction(_context: TransactionContext): void {}

  cancelTransaction(_context: TransactionContext): void {}

  applyTransactionSerial(context: TransactionContext): void {
    const entry = context.logEntry;
    if (entry !== undefined) this.notifyTermIndexUpdated(entry.term, entry.index);
  }

  notifyTermIndexUpdated(term: number, index: number): void {
    if (index > this.#lastApplied.index) this.#lastApplied = { term, index };
  }

  notifySnapshotBegins(): void {
    this.#snapshotAt = this.#lastApplied;
  }

  notifySnapshotEnds(): void {
    this.#snapshotAt = undefined;
  }

  toStateMachineLogEntryString(body: StateMachineBody): string {
    return `${body.logData.length} bytes`;
  }

  /** The state is the one after this entry; (0, -1) is the empty one. */
  protected setLastAppliedTermIndex(termIndex: TermIndex): void {
    this.#lastApplied = termIndex;
  }

  /**
   * Writes the state after everything applied, and returns its index for `takeSnapshot`; -1 when
   * nothing was applied. The content must not change with the next apply when applies go on
   * meanwhile: call `captured` of `takeSnapshot` behind this when it is complete, or a copy.
   * Whoever calls that first has to say by `at` which entry the content comes after: the
   * `lastAppliedTermIndex` of when it was copied, which has to be while no apply is running.
   *
   * Rejects with InvalidArgumentError when that is missing, with SnapshotNotSupportedError when the
   * content is more than the default `loadSnapshot` can read.
   */
  protected async saveSnapshot(
    content: Uint8Array | SnapshotContent,
    at?: TermIndex,
  ): Promise<number> {
    const termIndex = at ?? this.#lastApplied;
    // Under a wrong place, entries would be lost, or applied twice.
    if (at === undefined && termIndex.index !== (this.#snapshotAt ?? termIndex).index) {
      throw new InvalidArgumentError(
        'entries were applied since `takeSnapshot` began: call `saveSnapshot` before `captured`, ' +
          'or say which entry its content comes after',
      );
    }
    if (termIndex.index < 0) return -1;
    const pieces = content instanceof Uint8Array ? [content] : content;
    const isReadAtOnce = this.loadSnapshot === BaseStateMachine.prototype.loadSnapshot;
    const saved = isReadAtOnce ? readableAtOnce(pieces, constants.MAX_LENGTH) : pieces;
    await this.snapshots.save(termIndex, saved);
    return termIndex.index;
  }

  /**
   * Reads a snapshot from its file. The default takes it as one piece and hands it to `restore`.
   */
  protected async loadSnapshot(snapshot: SnapshotInfo): Promise<void> {
    const file = snapshot.files[0];
    if (file === undefined) return;
    requireReadable(file.sizeBytes, constants.MAX_LENGTH);
    await this.restore(await this.snapshots.read(file));
  }

  /** Replaces the state by what `saveSnapshot` was given. */
  protected restore(_content: Uint8Array): Promise<void> | void {
    throw new SnapshotNotSupportedError(
      `${this.constructor.name} has a snapshot on disk, but no restore method to read it`,
    );
  }

  async #load(): Promise<void> {
    const snapshot = await this.snapshots.loadLatest();
    if (snapshot === undefined) return;
    await this.loadSnapshot(snapshot);
    this.#lastApplied = snapshot.termIndex;
  }
}

function notInitialized(): StateMachineNotInitializedError {
  return new StateMachineNotInitializedError('the state machine is not initialized yet');
}
