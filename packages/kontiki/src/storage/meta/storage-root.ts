import { hostname } from 'node:os';
import { assert, messageOf } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import type { RaftConfiguration } from '../../protocol/configuration.js';
import { systemCodeOf } from '../../runtime/vfs/errors.js';
import type { FileLock, VirtualFileSystem } from '../../runtime/vfs/types.js';
import { putFile, replaceFile, TEMPORARY_SUFFIX } from '../atomic-file.js';
import { withDiskAdvice } from '../disk-advice.js';
import {
  NoSpaceError,
  StorageExistsError,
  StorageLockedError,
  StorageNotFormattedError,
  StorageUnavailableError,
} from '../errors.js';
import { toUnavailableError } from '../name-error.js';
import { join } from '../paths.js';
import { repairSnapshotSwap } from '../snapshot/snapshot-swap.js';
import { syncAncestors } from '../sync-ancestors.js';
import type { RaftMetadata, RaftStorage, StartupOption, StoredConfiguration } from '../types.js';
import {
  DATABASE_FORMAT,
  encodeMetadata,
  META_FILE,
  type MetaFile,
  RATIS_FORMAT,
  readMetaFile,
} from './raft-meta.js';
import {
  FETCHING_FILE,
  readConfigurationFile,
  readTold,
  removeFileDurably,
  SNAPSHOT_CONFIGURATION_FILE,
  writeConfigurationFile,
  writeSnapshotConfiguration,
} from './raft-meta-conf.js';

const LOCK_FILE = 'in_use.lock';
const LOCK_ATTEMPTS = 5;
const LOCK_PAUSE_MS = 1000;
/** A disk that does not respond within this time is unhealthy. */
const HEALTH_LIMIT_MS = 2000;
const INITIAL_METADATA: RaftMetadata = { term: 0, votedFor: undefined };

/** Informative only, never parsed (spec: storage 1.6). */
const OWNER = `${process.pid}@${hostname()}`;

export interface RootOptions {
  readonly rootDirectory: string;
  readonly freeSpaceMinBytes: number;
  readonly fs: VirtualFileSystem;
  readonly runtime: Runtime;
  readonly logger: Logger;
}

/** The storage root of one group on one volume (spec: storage 1-3). */
export class StorageRoot implements RaftStorage {
  readonly rootDirectory: string;
  readonly currentDirectory: string;
  readonly stateMachineDirectory: string;
  readonly temporaryDirectory: string;
  /** The group had no directory before. */
  readonly isNew: boolean;
  readonly #options: RootOptions;
  readonly #fs: VirtualFileSystem;
  #toldIndex = -1;
  #isFetching = false;
  #stored: MetaFile = { metadata: INITIAL_METADATA, format: RATIS_FORMAT };
  #lock: FileLock | undefined;
  #closing: Promise<void> | undefined;
  /** One check at a time: each call to a hung disk occupies a thread. */
  #healthCheck: Promise<boolean> | undefined;
  /** Writes are executed one at a time, in order. */
  #lastWrite: Promise<void> = Promise.resolve();

  private constructor(options: RootOptions, isNew: boolean) {
    this.#options = options;
    this.isNew = isNew;
    this.#fs = options.fs;
    this.rootDirectory = options.rootDirectory;
    this.currentDirectory = join(options.rootDirectory, 'current');
    this.stateMachineDirectory = join(options.rootDirectory, 'sm');
    this.temporaryDirectory = join(options.rootDirectory, 'tmp');
  }

  /**
   * Formats or recovers a storage root and holds its lock. On failure the lock is released (spec:
   * storage 1.2).
   */
  static async open(options: RootOptions, startup: StartupOption): Promise<StorageRoot> {
    const root = new StorageRoot(options, startup === 'FORMAT');
    try {
      if (startup === 'FORMAT') await root.#formatNew();
      else await root.#recover();
      return root;
    } catch (error) {
      await root.close();
      const named = toUnavailableError(error, `${root.rootDirectory} cannot be used`);
      throw withDiskAdvice(named, root.rootDirectory);
    }
  }

  /** Whether another division or process holds the lock of a storage root. */
  static async isOwnedByOther(options: RootOptions): Promise<boolean> {
    const path = join(options.rootDirectory, LOCK_FILE);
    if (!(await options.fs.exists(path))) return false;
    const lock = await options.fs.tryLock(path, OWNER);
    await lock?.release();
    return lock === undefined;
  }

  get metadata(): RaftMetadata {
    return this.#stored.metadata;
  }

  get hasDatabase(): boolean {
    return this.#stored.format === DATABASE_FORMAT;
  }

  markDatabase(): Promise<void> {
    return this.#inOrder(async () => {
      if (!this.hasDatabase) await this.#writeMetadata(this.metadata, DATABASE_FORMAT);
    });
  }

  persistMetadata(metadata: RaftMetadata): Promise<void> {
    return this.#inOrder(async () => {
      const { term, votedFor } = this.metadata;
      if (metadata.term === term && metadata.votedFor === votedFor) return;
      assert(metadata.term >= term, `the stored term ${term} goes back to ${metadata.term}`);
      assert(metadata.term > term || votedFor === undefined, `the vote of term ${term} changes`);
      await this.#writeMetadata(metadata);
    });
  }

  readConfiguration(): Promise<StoredConfiguration | undefined> {
    return readConfigurationFile(this.#fs, this.currentDirectory, this.#options.logger);
  }

  get toldIndex(): number {
    return this.#toldIndex;
  }

  async readTold(): Promise<RaftConfiguration | undefined> {
    const configuration = await readTold(this.#fs, this.currentDirectory, this.#options.logger);
    this.#toldIndex = configuration?.index ?? -1;
    return configuration;
  }

  persistTold(configuration: RaftConfiguration | undefined): Promise<void> {
    this.#toldIndex = configuration?.index ?? -1;
    return this.#inOrder(() =>
      configuration === undefined
        ? removeFileDurably(this.#fs, this.currentDirectory, SNAPSHOT_CONFIGURATION_FILE)
        : writeSnapshotConfiguration(
            this.#fs,
            this.currentDirectory,
            configuration,
            this.#options.logger,
          ),
    );
  }

  get isFetching(): boolean {
    return this.#isFetching;
  }

  async readFetching(): Promise<boolean> {
    this.#isFetching = await this.#fs.exists(join(this.currentDirectory, FETCHING_FILE));
    return this.#isFetching;
  }

  persistFetching(isFetching: boolean): Promise<void> {
    const { logger } = this.#options;
    return this.#inOrder(async () => {
      if (isFetching === this.#isFetching) return;
      if (isFetching) {
        const nothing = new Uint8Array(0);
        await replaceFile(this.#fs, this.currentDirectory, FETCHING_FILE, nothing, logger);
      } else await removeFileDurably(this.#fs, this.currentDirectory, FETCHING_FILE);
      this.#isFetching = isFetching;
    });
  }

  persistConfiguration(configuration: RaftConfiguration): Promise<void> {
    return this.#inOrder(() =>
      writeConfigurationFile(this.#fs, this.currentDirectory, configuration, this.#options.logger),
    );
  }

  isHealthy(): Promise<boolean> {
    this.#healthCheck ??= this.#isFormatted().finally(() => {
      this.#healthCheck = undefined;
    });
    const check = this.#healthCheck;
    return new Promise((resolve, reject) => {
      const { timers } = this.#options.runtime;
      const timer = timers.schedule(HEALTH_LIMIT_MS, () => resolve(false));
      void check.then(resolve, reject).then(() => timer.cancel());
    });
  }

  close(): Promise<void> {
    this.#closing ??= this.#lastWrite.then(() => this.#lock?.release());
    return this.#closing;
  }

  #isFormatted(): Promise<boolean> {
    return this.#fs.exists(join(this.currentDirectory, META_FILE));
  }

  #inOrder(write: () => Promise<void>): Promise<void> {
    const done = this.#lastWrite.then(() => {
      if (this.#closing !== undefined) {
        throw new StorageUnavailableError(`${this.rootDirectory} is closed`);
      }
      return write().catch((error: unknown) => {
        const action = `${this.currentDirectory} cannot be written`;
        throw toUnavailableError(error, action);
      });
    });
    // The caller handles the failure; the next write is still attempted.
    this.#lastWrite = done.catch(() => undefined);
    return done;
  }

  async #writeMetadata(metadata: RaftMetadata, format = this.#stored.format): Promise<void> {
    const { runtime, logger } = this.#options;
    const content = encodeMetadata(metadata, runtime.clock.wallTimeMs(), format);
    await replaceFile(this.#fs, this.currentDirectory, META_FILE, content, logger);
    this.#stored = { metadata, format };
  }

  async #formatNew(): Promise<void> {
    await this.#makeRoot();
    await this.#checkSpace();
    await this.#takeLock();
    if (await this.#isFormatted()) {
      throw new StorageExistsError(
        `${this.rootDirectory} was formatted by another start meanwhile`,
      );
    }
    await this.#format();
  }

  /** Spec: storage 1.1. */
  async #recover(): Promise<void> {
    await this.#makeRoot();
    await this.#takeLock();
    await this.#checkSpace();
    const temporary = META_FILE + TEMPORARY_SUFFIX;
    const names = await this.#currentNames();
    if (names.includes(temporary)) {
      await this.#fs.unlink(join(this.currentDirectory, temporary));
    }
    if (names.includes(META_FILE)) {
      // A process killed after a rename leaves a directory entry that a power failure could undo,
      // losing a vote.
      await this.#fs.syncDirectory(this.currentDirectory);
      await repairSnapshotSwap({ storage: this, fs: this.#fs, logger: this.#options.logger });
      // Some copy tools omit empty directories.
      await this.#fs.mkdir(this.stateMachineDirectory, { recursive: true });
      this.#stored = await readMetaFile(this.#fs, this.currentDirectory);
      return;
    }
    if (names.some((name) => name !== temporary)) {
      throw new StorageNotFormattedError(`${this.currentDirectory} has files, but no ${META_FILE}`);
    }
    await this.#format();
  }

  async #currentNames(): Promise<string[]> {
    try {
      return (await this.#fs.list(this.currentDirectory)).map(({ name }) => name);
    } catch (error) {
      if (systemCodeOf(error) === 'ENOENT') return [];
      throw error;
    }
  }

  async #makeRoot(): Promise<void> {
    const { rootDirectory, logger } = this.#options;
    let cause: unknown;
    try {
      // Fails when something else has the name.
      await this.#fs.mkdir(rootDirectory, { recursive: true });
      if (await this.#fs.isWritable(rootDirectory)) return;
      // Only a failed write tells a read-only disk from a missing permission.
      const probe = join(rootDirectory, 'probe.tmp');
      await this.#fs.mkdir(probe, { recursive: false });
      await this.#fs.removeTree(probe);
    } catch (error) {
      logger.log('debug', `${rootDirectory} cannot be used`, { error });
      cause = error;
    }
    throw new StorageUnavailableError(
      `${rootDirectory} is not a writable directory` +
        (cause === undefined ? '' : `: ${messageOf(cause)}`),
      { cause },
    );
  }

  async #checkSpace(): Promise<void> {
    const { rootDirectory, freeSpaceMinBytes } = this.#options;
    if ((await this.#fs.freeBytes(rootDirectory)) >= freeSpaceMinBytes) return;
    throw new NoSpaceError(
      `less than ${freeSpaceMinBytes} bytes are free at ${rootDirectory}: free space, ` +
        'or lower raft.server.storage.free-space.min',
    );
  }

  async #format(): Promise<void> {
    await this.#makeEmpty(this.currentDirectory);
    await this.#makeEmpty(this.stateMachineDirectory);
    // The root counts as formatted once raft-meta exists, so the path to it must be durable first.
    // The name raft-meta itself becomes durable with the next file in the directory; until then
    // there is nothing to lose.
    const { logger, runtime } = this.#options;
    const ancestors = syncAncestors(this.#fs, this.rootDirectory, logger);
    await Promise.all([this.#fs.syncDirectory(this.rootDirectory), ancestors]);
    const content = encodeMetadata(INITIAL_METADATA, runtime.clock.wallTimeMs());
    await putFile(this.#fs, this.currentDirectory, META_FILE, content, logger);
  }

  async #makeEmpty(directory: string): Promise<void> {
    try {
      await this.#fs.mkdir(directory, { recursive: false });
    } catch (error) {
      if (systemCodeOf(error) !== 'EEXIST') throw error;
      await this.#fs.removeTree(directory);
      await this.#fs.mkdir(directory, { recursive: false });
    }
  }

  async #takeLock(): Promise<void> {
    const { timers } = this.#options.runtime;
    const path = join(this.rootDirectory, LOCK_FILE);
    for (let attempt = 1; ; attempt++) {
      this.#lock = await this.#fs.tryLock(path, OWNER);
      if (this.#lock !== undefined) return;
      if (attempt === LOCK_ATTEMPTS) break;
      if (attempt === 1) this.#options.logger.log('warn', `waiting for the lock ${path}`);
      await new Promise<void>((resolve) => {
        timers.schedule(LOCK_PAUSE_MS, resolve);
      });
    }
    throw new StorageLockedError(`${this.rootDirectory} is locked${await this.#ownerText(path)}`);
  }

  async #ownerText(path: string): Promise<string> {
    try {
      const content = new TextDecoder().decode(await this.#fs.readFile(path)).trim();
      return content === '' ? ' by another process' : `, last by ${content}`;
    } catch (error) {
      this.#options.logger.log('debug', `${path} cannot be read`, { error });
      return ' by another process';
    }
  }
}
