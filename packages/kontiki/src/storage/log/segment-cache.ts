import { loanOf } from '../../common/loans.js';
import { withoutData } from '../../proto/wire/index.js';
import type { LogEntry } from '../../proto/wire/types.js';
import type { Segment } from './segment.js';
import type { SegmentList } from './segment-list.js';

/** Memory overhead of an entry, in addition to its bytes. */
const ENTRY_OVERHEAD_BYTES = 160;

/** The log positions that eviction must respect (spec: storage 5.7). */
export interface CachePositions {
  readonly appliedIndex: number;
  readonly followerNextIndices: readonly number[];
  /** Everything up to here can be read from disk. */
  readonly safeIndex: number;
}

interface CachedSegment {
  /** Index of entries[0]; entries before it are evicted. */
  firstIndex: number;
  entries: LogEntry[];
  bytes: number;
}

function costOf(entry: LogEntry): number {
  return entry.stored.length + (entry.data?.length ?? 0) + ENTRY_OVERHEAD_BYTES;
}

/**
 * Caches the bodies of recent entries by segment, bounded by the number of closed segments and by
 * bytes. Whole closed segments are evicted first, oldest first, as the specification says. If that
 * is not enough, entries that are applied and on disk are dropped from the front of the open
 * segment. Ratis never does that, but an open segment with large state machine data could otherwise
 * use unbounded memory.
 */
export class SegmentCache {
  readonly #segmentCountMax: number;
  readonly #sizeMaxBytes: number;
  readonly #cached = new Map<Segment, CachedSegment>();
  #bytes = 0;
  /** The entries up to here hold no state machine data. */
  #withoutDataIndex = -1;

  constructor(segmentCountMax: number, sizeMaxBytes: number) {
    this.#segmentCountMax = segmentCountMax;
    this.#sizeMaxBytes = sizeMaxBytes;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The number of closed segments with cached entries. */
  closedSegments(list: SegmentList): number {
    return this.#closedCached(list).length;
  }

  get isOverSize(): boolean {
    return this.#bytes > this.#sizeMaxBytes;
  }

  add(segment: Segment, entry: LogEntry): void {
    let cached = this.#cached.get(segment);
    if (cached === undefined) {
      cached = { firstIndex: entry.index, entries: [], bytes: 0 };
      this.#cached.set(segment, cached);
    }
    const cost = costOf(entry);
    loanOf(entry.data)?.retain();
    cached.entries.push(entry);
    cached.bytes += cost;
    this.#bytes += cost;
  }

  get(segment: Segment, index: number): LogEntry | undefined {
    const cached = this.#cached.get(segment);
    return cached?.entries[index - cached.firstIndex];
  }

  /** Drops all cached entries of a segment. */
  drop(segment: Segment): void {
    const cached = this.#cached.get(segment);
    if (cached !== undefined) this.#forget(cached, cached.entries);
    this.#cached.delete(segment);
  }

  /** Drops the segment's cached entries from `index` on. */
  truncate(segment: Segment, index: number): void {
    const cached = this.#cached.get(segment);
    if (cached === undefined) return;
    this.#forget(cached, cached.entries.splice(Math.max(0, index - cached.firstIndex)));
    if (cached.entries.length === 0) this.drop(segment);
  }

  clear(): void {
    this.#cached.clear();
    this.#bytes = 0;
  }

  /**
   * Drops the entries up to `index`, which are applied, on disk, and needed by no follower; later
   * reads go to disk. If kept until the limits are reached, they would survive the young GC
   * generation, and collecting them would cost more than the rest of a small write.
   */
  release(index: number): void {
    for (const [segment, cached] of this.#cached) {
      if (cached.firstIndex > index) return;
      const released = index - cached.firstIndex + 1;
      if (released >= cached.entries.length) {
        this.drop(segment);
        continue;
      }
      this.#forget(cached, cached.entries.splice(0, released));
      cached.firstIndex = index + 1;
    }
  }

  /** Drops the state machine data of the entries up to `index`, which are committed. */
  dropData(index: number): void {
    for (const cached of this.#cached.values()) {
      const { entries, firstIndex } = cached;
      const end = Math.min(entries.length, index + 1 - firstIndex);
      for (let at = Math.max(0, this.#withoutDataIndex + 1 - firstIndex); at < end; at++) {
        const entry = entries[at] as LogEntry;
        if (entry.data === undefined) continue;
        entries[at] = withoutData(entry);
        cached.bytes -= entry.data.length;
        this.#bytes -= entry.data.length;
        loanOf(entry.data)?.release();
      }
    }
    this.#withoutDataIndex = index;
  }

  /** Evicts what the limits demand and the positions allow. */
  evict(list: SegmentList, positions: CachePositions): void {
    while (this.#needsSegmentEviction(list)) {
      const victims = this.#closedVictims(list, positions);
      if (victims.length === 0) break;
      for (const segment of victims) {
        if (!this.#needsSegmentEviction(list)) break;
        this.drop(segment);
      }
    }
    if (this.isOverSize) this.#evictFront(list, positions);
  }

  #forget(cached: CachedSegment, entries: readonly LogEntry[]): void {
    for (const entry of entries) {
      const cost = costOf(entry);
      cached.bytes -= cost;
      this.#bytes -= cost;
      loanOf(entry.data)?.release();
    }
  }

  #closedCached(list: SegmentList): Segment[] {
    return list.segments.filter((segment) => segment.isClosed && this.#cached.has(segment));
  }

  #needsSegmentEviction(list: SegmentList): boolean {
    return this.isOverSize || this.#closedCached(list).length > this.#segmentCountMax;
  }

  #closedVictims(list: SegmentList, positions: CachePositions): Segment[] {
    const { appliedIndex, followerNextIndices, safeIndex } = positions;
    const candidates = this.#closedCached(list).filter((s) => s.endIndex <= safeIndex);
    if (followerNextIndices.length === 0) {
      const applied = candidates.filter((s) => s.endIndex <= appliedIndex);
      if (applied.length > 0) return applied;
      const newest = candidates.findLast((s) => s.startIndex > appliedIndex);
      return newest === undefined ? [] : [newest];
    }
    const needed = Math.min(appliedIndex, ...followerNextIndices);
    const passed = candidates.filter((s) => s.endIndex < needed);
    if (passed.length > 0) return passed;
    const unused = candidates.find(
      (s) => !s.has(appliedIndex) && !followerNextIndices.some((next) => s.has(next)),
    );
    return unused === undefined ? [] : [unused];
  }

  /** Drops applied entries that are on disk, oldest first, until a quarter of the limit is free. */
  #evictFront(list: SegmentList, positions: CachePositions): void {
    const targetBytes = this.#sizeMaxBytes * 0.75;
    const limit = Math.min(positions.appliedIndex, positions.safeIndex);
    for (const segment of list.segments) {
      const cached = this.#cached.get(segment);
      if (cached === undefined) continue;
      let count = 0;
      let freed = 0;
      for (const entry of cached.entries) {
        if (entry.index > limit || this.#bytes - freed <= targetBytes) break;
        freed += costOf(entry);
        count++;
      }
      this.#forget(cached, cached.entries.splice(0, count));
      cached.firstIndex += count;
      if (cached.entries.length === 0) this.drop(segment);
      if (this.#bytes <= targetBytes) return;
    }
  }
}
