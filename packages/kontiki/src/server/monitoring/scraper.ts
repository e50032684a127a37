import { setTimeout as sleep } from 'node:timers/promises';
import type { Clock } from '../../common/runtime.js';
import type { MetricRegistries } from '../../metrics/metric-registries.js';
import { PrometheusText } from '../../metrics/prometheus.js';

/** The longest a scrape delays heartbeats and votes, regardless of the number of groups. */
const SLICE_MS = 5;
/** A real sleep between slices, so that other servers on the machine are not starved of CPU. */
const PAUSE_MS = 5;

/** Renders the metrics in time slices. Concurrent scrapes share one result. */
export class Scraper {
  readonly #metrics: MetricRegistries;
  readonly #clock: Clock;
  #current: Promise<Buffer> | undefined;

  constructor(metrics: MetricRegistries, clock: Clock) {
    this.#metrics = metrics;
    this.#clock = clock;
  }

  /** Returns the metrics in the Prometheus text format. Rejects if a gauge throws. */
  scrape(): Promise<Buffer> {
    this.#current ??= this.#write().finally(() => {
      this.#current = undefined;
    });
    return this.#current;
  }

  async #write(): Promise<Buffer> {
    const text = new PrometheusText();
    await this.#inSlices(this.#metrics.list(), (registry) => {
      // Its group may have been removed meanwhile.
      if (this.#metrics.get(registry.info) === registry) text.add(registry);
    });
    const parts: Buffer[] = [];
    await this.#inSlices(text.parts(), (part) => parts.push(Buffer.from(part)));
    return Buffer.concat(parts);
  }

  async #inSlices<T>(items: Iterable<T>, work: (item: T) => void): Promise<void> {
    let sinceMs = this.#clock.nowMs();
    for (const item of items) {
      work(item);
      if (this.#clock.nowMs() - sinceMs < SLICE_MS) continue;
      await sleep(PAUSE_MS);
      sinceMs = this.#clock.nowMs();
    }
  }
}
