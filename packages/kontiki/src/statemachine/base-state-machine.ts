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
import type { StateMachineStreamApi } from './stream-api.js';
import type {
  SnapshotInfo,
  StateMachine,
  StateMachineDataApi,
  StateMachineEvents,
  StateMachineServer,
  TransactionContext,
} from './types.js';

/** A symbol, so that it cannot clash with a member of a user's subclass. @internal */
export const IS_SUPERSEDED = Symbol('isSuperseded');

export interface BaseStateMachineOptions {
  /** Default: the local file system. */
  readonly fs?: VirtualFileSystem;
  readonly logger?: Logger;
  /** Runs asynchronous applies one at a time, in log order. Default: false, so they overlap. */
  readonly sequentialApplies?: boolean;
}

/**
 * A state machine with defaults for everything except `applyTransaction` and `query`. To support
 * snapshots, also implement `takeSnapshot`, which passes the state to `saveSnapshot`, and
 * `restore`, which receives it back.
 *
 * The class tracks the last applied entry for you. To receive events, define the `notify...`
 * methods of StateMachineEvents; if you override one that is defined here, call `super`.
 */
export abstract class BaseStateMachine implements StateMachine, StateMachineEvents {
  readonly sequentialApplies: boolean;
  protected readonly fs: VirtualFileSystem;
  protected readonly logger: Logger;
  #lastApplied: TermIndex = INITIAL_TERM_INDEX;
  /** The last entry in the snapshot being taken; applies may continue meanwhile. */
  #snapshotAt: TermIndex | undefined;
  #server: StateMachineServer | undefined;
  #snapshots: SimpleSnapshotStorage | undefined;

  constructor(options: BaseStateMachineOptions = {}) {
    this.sequentialApplies = options.sequentialApplies ?? false;
    this.fs = options.fs ?? nodeFileSystem();
    this.logger = options.logger ?? NULL_LOGGER;
  }

  abstract applyTransaction(
    context: TransactionContext,
  ): Promise<Uint8Array | undefined> | Uint8Array | undefined;

  abstract query(message: Uint8Array): Promise<Uint8Array> | Uint8Array;

  /** Undefined by default: all data goes through the log. */
  get dataApi(): StateMachineDataApi | undefined {
    return undefined;
  }

  /** None: it takes no data streams. */
  get streamApi(): StateMachineStreamApi | undefined {
    return undefined;
  }

  /** Events are delivered to the state machine itself. */
  get events(): StateMachineEvents {
    return this;
  }

  /**
   * The last entry passed to this state machine. An asynchronous `applyTransaction` for it may
   * still be running, except in `takeSnapshot` before `captured` is called.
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

  /** Loads the latest snapshot. Rejects with StorageCorruptedError on an MD5 mismatch. */
  async initialize(server: StateMachineServer, storage: RaftStorage): Promise<void> {
    if (storage.hasDatabase) {
      throw new SnapshotNotSupportedError(
        `the state in ${storage.rootDirectory} is a database, but this state machine keeps its ` +
          'state in memory: start the one that wrote it',
      );
    }
    this.#server = server;
    this.#snapshots = new SimpleSnapshotStorage(storage.stateMachineDirectory, {
      fs: this.fs,
      logger: this.logger,
    });
    await this.snapshots.removeUnfinished();
    await this.#load();
  }

  pause(): Promise<void> | void {}

  /**
   * Replaces the current state with the newest snapshot on disk; without a snapshot, the state is
   * kept. A state machine that clears its own state must also call `setLastAppliedTermIndex`.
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

  /** Calls `query` if `minIndex` has been applied; otherwise throws StaleReadException. */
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

  /** Records that the state is the one after this entry; (0, -1) is the empty state. */
  protected setLastAppliedTermIndex(termIndex: TermIndex): void {
    this.#lastApplied = termIndex;
  }

  /**
   * Writes a snapshot of the applied state and returns its index, for `takeSnapshot` to return; -1
   * when nothing was applied. Later applies must not change `content`, so call the `captured`
   * callback of `takeSnapshot` after this call, once it has completed or if `content` is a copy. If
   * you call `captured` first, pass `at`: the `lastAppliedTermIndex` at the time of the copy, which
   * must be made while no apply is running.
   *
   * Rejects with InvalidArgumentError when `at` is needed but missing, and with
   * SnapshotNotSupportedError when the content is too large for the default `loadSnapshot`.
   */
  protected async saveSnapshot(
    content: Uint8Array | SnapshotContent,
    at?: TermIndex,
  ): Promise<number> {
    const termIndex = at ?? this.#lastApplied;
    // A snapshot saved under the wrong index would lose entries or apply them twice.
    if (at === undefined && termIndex.index !== (this.#snapshotAt ?? termIndex).index) {
      throw new InvalidArgumentError(
        'entries were applied since `takeSnapshot` began: call `saveSnapshot` before `captured`, ' +
          'or say which entry its content comes after',
      );
    }
    if (termIndex.index < 0) return -1;
    const chunks = content instanceof Uint8Array ? [content] : content;
    const saved = this.#readsAtOnce ? readableAtOnce(chunks, constants.MAX_LENGTH) : chunks;
    await this.snapshots.save(termIndex, saved);
    return termIndex.index;
  }

  /**
   * Loads a snapshot whose MD5 was verified. The default reads the whole file into memory and
   * passes it to `restore`.
   */
  protected async loadSnapshot(snapshot: SnapshotInfo): Promise<void> {
    const file = snapshot.files[0];
    if (file === undefined) return;
    requireReadable(file.sizeBytes, constants.MAX_LENGTH);
    await this.restore(await this.snapshots.read(file));
  }

  /** Replaces the state with the content that was passed to `saveSnapshot`. */
  protected restore(_content: Uint8Array): Promise<void> | void {
    throw new SnapshotNotSupportedError(
      `${this.constructor.name} has a snapshot on disk, but no restore method to read it`,
    );
  }

  /** Whether the state comes from another kind of snapshot than this one. @internal */
  [IS_SUPERSEDED](_snapshot: SnapshotInfo): boolean {
    return false;
  }

  get #readsAtOnce(): boolean {
    return this.loadSnapshot === BaseStateMachine.prototype.loadSnapshot;
  }

  async #load(): Promise<void> {
    const snapshot = await this.snapshots.loadLatest();
    if (snapshot === undefined || this[IS_SUPERSEDED](snapshot)) return;
    // The default verifies the file as it reads it.
    if (!this.#readsAtOnce) for (const file of snapshot.files) await this.snapshots.verify(file);
    await this.loadSnapshot(snapshot);
    this.#lastApplied = snapshot.termIndex;
  }
}

function notInitialized(): StateMachineNotInitializedError {
  return new StateMachineNotInitializedError('the state machine is not initialized yet');
}
