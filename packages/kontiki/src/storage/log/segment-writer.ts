import { assert } from '../../common/errors.js';
import type { Timers } from '../../common/runtime.js';
import { systemCodeOf } from '../../runtime/vfs/errors.js';
import type { VirtualFile, VirtualFileSystem } from '../../runtime/vfs/types.js';
import { isOutOfSpace } from '../errors.js';
import { join } from '../paths.js';
import { retryWithBackoff } from '../retry-with-backoff.js';
import type { RaftLogConfig } from '../types.js';
import type { EndMarker } from './end-marker.js';
import type { LoadedSegments } from './load-segments.js';
import type { Segment } from './segment.js';
import { closedName, HEADER_BYTES, openName, SEGMENT_HEADER } from './segment-format.js';
import type { TruncationPlan } from './segment-list.js';
import { SYNC_FAILURE_MARKER, writeSyncFailureMarker } from './sync-failure-marker.js';

/** The signs that part of an open segment may not be on disk. */
type UncleanShutdown = Pick<LoadedSegments, 'hasSyncFailed' | 'wasKilled'>;

/**
 * A segment is preallocated after this many writes: an idle group must not hold megabytes of zeros.
 */
const SUSTAINED_WRITES = 8;
const PREALLOCATION_STEP_MIN_BYTES = 64 << 10;

const REWRITE_BLOCK_BYTES = 1 << 20;
/** A disk writes this many bytes atomically. */
const SECTOR_BYTES = 512;
const ONE_ZERO = new Uint8Array(1);

/** Performs the file operations for a log's writer, one at a time. */
export class SegmentWriter {
  readonly #fs: VirtualFileSystem;
  readonly #timers: Timers;
  readonly #directory: string;
  readonly #segmentSizeMaxBytes: number;
  readonly #preallocatedSizeBytes: number;
  readonly #endMarker: EndMarker;
  /** The start of a new segment that the marker is yet to name. */
  #unmarked: number | undefined;
  #file: VirtualFile | undefined;
  #fileName = '';
  #position = 0;
  #fileBytes = 0;
  /** Everything before this offset survives a power failure. */
  #durableBytes = 0;
  #writes = 0;
  /** Preallocation ran out of space; the remaining space is kept for entries. */
  #isShortOfSpace = false;
  /** Segments still to be removed, lowest start index first. */
  readonly #purged: Segment[] = [];

  constructor(
    fs: VirtualFileSystem,
    timers: Timers,
    directory: string,
    config: RaftLogConfig,
    endMarker: EndMarker,
  ) {
    this.#endMarker = endMarker;
    this.#fs = fs;
    this.#timers = timers;
    this.#directory = directory;
    this.#segmentSizeMaxBytes = config.segmentSizeMaxBytes;
    this.#preallocatedSizeBytes = config.preallocatedSizeBytes;
  }

  /** Where the next record of the open segment goes. */
  get nextRecordAt(): number {
    return Math.max(this.#position, HEADER_BYTES);
  }

  /**
   * Creates the file for a new segment; its name is durable when this resolves (spec: storage 6.2).
   * The header is written with the first entries.
   */
  async create(startIndex: number): Promise<void> {
    assert(this.#file === undefined, 'a segment is created while another one is open');
    const name = openName(startIndex);
    const file = await this.#fs.open(this.#path(name), 'wx+');
    this.#file = file;
    this.#fileName = name;
    this.#unmarked = this.#endMarker.isDue(startIndex) ? startIndex : undefined;
    this.#position = 0;
    this.#fileBytes = 0;
    this.#durableBytes = 0;
    this.#writes = 0;
    this.#isShortOfSpace = false;
    await this.#fs.syncDirectory(this.#directory);
  }

  /**
   * Resumes the open segment found at startup. A process killed between a write and its fsync
   * leaves entries that are readable but would not survive a power failure, so they are made
   * durable here before anything relies on them. The earlier fsync may also have failed.
   */
  async resume(segment: Segment, found: UncleanShutdown): Promise<void> {
    const file = await this.#fs.open(this.#path(segment.diskName), 'r+');
    this.#fileName = segment.diskName;
    try {
      await this.#makeDurable(file, segment.sizeBytes, found);
      if (found.wasKilled) await file.truncate(segment.sizeBytes);
    } catch (error) {
      await file.close().catch(() => undefined); // The first error is more useful.
      throw error;
    }
    this.#file = file;
    this.#position = segment.sizeBytes;
    this.#fileBytes = segment.sizeBytes;
    this.#durableBytes = segment.sizeBytes;
    this.#writes = 0;
    this.#isShortOfSpace = false;
  }

  /** Writes at the end, without a sync. */
  async write(buffers: readonly Uint8Array[], sizeBytes: number): Promise<void> {
    const file = this.#openFile();
    if (sizeBytes === 0) return;
    if (this.#position === 0) return this.#writeFirst(file, buffers, sizeBytes);
    await this.#preallocate(file, sizeBytes);
    await file.writev(this.#padded(buffers, this.#position + sizeBytes), this.#position);
    this.#advance(sizeBytes);
  }

  /**
   * Writes the header and the first entries. They share one write only if a power failure cannot
   * leave the entries without the header, which would read as corruption.
   */
  async #writeFirst(
    file: VirtualFile,
    buffers: readonly Uint8Array[],
    sizeBytes: number,
  ): Promise<void> {
    const padded = this.#padded(buffers, HEADER_BYTES + sizeBytes);
    if (HEADER_BYTES + sizeBytes <= SECTOR_BYTES) {
      await file.writev([SEGMENT_HEADER, ...padded], 0);
    } else {
      await file.writev([SEGMENT_HEADER], 0);
      await file.datasync();
      await file.writev(padded, HEADER_BYTES);
    }
    this.#advance(HEADER_BYTES + sizeBytes);
  }

  /** Writes at the end; durable when this resolves. */
  async writeDurably(buffers: readonly Uint8Array[], sizeBytes: number): Promise<void> {
    if (sizeBytes === 0) return;
    const file = this.#openFile();
    // Write-through may need a second file descriptor, which an idle group must not hold.
    if (file.writeThrough === undefined || this.#writes < SUSTAINED_WRITES) {
      await this.write(buffers, sizeBytes);
      return this.datasync();
    }
    // Allocates the blocks for the zeros now; otherwise each write into them would wait for that.
    const isAtEnd = this.#position + sizeBytes >= this.#fileBytes;
    if (isAtEnd && (await this.#preallocate(file, sizeBytes))) await file.datasync();
    // A write-through syncs only its own bytes.
    assert(this.#durableBytes === this.#position, 'a synced write follows one that is not');
    await file.writeThrough(this.#padded(buffers, this.#position + sizeBytes), this.#position);
    this.#advance(sizeBytes);
    this.#synced(this.#position);
  }

  async datasync(): Promise<void> {
    const position = this.#position;
    await this.#openFile().datasync();
    this.#synced(position);
    const unmarked = this.#unmarked;
    if (unmarked === undefined || position === 0) return;
    this.#unmarked = undefined;
    await this.#endMarker.mark(unmarked);
  }

  /**
   * Truncates the padding, closes the file, and gives the segment its final name (spec: storage
   * 6.2). Everything written is already synced. The name becomes durable together with the next
   * segment's; until then, a power failure leaves the open segment, followed at most by an empty
   * file, which is ignored. A segment whose entries were all truncated before being written remains
   * such an empty file.
   */
  async finalize(segment: Segment, endIndex: number): Promise<void> {
    const isEmpty = this.#position === 0;
    await this.closeFile();
    if (isEmpty) return;
    const name = closedName(segment.startIndex, endIndex);
    await this.#fs.rename(this.#path(segment.diskName), this.#path(name));
    segment.diskName = name;
  }

  /**
   * Removes and truncates files, highest start index first (spec: storage 7.1). Durable when this
   * resolves.
   */
  async truncate(plan: TruncationPlan, shortenedName: string): Promise<void> {
    await this.closeFile();
    await this.#remove(plan.deleted);
    if (plan.shortened !== undefined) {
      const { segment, sizeBytes } = plan.shortened;
      const file = await this.#fs.open(this.#path(segment.diskName), 'r+');
      let foundBytes: number;
      try {
        // A later truncation may have kept earlier entries from being written, too.
        foundBytes = await file.size();
        if (foundBytes > sizeBytes) await file.truncate(sizeBytes);
        await file.sync();
      } finally {
        await file.close();
      }
      if (foundBytes > 0 && segment.diskName !== shortenedName) {
        await this.#fs.rename(this.#path(segment.diskName), this.#path(shortenedName));
        segment.diskName = shortenedName;
      }
    }
    await this.#fs.syncDirectory(this.#directory);
  }

  /**
   * Removes closed segments, lowest start index first, because a gap would read as corruption at
   * the next startup. A segment that could not be removed is retried first by the next call.
   */
  async purge(segments: readonly Segment[]): Promise<void> {
    this.#purged.push(...segments);
    for (let next = this.#purged[0]; next !== undefined; next = this.#purged[0]) {
      await this.#remove([next]);
      this.#purged.shift();
    }
  }

  /**
   * Truncates the padding of the open file and closes it, keeping its name. Padding restored by a
   * power failure is harmless.
   */
  async closeFile(): Promise<void> {
    const file = this.#file;
    if (file === undefined) return;
    assert(this.#durableBytes === this.#position, 'a segment is closed before it is synced');
    this.#file = undefined;
    try {
      if (this.#fileBytes > this.#position) await file.truncate(this.#position);
    } finally {
      await file.close();
    }
  }

  /**
   * Closes the open file after a failure, truncating it to the last successful fsync: the page
   * cache may still show later bytes that will never be written, and the next startup would
   * consider them durable. If the truncation fails, a marker file informs the next startup. Rejects
   * if that cannot be written either.
   */
  async abandon(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    if (file === undefined) return;
    try {
      await retryWithBackoff(this.#timers, () => this.#truncateAfterSyncFailure(file));
    } finally {
      await file.close();
    }
  }

  async #truncateAfterSyncFailure(file: VirtualFile): Promise<void> {
    try {
      await file.truncate(this.#durableBytes);
      await file.sync();
    } catch {
      // This error is dropped: if the marker fails too, its error is reported instead.
      await this.#markSyncFailure(this.#durableBytes);
    }
  }

  /**
   * After a failed fsync, the kernel marks unwritten pages clean, and the next fsync succeeds
   * without them, so the next startup must rewrite the file. The marker's removal must be durable:
   * it must not reappear after a power failure once there are entries past its offset.
   */
  async #makeDurable(
    file: VirtualFile,
    sizeBytes: number,
    { hasSyncFailed, wasKilled }: UncleanShutdown,
  ): Promise<void> {
    if (hasSyncFailed || wasKilled) await rewrite(file, sizeBytes);
    try {
      await file.datasync();
    } catch (error) {
      if (!hasSyncFailed)
        await retryWithBackoff(this.#timers, () => this.#markSyncFailure(sizeBytes));
      throw error;
    }
    if (hasSyncFailed) await this.removeSyncFailureMarker();
  }

  /** Removes the sync failure marker: the next startup need not rewrite the open segment. */
  async removeSyncFailureMarker(): Promise<void> {
    await this.#fs.unlink(this.#path(SYNC_FAILURE_MARKER));
    await this.#fs.syncDirectory(this.#directory);
  }

  /** Makes the next startup rewrite the open segment, whose cached bytes may not be on disk. */
  #markSyncFailure(durableBytes: number): Promise<void> {
    const fileName = this.#fileName;
    return writeSyncFailureMarker(this.#fs, this.#directory, { fileName, durableBytes });
  }

  /** Each removal is durable before the next: a crash must leave no gap. */
  async #remove(segments: readonly Segment[]): Promise<void> {
    for (const segment of segments) {
      await this.#endMarker.beforeRemoving(segment.startIndex);
      try {
        await this.#fs.unlink(this.#path(segment.diskName));
      } catch (error) {
        // Already removed by an attempt that did not sync the directory.
        if (systemCodeOf(error) !== 'ENOENT') throw error;
      }
      await this.#fs.syncDirectory(this.#directory);
    }
  }

  /**
   * Appends a zero to the buffers that end at `end`, unless the file has padding there. An open
   * file always has padding, which shows the next startup that it was not closed.
   */
  #padded(buffers: readonly Uint8Array[], end: number): readonly Uint8Array[] {
    return end < this.#fileBytes ? buffers : [...buffers, ONE_ZERO];
  }

  #synced(position: number): void {
    assert(position >= this.#durableBytes, 'the durable position of a segment goes back');
    assert(position <= this.#position, 'more of a segment is durable than was written');
    this.#durableBytes = position;
  }

  #advance(sizeBytes: number): void {
    assert(sizeBytes > 0, 'a write does not advance the position in its segment');
    this.#position += sizeBytes;
    this.#fileBytes = Math.max(this.#fileBytes, this.#position + ONE_ZERO.length);
    this.#writes++;
  }

  #openFile(): VirtualFile {
    assert(this.#file !== undefined, 'no segment file is open');
    return this.#file;
  }

  #path(name: string): string {
    return join(this.#directory, name);
  }

  /**
   * Extends the file with zeros, in steps that grow with the segment up to the configured size.
   * Returns true if it did.
   */
  async #preallocate(file: VirtualFile, sizeBytes: number): Promise<boolean> {
    const end = this.#position + sizeBytes;
    if (end < this.#fileBytes || this.#writes < SUSTAINED_WRITES) return false;
    if (this.#isShortOfSpace) return false;
    const step = Math.min(
      this.#preallocatedSizeBytes,
      Math.max(PREALLOCATION_STEP_MIN_BYTES, this.#position),
    );
    const target = Math.min(this.#fileBytes + step, this.#segmentSizeMaxBytes);
    // A write as large as the step gains nothing from zeros that it overwrites at once.
    if (end >= target) return false;
    try {
      await file.allocate(target);
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      this.#isShortOfSpace = true;
      await file.truncate(this.#fileBytes);
      return false;
    }
    this.#fileBytes = target;
    return true;
  }
}

/** Rewrites a file's content in place, so that the next fsync has dirty pages to write. */
async function rewrite(file: VirtualFile, sizeBytes: number): Promise<void> {
  for (let at = 0; at < sizeBytes; at += REWRITE_BLOCK_BYTES) {
    const block = new Uint8Array(Math.min(REWRITE_BLOCK_BYTES, sizeBytes - at));
    const count = await file.read(block, at);
    await file.writev([block.subarray(0, count)], at);
  }
}
