import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapStatistics } from 'node:v8';
import type { Clock } from '../../common/runtime.js';
import type { MetricRegistry, Readers } from '../../metrics/metric-registry.js';
import { PROCESS_METRICS, type ProcessMetrics } from '../../metrics/sets/server-metrics.js';

/** The sampling interval of the event loop delay, in milliseconds. */
const SAMPLE_MS = 20;

const MICROSECONDS_PER_MS = 1000;
const SECONDS_TO_MS = 1000;

const PROCESS_GAUGES: Readers<undefined> = {
  cpuTime: () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / MICROSECONDS_PER_MS;
  },
  residentMemory: () => process.memoryUsage.rss(),
  heapUsed: () => getHeapStatistics().used_heap_size,
  heapLimit: () => getHeapStatistics().heap_size_limit,
  activeHandles: () => process.getActiveResourcesInfo().length,
  uptime: () => process.uptime() * SECONDS_TO_MS,
};

/**
 * Measures the process. Its timer fires 50 times a second, so it is started only when metrics are
 * served.
 */
export class ProcessMeter {
  readonly #registry: MetricRegistry;
  readonly #metrics: ProcessMetrics;
  readonly #clock: Clock;
  readonly #observer: PerformanceObserver;
  #timer: NodeJS.Timeout | undefined;

  constructor(registry: MetricRegistry, clock: Clock) {
    this.#registry = registry;
    this.#metrics = registry.instruments(PROCESS_METRICS);
    this.#clock = clock;
    const { gcPause } = this.#metrics;
    this.#observer = new PerformanceObserver((list) => {
      for (const { duration } of list.getEntries()) gcPause.record(duration);
    });
  }

  start(): void {
    this.#observer.observe({ entryTypes: ['gc'] });
    this.#registry.observe(PROCESS_GAUGES, undefined);
    let lastMs = this.#clock.nowMs();
    const sample = () => {
      const nowMs = this.#clock.nowMs();
      this.#metrics.eventLoopDelay.record(nowMs - lastMs - SAMPLE_MS);
      lastMs = nowMs;
    };
    this.#timer = setInterval(sample, SAMPLE_MS);
    this.#timer.unref();
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#observer.disconnect();
  }
}
