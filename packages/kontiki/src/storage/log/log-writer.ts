import { assert, type KontikiError, messageOf } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import type { LogEntry } from '../../proto/wire/types.js';
import { INVALID_INDEX, type TermIndex } from '../../protocol/term-index.js';
import { RaftLogIOException, toStorageError } from '../errors.js';
import type { RaftLogConfig, RaftLogListener } from '../types.js';
import type { DataFailure, DataSync } from './data-sync.js';
import type { LogMeter } from './log-meter.js';
import type { Segment } from './segment.js';
import type { TruncationPlan } from './segment-list.js';
import type { SegmentWriter } from './segment-writer.js';
import { type DataWork, WriteBatch } from './write-batch.js';

/** Disk operations of the log, executed strictly in queue order (spec: storage 6.3). */
type Task =
  | { readonly kind: 'write'; readonly segment: Segment; readonly batch: WriteBatch }
  | { readonly kind: 'start'; readonly startIndex: number }
  | { readonly kind: 'finalize'; readonly segment: Segment; readonly endIndex: number }
  | {
      readonly kind: 'truncate';
      readonly plan: TruncationPlan;
      readonly shortenedName: string;
      readonly last: TermIndex | undefined;
      readonly generation: number;
      readonly index: number;
    }
  | { readonly kind: 'purge'; readonly segments: readonly Segment[] }
  /** Removes all segments; the log continues after a snapshot. */
  | { readonly kind: 'restart'; readonly segments: readonly Segment[] }
  | { readonly kind: 'barrier'; readonly done: (failure: Error | undefined) => void };

export interface LogWriterOptions {
  readonly files: SegmentWriter;
  readonly config: RaftLogConfig;
  readonly data: DataSync;
  readonly listener: RaftLogListener;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly flushIndex: number;
  readonly meter: LogMeter;
}

/**
 * The only writer of a log's files. Entries that arrive during a flush are collected in the next
 * batch, which takes one `writev` and one `fdatasync` whatever its size (`force.sync.num` never
 * splits a batch). The first error is fatal: the queue is dropped and nothing more is reported
 * durable (spec: storage 6.4). A failed fsync is not retried, because the kernel may have dropped
 * the data.
 */
export class LogWriter {
  readonly #options: LogWriterOptions;
  readonly #queue: Task[] = [];
  /** Batches that are queued, being written, or written and not synced. */
  readonly #pending = new Set<WriteBatch>();
  readonly #unsynced: WriteBatch[] = [];
  #syncing: Promise<void> | undefined;
  /** The latest write, which may overlap a background fsync. */
  #writing: Promise<void> = Promise.resolve();
  #running = false;
  #failure: KontikiError | undefined;
  #flushIndex: number;
  #pendingBytes = 0;
  #pendingEntries = 0;
  #drainedCallbacks: (() => void)[] = [];
  #idleCallbacks: (() => void)[] = [];

  constructor(options: LogWriterOptions) {
    this.#options = options;
    this.#flushIndex = options.flushIndex;
  }

  get flushIndex(): number {
    return this.#flushIndex;
  }

  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  get pendingEntries(): number {
    return this.#pendingEntries;
  }

  get queuedTasks(): number {
    return this.#queue.length;
  }

  get failure(): KontikiError | undefined {
    return this.#failure;
  }

  get isOverLimit(): boolean {
    const { queueElementLimit, queueByteLimitBytes } = this.#options.config;
    return this.#pendingEntries > queueElementLimit || this.#pendingBytes > queueByteLimitBytes;
  }

  append(segment: Segment, entry: LogEntry, generation: number, work: DataWork | undefined): void {
    const batch = this.#openBatch(segment, entry, generation);
    batch.add(entry);
    if (work !== undefined) batch.dataWork.push(work);
    this.#pendingBytes += entry.fullSizeBytes;
    this.#pendingEntries++;
  }

  /** Makes an idle writer start after the current callback, not at the end of the tick. */
  startSoon(): void {
    if (this.#running) return;
    this.#running = true;
    this.#options.runtime.timers.enqueue(this.#begin);
  }

  start(startIndex: number): void {
    this.#push({ kind: 'start', startIndex });
  }

  finalize(segment: Segment): void {
    this.#push({ kind: 'finalize', segment, endIndex: segment.endIndex });
  }

  /** Queues the truncation of entries from `index` on, which are already gone from memory. */
  truncate(
    index: number,
    plan: TruncationPlan,
    last: TermIndex | undefined,
    generation: number,
  ): void {
    for (const batch of this.#pending) batch.truncate(index);
    this.#flushIndex = Math.min(this.#flushIndex, index - 1);
    this.#options.data.announceTruncation();
    const shortenedName = plan.shortened?.segment.name ?? '';
    this.#push({ kind: 'truncate', plan, shortenedName, last, generation, index });
  }

  purge(segments: readonly Segment[]): void {
    this.#push({ kind: 'purge', segments });
  }

  /** Queues the removal of all segments, which a snapshot at `snapshotIndex` covers. */
  restart(snapshotIndex: number, segments: readonly Segment[]): void {
    for (const batch of this.#pending) batch.validLastIndex = INVALID_INDEX;
    this.#flushIndex = Math.max(this.#flushIndex, snapshotIndex);
    this.#push({ kind: 'restart', segments });
  }

  /** Resolves when everything that is queued now is done; rejects when the log failed. */
  settled(): Promise<void> {
    return new Promise((resolve, reject) => {
      const done = (failure: Error | undefined): void => {
        if (failure === undefined) resolve();
        else reject(failedLogError(failure));
      };
      if (this.#failure !== undefined) done(this.#failure);
      else this.#push({ kind: 'barrier', done });
    });
  }

  whenDrained(callback: () => void): void {
    if (this.isOverLimit && this.#failure === undefined) {
      this.#options.meter.full(true);
      this.#drainedCallbacks.push(callback);
    } else this.#options.runtime.timers.enqueue(callback);
  }

  /** Drains the queue, then closes the file. Never rejects: failures go to the listener. */
  async close(): Promise<void> {
    if (this.#running) await new Promise<void>((resolve) => this.#idleCallbacks.push(resolve));
    if (this.#failure !== undefined) return;
    try {
      await this.#options.files.closeFile();
    } catch (error) {
      // Everything is synced; only the padding stays (spec: storage 6.2).
      this.#options.logger.log('warn', 'closing the open segment failed', { error });
    }
  }

  #openBatch(segment: Segment, entry: LogEntry, generation: number): WriteBatch {
    const last = this.#queue.at(-1);
    if (
      last?.kind === 'write' &&
      last.batch.generation === generation &&
      last.batch.recordBytes < this.#options.config.writeBufferSizeBytes
    ) {
      return last.batch;
    }
    const batch = new WriteBatch(entry, generation);
    batch.startedMs = this.#options.meter.nowMs();
    this.#pending.add(batch);
    this.#push({ kind: 'write', segment, batch });
    return batch;
  }

  #push(task: Task): void {
    if (this.#failure !== undefined) return;
    this.#queue.push(task);
    if (this.#running) return;
    this.#running = true;
    // Deferred, so that all entries of this event-loop tick share the first write.
    this.#options.runtime.timers.defer(this.#begin);
  }

  readonly #begin = (): void => void this.#run();

  async #run(): Promise<void> {
    for (;;) {
      const task = this.#queue.shift();
      if (task === undefined || this.#failure !== undefined) {
        if (this.#syncing !== undefined) await this.#syncing;
        if (this.#queue.length === 0 || this.#failure !== undefined) break;
        continue;
      }
      try {
        if (task.kind === 'write') await this.#write(task.segment, task.batch);
        else await this.#restructure(task);
      } catch (error) {
        const entry = task.kind === 'write' ? task.batch.lastEntry : undefined;
        await this.#fail(error, `log ${task.kind} failed`, entry);
      }
      if (task.kind !== 'write' && this.#queue.length === 0) await this.#syncing;
    }
    this.#running = false;
    if (this.#idleCallbacks.length === 0) return;
    for (const callback of this.#idleCallbacks.splice(0)) callback();
  }

  async #write(segment: Segment, batch: WriteBatch): Promise<void> {
    const { files, data, config, meter } = this.#options;
    let fromMs = meter.nowMs();
    batch.writeStartedMs = fromMs;
    if (data.isActive) {
      const failed = await data.beforeWrite(batch);
      if (failed !== undefined) return this.#failData(failed);
      if (this.#failure !== undefined) return;
      fromMs = meter.nowMs();
    }
    assert(
      batch.isTruncated || files.nextRecordAt === segment.offsetOf(batch.firstIndex),
      'records are written where the index of their segment does not expect them',
    );
    // Entries truncated meanwhile may lack their data, so their records must not be written.
    const sizeBytes = batch.isTruncated ? validBytesOf(segment, batch) : batch.recordBytes;
    const records = batch.isTruncated ? batch.sealFirst(sizeBytes) : batch.seal();
    if (config.asyncFlushEnabled || config.unsafeFlushEnabled) {
      this.#writing = files.write(records, sizeBytes);
      await this.#writing;
      meter.written(batch, fromMs, meter.nowMs());
      batch.recycle();
      if (config.unsafeFlushEnabled) this.#complete(batch);
      this.#unsynced.push(batch);
      this.#syncing ??= this.#syncInBackground();
      return;
    }
    await files.writeDurably(records, sizeBytes);
    const durableMs = meter.nowMs();
    meter.written(batch, fromMs, durableMs);
    meter.synced(fromMs, durableMs);
    batch.recycle();
    const late = data.isActive ? await data.beforeDurable(batch) : undefined;
    if (late !== undefined) return this.#failData(late);
    this.#complete(batch);
  }

  /** One sync at a time, for everything written before it began (spec: storage 6.3, 14.9). */
  async #syncInBackground(): Promise<void> {
    const { files, data, config, meter } = this.#options;
    while (this.#unsynced.length > 0 && this.#failure === undefined) {
      const batches = this.#unsynced.splice(0);
      try {
        const fromMs = meter.nowMs();
        await files.datasync();
        meter.synced(fromMs, meter.nowMs());
        for (const batch of batches) {
          const late = await data.beforeDurable(batch);
          if (late !== undefined) return await this.#failData(late);
          if (!config.unsafeFlushEnabled) this.#complete(batch);
        }
      } catch (error) {
        await this.#fail(error, 'log sync failed', batches.at(-1)?.lastEntry);
      }
    }
    this.#syncing = undefined;
  }

  async #restructure(task: Exclude<Task, { kind: 'write' }>): Promise<void> {
    const { files, data, listener, meter } = this.#options;
    await this.#syncing;
    if (task.kind === 'barrier') return task.done(this.#failure);
    if (this.#failure !== undefined) return;
    switch (task.kind) {
      case 'start':
        return meter.task('start', files.create(task.startIndex));
      case 'finalize':
        return meter.task('finalize', files.finalize(task.segment, task.endIndex));
      case 'purge':
        return meter.task('purge', this.#purge(task.segments));
      case 'restart':
        await files.closeFile();
        return files.purge(task.segments);
      case 'truncate': {
        await meter.task('truncate', files.truncate(task.plan, task.shortenedName));
        await data.truncate(task.index);
        // The remaining entries were reported under an older generation, or not at all if their
        // flush was in flight.
        if (task.last !== undefined) listener.onFlushed(task.last, task.generation);
      }
    }
  }

  /** A failed purge is harmless: the next purge removes the remaining segments. */
  async #purge(segments: readonly Segment[]): Promise<void> {
    try {
      await this.#options.files.purge(segments);
    } catch (error) {
      const text = 'old segments stay until the next purge';
      this.#options.logger.log('warn', `${text}: ${messageOf(error)}`, { error });
    }
  }

  #complete(batch: WriteBatch): void {
    if (this.#failure !== undefined || !this.#pending.delete(batch)) return;
    this.#pendingBytes -= batch.fullBytes;
    this.#pendingEntries -= batch.count;
    assert(this.#pendingEntries >= 0, 'more entries are flushed than were appended');
    assert(
      batch.isVoid || batch.firstIndex === this.#flushIndex + 1,
      'entries are flushed out of order',
    );
    this.#options.meter.flushed(batch);
    this.#flushIndex = Math.max(this.#flushIndex, batch.validLastIndex);
    const { last } = batch;
    if (batch.validLastIndex === last.index) {
      this.#options.listener.onFlushed(last, batch.generation);
    }
    this.#notifyDrained();
  }

  #notifyDrained(): void {
    if (this.#drainedCallbacks.length === 0) return;
    if (this.isOverLimit && this.#failure === undefined) return;
    this.#options.meter.full(false);
    const callbacks = this.#drainedCallbacks;
    this.#drainedCallbacks = [];
    for (const callback of callbacks) callback();
  }

  #failData(failed: DataFailure): Promise<void> {
    return this.#fail(failed.error, 'state machine data failed', failed.entry);
  }

  async #fail(thrown: unknown, action: string, entry: LogEntry | undefined): Promise<void> {
    if (this.#failure !== undefined) return;
    const failure = toStorageError(thrown, action);
    this.#failure = failure;
    const dropped = this.#queue.splice(0);
    for (const task of dropped) if (task.kind === 'barrier') task.done(failure);
    this.#pending.clear();
    this.#unsynced.length = 0;
    this.#options.logger.log('error', 'the log failed and accepts no more writes', {
      error: failure,
    });
    this.#options.listener.onFailed(failure, entry);
    this.#notifyDrained();
    // A write that lands after the truncation would leave a gap, which reads as corruption.
    await this.#writing.catch(() => undefined); // Reported by the write's caller.
    try {
      await this.#options.files.abandon();
    } catch (error) {
      const text =
        'the page cache may hold unwritten entries that the next start cannot detect: restart ' +
        'the machine before this server';
      this.#options.logger.log('error', text, { error });
    }
  }
}

/** The size of a batch's records that survive truncation. */
function validBytesOf(segment: Segment, batch: WriteBatch): number {
  if (batch.isVoid) return 0;
  return segment.offsetOf(batch.validLastIndex + 1) - segment.offsetOf(batch.firstIndex);
}

/** The error thrown by calls to a failed log. */
export function failedLogError(failure: Error): RaftLogIOException {
  return new RaftLogIOException(`the log failed before: ${failure.message}`, { cause: failure });
}
