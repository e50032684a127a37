import type { Clock } from '../../common/runtime.js';
import { MetricRegistry } from '../../metrics/metric-registry.js';
import { LOG_METRICS, type LogMetrics } from '../../metrics/sets/log-metrics.js';
import type { Timer } from '../../metrics/timer.js';
import type { LogWriter } from './log-writer.js';
import type { SegmentCache } from './segment-cache.js';
import type { SegmentList } from './segment-list.js';
import type { WriteBatch } from './write-batch.js';

/** Work of the log writer, by the names that Ratis has for it. */
const TASKS = {
  write: 'writelog',
  start: 'startlogsegment',
  finalize: 'finalizelogsegment',
  truncate: 'truncatelog',
  purge: 'purgelog',
} as const;

const NO_INFO = { prefix: '', application: '', component: '', description: '' };

/** Measures one log (spec: metrics 5). What each write costs is a few additions a batch. */
export class LogMeter {
  readonly metrics: LogMetrics;
  readonly #registry: MetricRegistry;
  readonly #clock: Clock;
  readonly #tasks: Partial<Record<keyof typeof TASKS, Timer>> = {};
  #syncBatchSize = 0;
  #fullSinceMs = -1;

  /** Without a registry nobody reads it. */
  constructor(clock: Clock, registry = new MetricRegistry(NO_INFO)) {
    this.#clock = clock;
    this.#registry = registry;
    this.metrics = registry.instruments(LOG_METRICS);
  }

  nowMs(): number {
    return this.#clock.nowMs();
  }

  /** Has the sizes of a log read when the metrics are, and no longer those of one before it. */
  observe(writer: LogWriter, cache: SegmentCache, list: SegmentList): void {
    const gauges = {
      dataQueueSize: () => writer.queuedTasks,
      workerQueueSize: () => writer.pendingEntries,
      syncBatchSize: () => this.#syncBatchSize,
      closedSegmentsNum: () => cache.closedSegments(list),
      closedSegmentsSizeInBytes: () => list.closedBytes,
      openSegmentSizeInBytes: () => list.open?.sizeBytes ?? 0,
    };
    for (const [name, read] of Object.entries(gauges)) {
      this.#registry.remove(name);
      this.#registry.gauge(name, read);
    }
  }

  /** A batch is in the file, and was synced from `syncFromMs` on. */
  written(batch: WriteBatch, fromMs: number, writtenMs: number): void {
    this.metrics.enqueuedTime.record(fromMs - batch.startedMs);
    this.#taskTimer('write').record(writtenMs - fromMs);
  }

  synced(syncFromMs: number): void {
    this.metrics.syncTime.record(this.nowMs() - syncFromMs);
  }

  /** A batch is durable; its entries count with the time of the first. */
  flushed(batch: WriteBatch): void {
    const { flushTime, flushCount, appendEntryLatency } = this.metrics;
    const nowMs = this.nowMs();
    this.#syncBatchSize = batch.count;
    flushCount.increment();
    flushTime.record(nowMs - batch.writeStartedMs);
    appendEntryLatency.record(nowMs - batch.startedMs, batch.count);
  }

  /** Work on the files other than writes. */
  async task<T>(kind: keyof typeof TASKS, work: Promise<T>): Promise<T> {
    const fromMs = this.nowMs();
    const result = await work;
    const tookMs = this.nowMs() - fromMs;
    this.#taskTimer(kind).record(tookMs);
    if (kind === 'purge') this.metrics.purgeLog.record(tookMs);
    return result;
  }

  /** The queue takes no more, or takes entries again. */
  full(isFull: boolean): void {
    if (isFull) {
      if (this.#fullSinceMs < 0) this.#fullSinceMs = this.nowMs();
      return;
    }
    if (this.#fullSinceMs < 0) return;
    this.metrics.queueingDelay.record(this.nowMs() - this.#fullSinceMs);
    this.#fullSinceMs = -1;
  }

  #taskTimer(kind: keyof typeof TASKS): Timer {
    let timer = this.#tasks[kind];
    if (timer === undefined) {
      timer = this.#registry.timer('<task>ExecutionTime', { task: TASKS[kind] });
      this.#tasks[kind] = timer;
    }
    return timer;
  }
}
