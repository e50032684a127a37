import { messageOf } from '../common/errors.js';
import type { Logger } from '../common/logger.js';
import type { Runtime, Timer } from '../common/runtime.js';
import { SparseWarnings } from '../common/sparse-warnings.js';
import type { VirtualFileSystem } from '../runtime/vfs/types.js';
import { NoSpaceError } from '../storage/errors.js';
import { dirname } from '../storage/paths.js';

const MIB = 2 ** 20;
const POLL_MS = 1000;
/** For as long as other work may fill the disk. */
const GUARD_POLL_MS = 20;

/** What a member keeps free for its Raft log, SQLite's write-ahead log, and deletions. */
const reserveOf = (databaseBytes: number): number =>
  Math.min(1024 * MIB, 32 * MIB + Math.ceil(databaseBytes / 20));

export const mibText = (bytes: number): string => `${Math.round(bytes / MIB)} MiB`;

export interface DiskSpaceOptions {
  readonly fs: VirtualFileSystem;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly path: string;
  /** The last command whose changes are in the files. */
  committedIndex(): number;
  sizes(): { readonly totalBytes: number; readonly unusedBytes: number };
  /** Called after each measurement, with the size of the file. */
  onMeasured(fileBytes: number): void;
}

/** Watches the free space beside a database: after each commit, and once a second. */
export class DiskSpace {
  /** Whether the database has reached the reserve, and so must not grow. */
  isShort = false;
  freeBytes = Number.POSITIVE_INFINITY;
  databaseBytes = 0;
  /** The last command whose changes the latest measurement includes. */
  measuredIndex = -1;
  readonly #options: DiskSpaceOptions;
  readonly #warnings: SparseWarnings;
  /** Work that is aborted when the free space falls below its floor. */
  readonly #guarded = new Map<AbortController, { floorBytes: number; error: Error }>();
  #copyCount = 0;
  /** What the next checkpoint adds to the file. */
  #pendingBytes = 0;
  #measuring: Promise<void> | undefined;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(options: DiskSpaceOptions) {
    this.#options = options;
    this.#warnings = new SparseWarnings(options.logger, options.runtime.clock);
  }

  /** The free space that one more copy needs. */
  get copyBytes(): number {
    const { databaseBytes } = this;
    return databaseBytes + reserveOf(databaseBytes) + this.#pendingBytes;
  }

  /** What one command may take. The rest is for the Raft log, and for errors of the estimate. */
  get roomBytes(): number {
    return Math.max(0, Math.floor(0.75 * (this.freeBytes - this.#pendingBytes)));
  }

  /** Never rejects. */
  measure(): Promise<void> {
    this.#measuring ??= this.#measure()
      .catch((error) => {
        if (!this.#isClosed) this.#warnings.warn(`cannot read the free space: ${messageOf(error)}`);
      })
      .then(() => {
        this.#measuring = undefined;
        this.#timer?.cancel();
        if (this.#isClosed) return;
        this.#timer = this.#options.runtime.timers.schedule(
          this.#guarded.size > 0 ? GUARD_POLL_MS : POLL_MS,
          () => void this.measure(),
          true,
        );
      });
    return this.#measuring;
  }

  /** A measurement that is under way may be from before the latest change. Never rejects. */
  async measureAgain(): Promise<void> {
    await this.#measuring;
    await this.measure();
  }

  /**
   * Rejects with NoSpaceError if the copy would not leave the reserve. The signal of `copy` aborts
   * if something else takes the space meanwhile.
   */
  async forCopy<Result>(copy: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    await this.measureAgain();
    const neededBytes = this.copyBytes + this.#copyCount * this.databaseBytes;
    if (this.freeBytes < neededBytes) {
      throw new NoSpaceError(
        `a copy of the database needs ${mibText(neededBytes)} of free space beside it, and ` +
          `${mibText(this.freeBytes)} are free: enlarge the volume, or delete rows`,
      );
    }
    this.#copyCount++;
    try {
      const text = 'the copy was ended, since the disk has too little free space';
      return await this.guard(new NoSpaceError(text), copy);
    } finally {
      this.#copyCount--;
    }
  }

  /**
   * The signal of `work` aborts, and the result rejects with `error`, when only half the reserve is
   * left, or half of what was free at the beginning if that is less.
   */
  async guard<Result>(
    error: Error,
    work: (signal: AbortSignal) => Promise<Result>,
  ): Promise<Result> {
    const aborter = new AbortController();
    const floorBytes = Math.min(reserveOf(this.databaseBytes), this.freeBytes) / 2;
    this.#guarded.set(aborter, { floorBytes, error });
    void this.measure();
    try {
      return await work(aborter.signal);
    } catch (thrown) {
      throw aborter.signal.aborted ? error : thrown;
    } finally {
      this.#guarded.delete(aborter);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  async #measure(): Promise<void> {
    const { fs, logger, onMeasured, path, sizes } = this.#options;
    const index = this.#options.committedIndex();
    // In this order, a checkpoint between the two makes the space look smaller, and not larger.
    const fileBytes = (await fs.stat(path)).sizeBytes;
    const freeBytes = await fs.freeBytes(dirname(path), true);
    if (this.#isClosed) return;
    const { totalBytes, unusedBytes } = sizes();
    const reserveBytes = reserveOf(totalBytes);
    const isCritical = freeBytes < reserveBytes / 2;
    const isShort = isCritical || freeBytes + fileBytes - totalBytes + unusedBytes < reserveBytes;
    if (isShort && !this.isShort) {
      const text = `only ${mibText(freeBytes)} are free, so the database must not grow`;
      this.#warnings.warn(`${text}: delete rows, or enlarge the volume`);
    } else if (this.isShort && !isShort) logger.log('info', 'the database has room to grow again');
    [this.isShort, this.freeBytes, this.databaseBytes] = [isShort, freeBytes, totalBytes];
    this.#pendingBytes = Math.max(0, totalBytes - fileBytes);
    this.measuredIndex = index;
    for (const [aborter, { floorBytes, error }] of this.#guarded)
      if (freeBytes < floorBytes) aborter.abort(error);
    onMeasured(fileBytes);
  }
}
