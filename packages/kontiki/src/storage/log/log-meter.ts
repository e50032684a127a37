import type { Clock } from '../../common/runtime.js';
import { MetricRegistry } from '../../metrics/metric-registry.js';
import { LOG_METRICS, type LogMetrics } from '../../metrics/sets/log-metrics.js';
import type { Timer } from '../../metrics/timer.js';
import type { LogWriter } from './log-writer.js';
import type { SegmentCache } from './segment-cache.js';
import type { SegmentList } from './segment-list.js';
import type { WriteBatch } from './write-batch.js';

/** The log writer's tasks, with their Ratis names. */
const TASKS = {
  write: 'writelog',
  start: 'startlogsegment',
  finalize: 'finalizelogsegment',
  truncate: 'truncatelog',
  purge: 'purgelog',
} as const;

const NO_INFO = { prefix: '', application: '', component: '', description: '' };

/** Records the metrics of one log (spec: metrics 5), at the cost of a few additions per batch. */
export class LogMeter {
  readonly metrics: LogMetrics;
  readonly #registry: MetricRegistry;
  readonly #clock: Clock;
  readonly #tasks: Partial<Record<keyof typeof TASKS, Timer>> = {};
  #syncBatchSize = 0;
  #fullSinceMs = -1;

  /** Without a registry, the metrics are recorded but never read. */
  constructor(clock: Clock, registry = new MetricRegistry(NO_INFO)) {
    this.#clock = clock;
    this.#registry = registry;
    this.metrics = registry.instruments(LOG_METRICS);
  }

  nowMs(): number {
    return this.#clock.nowMs();
  }

  /** Registers the log's size gauges, replacing those of any previous log. */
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

  /** Records that a batch was written between `fromMs` and `writtenMs`. */
  written(batch: WriteBatch, fromMs: number, writtenMs: number): void {
    this.metrics.enqueuedTime.record(fromMs - batch.startedMs);
    this.#taskTimer('write').record(writtenMs - fromMs);
  }

  synced(fromMs: number, syncedMs: number): void {
    this.metrics.syncTime.record(syncedMs - fromMs);
  }

  /** Records that a batch is durable; all its entries count with the latency of the first. */
  flushed(batch: WriteBatch): void {
    const { flushTime, flushCount, appendEntryLatency } = this.metrics;
    const nowMs = this.nowMs();
    this.#syncBatchSize = batch.count;
    flushCount.increment();
    flushTime.record(nowMs - batch.writeStartedMs);
    appendEntryLatency.record(nowMs - batch.startedMs, batch.count);
  }

  /** Times a file operation other than a write. */
  async task<T>(kind: keyof typeof TASKS, work: Promise<T>): Promise<T> {
    const fromMs = this.nowMs();
    const result = await work;
    const tookMs = this.nowMs() - fromMs;
    this.#taskTimer(kind).record(tookMs);
    if (kind === 'purge') this.metrics.purgeLog.record(tookMs);
    return result;
  }

  /** Records that the queue became full, or accepts entries again. */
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
