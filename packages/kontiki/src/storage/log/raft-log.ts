import { assert, InvalidArgumentError } from '../../common/errors.js';
import { loanOf } from '../../common/loans.js';
import { isDataStream, withData, withoutData } from '../../proto/wire/index.js';
import type { EntryKind, LogEntry } from '../../proto/wire/types.js';
import type { TermIndex } from '../../protocol/term-index.js';
import { RaftLogIOException, toStorageError } from '../errors.js';
import type { LogDataStore, RaftLog, RaftLogConfig } from '../types.js';
import type { DataSync } from './data-sync.js';
import type { EntryReader } from './entry-reader.js';
import type { LogMeter } from './log-meter.js';
import { failedLogError, type LogWriter } from './log-writer.js';
import { Segment } from './segment.js';
import type { SegmentCache } from './segment-cache.js';
import { recordSize } from './segment-format.js';
import type { SegmentList } from './segment-list.js';

type Positions = Parameters<RaftLog['setPositions']>[0];
type ReadLimits = Parameters<RaftLog['read']>[2];

export interface SegmentedLogParts {
  readonly list: SegmentList;
  readonly cache: SegmentCache;
  readonly writer: LogWriter;
  readonly reader: EntryReader;
  readonly meter: LogMeter;
  readonly data: DataSync;
  readonly dataStore: LogDataStore | undefined;
  readonly config: RaftLogConfig;
  readonly snapshotIndex: number;
}

/**
 * The segmented log: in-memory state lives here, and the writer does the disk I/O (spec: storage
 * 4-7).
 */
export class SegmentedRaftLog implements RaftLog {
  readonly #parts: SegmentedLogParts;
  readonly #list: SegmentList;
  readonly #cache: SegmentCache;
  readonly #writer: LogWriter;
  readonly #config: RaftLogConfig;
  #positions: Positions;
  #purgeIndex: number;
  #closing: Promise<void> | undefined;

  constructor(parts: SegmentedLogParts) {
    this.#parts = parts;
    this.#list = parts.list;
    this.#cache = parts.cache;
    this.#writer = parts.writer;
    this.#config = parts.config;
    const { snapshotIndex } = parts;
    this.#positions = { appliedIndex: snapshotIndex, snapshotIndex, followerNextIndices: [] };
    this.#purgeIndex = parts.list.startIndex - 1;
  }

  get startIndex(): number {
    return this.#list.startIndex;
  }

  get lastIndex(): number {
    return this.#list.lastIndex;
  }

  get lastTermIndex(): TermIndex | undefined {
    return this.#list.lastTermIndex;
  }

  get flushIndex(): number {
    return this.#writer.flushIndex;
  }

  get pendingBytes(): number {
    return this.#writer.pendingBytes;
  }

  get pendingEntries(): number {
    return this.#writer.pendingEntries;
  }

  append(entries: readonly LogEntry[], generation: number, isGathered = false): boolean {
    this.#checkUsable();
    this.#checkEntries(entries);
    assert(this.flushIndex <= this.lastIndex, 'more of the log is flushed than was appended');
    if (isGathered) this.#writer.startSoon();
    for (const entry of entries) this.#appendOne(entry, generation);
    this.#parts.meter.metrics.appendEntryCount.increment(entries.length);
    return !this.#writer.isOverLimit;
  }

  whenDrained(callback: () => void): void {
    this.#writer.whenDrained(callback);
  }

  truncate(index: number, generation: number): void {
    this.#checkUsable();
    if (index < this.startIndex) {
      throw new InvalidArgumentError(`cannot truncate from ${index}: starts at ${this.startIndex}`);
    }
    if (index > this.lastIndex) return;
    const plan = this.#list.truncate(index);
    for (const segment of plan.deleted) this.#cache.drop(segment);
    if (plan.shortened !== undefined) this.#cache.truncate(plan.shortened.segment, index);
    this.#writer.truncate(index, plan, this.#list.lastTermIndex, generation);
  }

  purge(index: number, force = false, ignoresGap = force): number {
    this.#checkUsable();
    const kept = this.#config.purgePreservationLogNum;
    const upTo = force || kept <= 0 ? index : Math.min(index, this.lastIndex - kept);
    if (!ignoresGap && upTo - this.#purgeIndex < this.#config.purgeGap) return this.startIndex;
    if (upTo < this.startIndex) return this.startIndex;
    const removed = this.#list.purge(upTo);
    for (const segment of removed) this.#cache.drop(segment);
    this.#purgeIndex = Math.max(this.#purgeIndex, removed.at(-1)?.endIndex ?? upTo);
    if (removed.length > 0) this.#writer.purge(removed);
    return this.startIndex;
  }

  purgeIndexKeeping(bytes: number, index: number): number {
    let kept = 0;
    const beyond = this.#list.segments.findLast(({ isClosed, endIndex, sizeBytes }) => {
      if (isClosed && endIndex <= index) kept += sizeBytes;
      return kept > bytes;
    });
    return beyond?.endIndex ?? this.startIndex - 1;
  }

  installSnapshot(snapshotIndex: number): void {
    this.#checkUsable();
    if (this.lastIndex >= snapshotIndex) {
      this.purge(snapshotIndex, true);
      return;
    }
    const removed = this.#list.clear(snapshotIndex + 1);
    for (const segment of removed) this.#cache.drop(segment);
    this.#purgeIndex = Math.max(this.#purgeIndex, snapshotIndex);
    this.#writer.restart(snapshotIndex, removed);
  }

  settled(): Promise<void> {
    return this.#writer.settled();
  }

  termAt(index: number): number | undefined {
    return this.#list.find(index)?.termOf(index);
  }

  kindAt(index: number): EntryKind | undefined {
    return this.#list.find(index)?.kindOf(index);
  }

  wireSizeAt(index: number): number | undefined {
    return this.#list.find(index)?.fullSizeOf(index);
  }

  getCached(index: number): LogEntry | undefined {
    const entry = this.#cached(index);
    if (entry !== undefined) this.#parts.meter.metrics.cacheHitCount.increment();
    return entry;
  }

  read(from: number, to: number, limits: ReadLimits): LogEntry[] | Promise<LogEntry[]> {
    if (this.#closing !== undefined) return Promise.reject(new RaftLogIOException('log is closed'));
    if (from < this.startIndex || from > this.lastIndex) {
      const range = `${this.startIndex} to ${this.lastIndex}`;
      return Promise.reject(new RaftLogIOException(`no entry ${from}: the log has ${range}`));
    }
    const last = this.#lastWithin(from, Math.min(to, this.lastIndex), limits);
    const entries: LogEntry[] = [];
    for (let index = from; index <= last; index++) {
      const entry = this.#cached(index);
      if (entry === undefined || (limits.withData && entry.hasData && entry.data === undefined)) {
        return this.#readSlowly(from, last, limits.withData);
      }
      // Entries with their data are read only to be sent at once.
      entries.push(limits.withData ? entry : lasting(entry, false));
    }
    this.#parts.meter.metrics.cacheHitCount.increment(entries.length);
    return entries;
  }

  get isCaching(): boolean {
    return this.#cache.bytes > 0;
  }

  setPositions(positions: Positions): void {
    this.#positions = positions;
    const { appliedIndex, followerNextIndices } = positions;
    const needed = Math.min(...followerNextIndices) - 1;
    this.#cache.release(Math.min(appliedIndex, this.#writer.flushIndex, needed));
    if (this.#config.stateMachineDataCachingEnabled) this.#cache.dropData(appliedIndex);
    if (this.#cache.isOverSize) this.#evict();
  }

  close(): Promise<void> {
    this.#closing ??= this.#writer.close().then(() => this.#cache.clear());
    return this.#closing;
  }

  #cached(index: number): LogEntry | undefined {
    const segment = this.#list.find(index);
    return segment === undefined ? undefined : this.#cache.get(segment, index);
  }

  #checkUsable(): void {
    if (this.#writer.failure !== undefined) throw failedLogError(this.#writer.failure);
    if (this.#closing !== undefined) throw new RaftLogIOException('the log is closed');
  }

  /** Checked before anything is changed (spec: storage 6.1, 14.10). */
  #checkEntries(entries: readonly LogEntry[]): void {
    let index = this.lastIndex;
    let term = this.lastTermIndex?.term ?? 0;
    for (const entry of entries) {
      index++;
      if (entry.index !== index) {
        throw new InvalidArgumentError(`entry ${entry.index} where ${index} belongs`);
      }
      if (entry.term < term) {
        throw new InvalidArgumentError(`entry ${index} has term ${entry.term} after ${term}`);
      }
      term = entry.term;
    }
  }

  #appendOne(entry: LogEntry, generation: number): void {
    const { data } = this.#parts;
    const work = data.isActive ? data.start(entry, isDataStream(entry)) : undefined;
    const segment = this.#segmentFor(entry);
    assert(segment.endIndex + 1 === entry.index, 'an entry leaves a gap in its segment');
    const bytes = recordSize(entry.stored.length);
    segment.add(entry.term, entry.kind, entry.hasData, bytes, entry.fullSizeBytes);
    this.#cache.add(segment, this.#cachedForm(entry));
    this.#writer.append(segment, entry, generation, work);
  }

  /**
   * With state machine caching, the state machine keeps the data. Copying the rest of the entry
   * releases the frame that held both. Lent data stays until it is applied, since the state machine
   * could only return a copy.
   */
  #cachedForm(entry: LogEntry): LogEntry {
    if (entry.data === undefined || !this.#config.stateMachineDataCachingEnabled) return entry;
    if (loanOf(entry.data) !== undefined) return entry;
    return { ...withoutData(entry), stored: entry.stored.slice() };
  }

  /** The open segment, after rolling over if needed (spec: storage 6.1). */
  #segmentFor(entry: LogEntry): Segment {
    const { open } = this.#list;
    if (open !== undefined && !this.#mustRoll(open, entry)) return open;
    if (open !== undefined) {
      open.close();
      this.#writer.finalize(open);
      this.#evict();
    }
    const segment = new Segment(entry.index);
    this.#list.add(segment);
    this.#writer.start(entry.index);
    return segment;
  }

  #mustRoll(open: Segment, entry: LogEntry): boolean {
    const max = this.#config.segmentSizeMaxBytes;
    const bytes = recordSize(entry.stored.length);
    if (open.sizeBytes >= max) return true;
    if (bytes <= max && open.sizeBytes + bytes > max) return true;
    return open.lastTerm !== undefined && open.lastTerm !== entry.term;
  }

  #evict(): void {
    const { appliedIndex, followerNextIndices } = this.#positions;
    const safeIndex = this.#writer.flushIndex;
    this.#cache.evict(this.#list, { appliedIndex, followerNextIndices, safeIndex });
  }

  /** The last index within the limits; always includes at least one entry. */
  #lastWithin(from: number, to: number, limits: ReadLimits): number {
    const end = Math.min(to, from + Math.max(1, limits.maxCount) - 1);
    let bytes = this.wireSizeAt(from) ?? 0;
    let last = from;
    while (last < end) {
      bytes += this.wireSizeAt(last + 1) ?? 0;
      if (bytes > limits.maxBytes) break;
      last++;
    }
    return last;
  }

  async #readSlowly(from: number, to: number, needsData: boolean): Promise<LogEntry[]> {
    try {
      const parts: (LogEntry | Promise<LogEntry[]>)[] = [];
      for (let index = from; index <= to; index++) {
        const cached = this.getCached(index);
        if (cached !== undefined) {
          parts.push(lasting(cached, needsData));
          continue;
        }
        const segment = this.#list.find(index);
        if (segment === undefined) throw new RaftLogIOException(`entry ${index} is gone`);
        let end = index;
        while (end < to && segment.has(end + 1) && this.#cached(end + 1) === undefined) end++;
        parts.push(this.#readFile(segment, index, end));
        index = end;
      }
      const entries = (await Promise.all(parts)).flat();
      return needsData ? await Promise.all(entries.map((e) => this.#withData(e))) : entries;
    } catch (error) {
      if (error instanceof RaftLogIOException) throw error;
      throw new RaftLogIOException(toStorageError(error, 'read').message, { cause: error });
    }
  }

  async #readFile(segment: Segment, from: number, to: number): Promise<LogEntry[]> {
    const { meter, reader } = this.#parts;
    const fromMs = meter.nowMs();
    const entries = await reader.read(segment, from, to);
    meter.metrics.cacheMissCount.increment(entries.length);
    meter.metrics.readEntryLatency.record(meter.nowMs() - fromMs);
    return entries;
  }

  async #withData(entry: LogEntry): Promise<LogEntry> {
    if (!entry.hasData || entry.data !== undefined) return entry;
    const { dataStore } = this.#parts;
    if (dataStore === undefined) {
      throw new RaftLogIOException(`no data API to read the data of entry ${entry.index}`);
    }
    return withData(entry, await this.#parts.data.read(entry, dataStore));
  }
}

/** An entry that stays valid after it has left the cache. Lent data is retained or left out. */
function lasting(entry: LogEntry, needsData: boolean): LogEntry {
  const loan = loanOf(entry.data);
  if (loan === undefined) return entry;
  if (!needsData) return withoutData(entry);
  loan.retain();
  return entry;
}
