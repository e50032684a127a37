import type { GroupMetrics } from '../../metrics/sets/division-metrics.js';

/**
 * Follows one write of the leader at a time through its stages: which of them takes how long is
 * known without a clock reading for every write.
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

  /** A write got its place in the log; it is followed unless another one is. */
  proposed(index: number): void {
    if (this.#index >= 0) return;
    this.#index = index;
    this.#startedMs = this.#nowMs();
    this.#isFlushed = false;
    this.#isCommitted = false;
  }

  /** The log is on this server's disk up to `index`. */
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

  /** The write may never be applied here: the leader lost its office. */
  forget(): void {
    this.#index = -1;
  }
}
