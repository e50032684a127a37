import type { GroupMetrics } from '../../metrics/sets/division-metrics.js';

/**
 * Samples one write at a time through its stages on the leader, which measures each stage without
 * reading the clock for every write.
 */
export class WriteProbe {
  readonly #metrics: GroupMetrics;
  readonly #nowMs: () => number;
  #index = -1;
  #startedMs = 0;
  #isFlushed = false;
  #isCommitted = false;

  constructor(metrics: GroupMetrics, nowMs: () => number) {
    this.#metrics = metrics;
    this.#nowMs = nowMs;
  }

  /** Starts sampling the write at `index`, unless another is being sampled. */
  proposed(index: number): void {
    if (this.#index >= 0) return;
    this.#index = index;
    this.#startedMs = this.#nowMs();
    this.#isFlushed = false;
    this.#isCommitted = false;
  }

  /** Records that the local log is durable up to `index`. */
  flushed(index: number): void {
    if (this.#index < 0 || index < this.#index || this.#isFlushed) return;
    this.#isFlushed = true;
    this.#metrics.writeFlushTime.record(this.#nowMs() - this.#startedMs);
  }

  committed(index: number): void {
    if (this.#index < 0 || index < this.#index || this.#isCommitted) return;
    this.#isCommitted = true;
    this.#metrics.writeCommitTime.record(this.#nowMs() - this.#startedMs);
  }

  applied(index: number): void {
    if (index !== this.#index) return;
    this.#metrics.writeApplyTime.record(this.#nowMs() - this.#startedMs);
    this.#index = -1;
  }

  /** Drops the sample on a role change, since the write may never be applied here. */
  forget(): void {
    this.#index = -1;
  }
}
