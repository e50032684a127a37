import { InvalidArgumentError, toError } from '../common/errors.js';
import { INITIAL_TERM_INDEX, INVALID_INDEX, type TermIndex } from '../protocol/term-index.js';
import { StorageCorruptedError } from '../storage/errors.js';
import {
  readDatabasePosition,
  writeDatabasePosition,
} from '../storage/meta/database-position-file.js';
import { join } from '../storage/paths.js';
import type { RaftStorage } from '../storage/types.js';
import { BaseStateMachine, type BaseStateMachineOptions } from './base-state-machine.js';
import { SnapshotNotSupportedError } from './errors.js';
import { addMd5Files, listSnapshotDirectory, snapshotDirectoryName } from './snapshot-directory.js';
import {
  createOrAdopt,
  DURABLE_STATE,
  installCopy,
  recoverCopy,
  stageCopy,
} from './state-directory.js';
import type { SnapshotInfo, StateMachineDurableApi, StateMachineServer } from './types.js';

export interface DurableStateMachineOptions extends Pick<BaseStateMachineOptions, 'fs' | 'logger'> {
  /**
   * A directory of your own for the state, which you create and back up yourself. Such a state
   * machine gets its copies with `fetchCopy`. Default: one in the group's storage directory.
   */
  readonly directory?: string;
}

/**
 * A state machine whose state is durable by itself, as in a database. `applyTransaction` stores the
 * term and index of `context.logEntry` atomically with its changes, and need not fsync. A start
 * then applies only the later entries, a snapshot is a flush, and the state is copied only for a
 * member or a backup that needs it.
 *
 * Applies run one at a time. An error of one stops the member, unless it is a
 * StateMachineException.
 */
export abstract class DurableStateMachine extends BaseStateMachine {
  readonly snapshotsByDefault: boolean = true;
  readonly rejectionsAreFatal: boolean = true;
  readonly durableApi: StateMachineDurableApi = {
    copy: (directory, signal) => this.#copy(directory, signal),
  };
  readonly #ownDirectory: string | undefined;
  readonly #copies = new Map<AbortController, Promise<unknown>>();
  #directory = '';
  #server: StateMachineServer | undefined;
  /** Stores where the state is, if it lies in the storage directory of a server. */
  #record: (position: TermIndex) => Promise<void> = async () => undefined;
  #isOpen = false;
  #flushed: SnapshotInfo | undefined;
  /** The position of the copy that `fetchCopy` has staged. */
  #fetched: TermIndex | undefined;

  constructor({ directory, ...options }: DurableStateMachineOptions = {}) {
    super({ ...options, sequentialApplies: true });
    this.#ownDirectory = directory;
  }

  /**
   * Opens the state in `directory`, and returns the position that is stored in it, or undefined for
   * a new state. It is called at the start, and after a copy has replaced the files.
   */
  protected abstract openState(
    directory: string,
  ): Promise<TermIndex | undefined> | TermIndex | undefined;

  /**
   * Stores `position`, and makes the state survive a power failure: the log is purged up to there.
   * Applies wait until you call `captured`, which is safe as soon as the position is written. An
   * error stops the member.
   */
  protected abstract flushState(position: TermIndex, captured: () => void): Promise<void> | void;

  /** Closes all files of the state. */
  protected abstract closeState(): Promise<void> | void;

  /**
   * Writes a consistent copy of the state into the empty `directory`, and returns the position that
   * is stored in the copy. Another member's `openState` gets these files. Applies go on meanwhile.
   */
  protected copyState(_directory: string, _signal: AbortSignal): Promise<TermIndex> | TermIndex {
    throw new SnapshotNotSupportedError(
      `${this.constructor.name} has no copyState method, so no member can get its state`,
    );
  }

  /**
   * For a state machine that transfers copies itself: return the result from
   * `notifyInstallSnapshotFromLeader`. `write` fills an empty directory with a verified and fsynced
   * copy, and returns its position. The copy then replaces the state atomically.
   */
  protected async fetchCopy(
    write: (directory: string) => Promise<TermIndex | undefined>,
  ): Promise<TermIndex | undefined> {
    this.#fetched = undefined;
    this.#fetched = await write(await stageCopy(this.fs, this.#directory));
    return this.#fetched;
  }

  protected override get server(): StateMachineServer {
    return this.#server ?? super.server;
  }

  override async initialize(server: StateMachineServer, storage: RaftStorage): Promise<void> {
    this.#server = server;
    this.#directory = this.#ownDirectory ?? join(storage.stateMachineDirectory, DURABLE_STATE);
    if (this.#ownDirectory === undefined && storage.markDatabase !== undefined) {
      const { fs, logger } = this;
      const { currentDirectory, hasDatabase } = storage;
      this.#record = (position) => writeDatabasePosition(fs, currentDirectory, position, logger);
      if (!hasDatabase && !(await readDatabasePosition(fs, currentDirectory, logger)))
        await this.#record(INITIAL_TERM_INDEX);
    }
    await recoverCopy(this.fs, this.#directory);
    await this.#open(undefined);
    if (this.#ownDirectory === undefined) await storage.markDatabase?.();
  }

  override pause(): Promise<void> {
    return this.#close();
  }

  override async reinitialize(): Promise<void> {
    const fetched = this.#fetched;
    this.#fetched = undefined;
    const isNewer = fetched !== undefined && fetched.index > this.lastAppliedTermIndex.index;
    if (this.#isOpen && !isNewer) return;
    await this.#close();
    if (isNewer) {
      await this.#record(fetched);
      await installCopy(this.fs, this.#directory);
    }
    await this.#open(isNewer ? fetched : undefined);
  }

  override close(): Promise<void> {
    return this.#close();
  }

  override async takeSnapshot(captured: () => void = () => undefined): Promise<number> {
    const termIndex = this.lastAppliedTermIndex;
    if (termIndex.index < 0) return INVALID_INDEX;
    try {
      await this.flushState(termIndex, captured);
    } catch (error) {
      // After a failed fsync, the next one can succeed although the data is lost.
      this.#server?.fail?.(toError(error));
      throw error;
    }
    await this.#record(termIndex);
    this.#flushed = { termIndex, files: [] };
    return termIndex.index;
  }

  override getLatestSnapshot(): SnapshotInfo | undefined {
    return this.#flushed;
  }

  /** `fetched` is the position of a copy that was just installed. */
  async #open(fetched: TermIndex | undefined): Promise<void> {
    const directory = this.#directory;
    const isManaged = this.#ownDirectory === undefined;
    const adopted = isManaged
      ? await createOrAdopt(this.fs, directory, this.logger, this.#record)
      : undefined;
    const stored = await this.openState(directory);
    this.#isOpen = true;
    try {
      const termIndex = positionOf(stored ?? INITIAL_TERM_INDEX, 'openState');
      const expected = (adopted ?? fetched ?? termIndex).index;
      if (termIndex.index !== expected) {
        const what = `the copy of entry ${expected} opens at entry ${termIndex.index}`;
        throw new StorageCorruptedError(directory, undefined, what);
      }
      this.#flushed = termIndex.index < 0 ? undefined : { termIndex, files: [] };
      this.setLastAppliedTermIndex(termIndex);
    } catch (error) {
      await this.#close();
      throw error;
    }
  }

  async #close(): Promise<void> {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    for (const controller of this.#copies.keys()) controller.abort();
    // Whoever asked for a copy gets its error.
    await Promise.allSettled(this.#copies.values());
    await this.closeState();
  }

  /** The copy has the layout of a multi-file snapshot, which the tools for storage can verify. */
  async #copy(directory: string, signal: AbortSignal): Promise<SnapshotInfo> {
    const unfinished = join(directory, 'unfinished');
    await this.fs.mkdir(unfinished, { recursive: true });
    if (!this.#isOpen) throw new SnapshotNotSupportedError('the state is closed or being replaced');
    const closing = new AbortController();
    const copying = this.copyState(unfinished, AbortSignal.any([signal, closing.signal]));
    const ended = Promise.resolve(copying).finally(() => this.#copies.delete(closing));
    this.#copies.set(closing, ended);
    const termIndex = positionOf(await ended, 'copyState');
    if (termIndex.index < 0) throw new SnapshotNotSupportedError('nothing is applied yet');
    await addMd5Files(this.fs, unfinished, signal);
    const finished = join(directory, snapshotDirectoryName(termIndex));
    await this.fs.rename(unfinished, finished);
    return { termIndex, files: await listSnapshotDirectory(this.fs, finished) };
  }
}

/** Entries are skipped and purged by a position, so a wrong one would lose data. */
function positionOf(returned: unknown, method: string): TermIndex {
  const { term, index } = Object(returned) as TermIndex;
  if (Number.isSafeInteger(term) && Number.isSafeInteger(index) && index >= INVALID_INDEX) {
    return { term, index };
  }
  throw new InvalidArgumentError(`${method} must return { term, index }, both as whole numbers`);
}
