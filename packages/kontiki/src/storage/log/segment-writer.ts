import { assert } from '../../common/errors.js';
import type { Timers } from '../../common/runtime.js';
import { systemCodeOf } from '../../runtime/vfs/errors.js';
import type { VirtualFile, VirtualFileSystem } from '../../runtime/vfs/types.js';
import { isOutOfSpace } from '../errors.js';
import { joinPath } from '../paths.js';
import { retryWithBackoff } from '../retry-with-backoff.js';
import type { RaftLogConfig } from '../types.js';
import type { LoadedSegments } from './load-segments.js';
import type { Segment } from './segment.js';
import { closedName, HEADER_BYTES, openName, SEGMENT_HEADER } from './segment-format.js';
import type { TruncationPlan } from './segment-list.js';
import { SYNC_FAILURE_MARKER, writeSyncFailureMarker } from './sync-failure-marker.js';

/** What tells that some of an open segment may be on no disk. */
type LeftBehind = Pick<LoadedSegments, 'isGivenUp' | 'wasKilled'>;

/**
 * A segment is preallocated once it saw this many writes: an idle group must not hold megabytes of
 * zeros.
 */
const SUSTAINED_WRITES = 8;
const PREALLOCATION_STEP_MIN_BYTES = 64 << 10;

const REWRITE_BLOCK_BYTES = 1 << 20;
/** A disk writes so much completely or not at all. */
const SECTOR_BYTES = 512;
const ONE_ZERO = new Uint8Array(1);

/** The files of one log, as the log's writer changes them. One operation at a time. */
export class SegmentWriter {
  readonly #fs: VirtualFileSystem;
  readonly #timers: Timers;
  readonly #directory: string;
  readonly #segmentSizeMaxBytes: number;
  readonly #preallocatedSizeBytes: number;
  #file: VirtualFile | undefined;
  #fileName = '';
  #position = 0;
  #fileBytes = 0;
  /** Everything before it outlives a loss of power. */
  #durableBytes = 0;
  #writes = 0;
  /** The disk had no room for zeros: what it has left is for entries. */
  #isShortOfSpace = false;
  /** To be removed, lowest start first. */
  readonly #purged: Segment[] = [];

  constructor(fs: VirtualFileSystem, timers: Timers, directory: string, config: RaftLogConfig) {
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
   * Creates the file of a new segment; its name is durable when this resolves (spec: storage 6.2).
   * The header comes with the first entries.
   */
  async create(startIndex: number): Promise<void> {
    assert(this.#file === undefined, 'a segment is created while another one is open');
    const name = openName(startIndex);
    const file = await this.#fs.open(this.#path(name), 'wx+');
    this.#file = file;
    this.#fileName = name;
    this.#position = 0;
    this.#fileBytes = 0;
    this.#durableBytes = 0;
    this.#writes = 0;
    this.#isShortOfSpace = false;
    await this.#fs.syncDirectory(this.#directory);
  }

  /**
   * Continues the open segment that was found at start. A process that was killed between a write
   * and its sync leaves entries that can be read, but would not outlive a loss of power: they are
   * made durable here, before anybody counts on them. That sync may have failed.
   */
  async resume(segment: Segment, found: LeftBehind): Promise<void> {
    const file = await this.#fs.open(this.#path(segment.diskName), 'r+');
    this.#fileName = segment.diskName;
    try {
      await this.#makeDurable(file, segment.sizeBytes, found);
      if (found.wasKilled) await file.truncate(segment.sizeBytes);
    } catch (error) {
      await file.close().catch(() => undefined); // the first error tells more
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
   * The header and the first entries. In one write only where a loss of power can't leave entries
   * without the header, which would be taken for damage.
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
    // It may cost the file a second descriptor, which an idle group must not hold.
    if (file.writeThrough === undefined || this.#writes < SUSTAINED_WRITES) {
      await this.write(buffers, sizeBytes);
      return this.datasync();
    }
    // The zeros get their place on the disk now: else each write into them would have to wait for
    // it.
    if (await this.#preallocate(file, sizeBytes)) await file.datasync();
    // Such a write syncs only itself.
    assert(this.#durableBytes === this.#position, 'a synced write follows one that is not');
    await file.writeThrough(this.#padded(buffers, this.#position + sizeBytes), this.#position);
    this.#advance(sizeBytes);
    this.#synced(this.#position);
  }

  async datasync(): Promise<void> {
    const position = this.#position;
    await this.#openFile().datasync();
    this.#synced(position);
  }

  /**
   * Cuts the padding, closes, and gives the segment its final name (spec: storage 6.2). Everything
   * written is synced before. The name becomes durable with that of the next segment: until then, a
   * loss of power leaves the open segment, and behind it an empty file at most, which counts for
   * nothing. A segment whose entries were cut before they were written stays such a file.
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
   * Removes and cuts files, highest start first (spec: storage 7.1). Durable when this resolves.
   */
  async truncate(plan: TruncationPlan, cutName: string): Promise<void> {
    await this.closeFile();
    await this.#remove(plan.deleted);
    if (plan.cut !== undefined) {
      const { segment, sizeBytes } = plan.cut;
      const file = await this.#fs.open(this.#path(segment.diskName), 'r+');
      let foundBytes: number;
      try {
        // A later truncation may have cut what comes before, too, and kept it from being written.
        foundBytes = await file.size();
        if (foundBytes > sizeBytes) await file.truncate(sizeBytes);
        await file.sync();
      } finally {
        await file.close();
      }
      if (foundBytes > 0 && segment.diskName !== cutName) {
        await this.#fs.rename(this.#path(segment.diskName), this.#path(cutName));
        segment.diskName = cutName;
      }
    }
    await this.#fs.syncDirectory(this.#directory);
  }

  /**
   * Removes closed segments, lowest start first: a gap is damage to the next start. So what could
   * not be removed is the first that the next call removes.
   */
  async purge(segments: readonly Segment[]): Promise<void> {
    this.#purged.push(...segments);
    for (let next = this.#purged[0]; next !== undefined; next = this.#purged[0]) {
      await this.#remove([next]);
      this.#purged.shift();
    }
  }

  /**
   * Cuts the padding of the open file and closes it; its name stays. Padding that a loss of power
   * brings back does no harm.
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
   * Closes the open file after a failure. What is behind the last successful sync is cut: the
   * system may still show it, although it has given up to write it, and the next start would take
   * it for durable. Where that fails, a mark tells the next start; it rejects when that cannot be
   * written either.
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
      // Whether it is this error or the next one that is told makes no difference.
      await this.#markSyncFailure(this.#durableBytes);
    }
  }

  /**
   * After a failed sync the system counts as written what is not, and the next sync succeeds
   * without it. So the next start has to write it again. The mark that tells it must not come back
   * with a loss of power, when there are entries behind the place that it names.
   */
  async #makeDurable(
    file: VirtualFile,
    sizeBytes: number,
    { isGivenUp, wasKilled }: LeftBehind,
  ): Promise<void> {
    if (isGivenUp || wasKilled) await rewrite(file, sizeBytes);
    try {
      await file.datasync();
    } catch (error) {
      if (!isGivenUp) await retryWithBackoff(this.#timers, () => this.#markSyncFailure(sizeBytes));
      throw error;
    }
    if (isGivenUp) await this.forgetGivenUp();
  }

  /** The next start need not write the open segment again. */
  async forgetGivenUp(): Promise<void> {
    await this.#fs.unlink(this.#path(SYNC_FAILURE_MARKER));
    await this.#fs.syncDirectory(this.#directory);
  }

  /** Has the next start write the open segment again: the system may show what no disk has. */
  #markSyncFailure(durableBytes: number): Promise<void> {
    const fileName = this.#fileName;
    return writeSyncFailureMarker(this.#fs, this.#directory, { fileName, durableBytes });
  }

  /** Each removal is durable before the next: a crash must leave no gap. */
  async #remove(segments: readonly Segment[]): Promise<void> {
    for (const segment of segments) {
      try {
        await this.#fs.unlink(this.#path(segment.diskName));
      } catch (error) {
        // Removed before, and not synced.
        if (systemCodeOf(error) !== 'ENOENT') throw error;
      }
      await this.#fs.syncDirectory(this.#directory);
    }
  }

  /**
   * What is written up to `end`, with a zero behind it where the file has none. While a file is
   * open there is always padding: it tells the next start that nobody closed it.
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
    return joinPath(this.#directory, name);
  }

  /**
   * Extends the file with zeros, in steps that grow with the segment up to the configured size.
   * True when it did.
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

/** Writes what a file holds in its place, so that the system has something to sync. */
async function rewrite(file: VirtualFile, sizeBytes: number): Promise<void> {
  for (let at = 0; at < sizeBytes; at += REWRITE_BLOCK_BYTES) {
    const block = new Uint8Array(Math.min(REWRITE_BLOCK_BYTES, sizeBytes - at));
    const count = await file.read(block, at);
    await file.writev([block.subarray(0, count)], at);
  }
}
