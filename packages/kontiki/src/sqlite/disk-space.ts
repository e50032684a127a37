import { messageOf } from '../common/errors.js';
import type { Logger } from '../common/logger.js';
import type { Runtime, Timer } from '../common/runtime.js';
import { SparseWarnings } from '../common/sparse-warnings.js';
import type { VirtualFileSystem } from '../runtime/vfs/types.js';
import { NoSpaceError } from '../storage/errors.js';
import { dirname } from '../storage/paths.js';

const MIB = 2 ** 20;
const POLL_MS = 1000;

/** What a member keeps free for its Raft log, SQLite's write-ahead log, and deletions. */
export const reserveOf = (databaseBytes: number): number =>
  Math.min(1024 * MIB, 32 * MIB + Math.ceil(databaseBytes / 20));

const mibText = (bytes: number): string => `${Math.round(bytes / MIB)} MiB`;

export interface DiskSpaceOptions {
  readonly fs: VirtualFileSystem;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly path: string;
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
  readonly #options: DiskSpaceOptions;
  readonly #warnings: SparseWarnings;
  readonly #copies = new Set<AbortController>();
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
          POLL_MS,
          () => void this.measure(),
          true,
        );
      });
    return this.#measuring;
  }

  /**
   * Rejects with NoSpaceError if the copy would not leave the reserve. The signal of `copy` aborts
   * if something else takes the space meanwhile.
   */
  async forCopy<Result>(copy: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    // A measurement that is under way may be from before another copy has ended.
    await this.#measuring;
    await this.measure();
    const neededBytes = this.copyBytes + this.#copies.size * this.databaseBytes;
    if (this.freeBytes < neededBytes) {
      throw new NoSpaceError(
        `a copy of the database needs ${mibText(neededBytes)} of free space beside it, and ` +
          `${mibText(this.freeBytes)} are free: enlarge the volume, or delete rows`,
      );
    }
    const aborter = new AbortController();
    this.#copies.add(aborter);
    try {
      return await copy(aborter.signal);
    } catch (error) {
      throw aborter.signal.aborted ? aborter.signal.reason : error;
    } finally {
      this.#copies.delete(aborter);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  async #measure(): Promise<void> {
    const { fs, logger, onMeasured, path, sizes } = this.#options;
    // In this order, a checkpoint between the two makes the space look smaller, and not larger.
    const fileBytes = (await fs.stat(path)).sizeBytes;
    const freeBytes = await fs.freeBytes(dirname(path));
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
    for (const copy of isCritical ? this.#copies : [])
      copy.abort(new NoSpaceError('the copy was ended, since the disk has too little free space'));
    onMeasured(fileBytes);
  }
}
