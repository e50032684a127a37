import { messageOf } from '../common/errors.js';
import { escaped } from '../common/printable.js';
import type { Runtime } from '../common/runtime.js';
import type { MetricRegistries } from '../metrics/metric-registries.js';
import type { MetricRegistry, MetricSample } from '../metrics/metric-registry.js';
import type { LogStream } from './node-logger.js';
import { nodeRuntime } from './node-runtime.js';

export interface MetricReporterOptions {
  /** Default: a minute. */
  readonly intervalMs?: number;
  /** Default: stderr of the process. */
  readonly stream?: LogStream;
  readonly runtime?: Runtime;
}

function countOf(sample: MetricSample): number {
  return 'value' in sample ? sample.value : sample.histogram.count;
}

function lineOf(sample: MetricSample, perSecond: number): string {
  const { fullName, kind } = sample;
  const rate = `${perSecond.toFixed(1)}/s`;
  if ('value' in sample) {
    return kind === 'gauge'
      ? `${fullName} ${sample.value}`
      : `${fullName} ${sample.value}, ${rate}`;
  }
  const { count, mean, max, percentile } = sample.histogram;
  const unit = kind === 'timer' ? ' ms' : '';
  const values = [mean, percentile(0.5), percentile(0.99), max].map((one) => one.toFixed(3));
  const [average, half, most, largest] = values;
  const times = `mean ${average}, p50 ${half}, p99 ${most}, max ${largest}${unit}`;
  return `${fullName} ${count}, ${rate}, ${times}`;
}

/** State machines and programs register their own gauges, which may throw. */
function samplesOf(registry: MetricRegistry, stream: LogStream): MetricSample[] {
  try {
    return registry.snapshot();
  } catch (error) {
    stream.write(escaped`some metrics cannot be read: ${messageOf(error)}\n`);
    return [];
  }
}

/**
 * Writes the metrics periodically, like Ratis' console reporter: rates per second, durations in
 * milliseconds. Metrics that have counted nothing are omitted. Does not keep the process alive.
 * Returns a function that stops it.
 */
export function reportMetrics(
  metrics: MetricRegistries,
  options: MetricReporterOptions = {},
): () => void {
  const { intervalMs = 60_000, stream = process.stderr } = options;
  const { clock, timers } = options.runtime ?? nodeRuntime();
  const counts = new Map<string, number>();
  let lastMs = clock.nowMs();
  const report = () => {
    timer = timers.schedule(intervalMs, report, true);
    const nowMs = clock.nowMs();
    const seconds = Math.max(1, nowMs - lastMs) / 1000;
    lastMs = nowMs;
    const lines = metrics.list().flatMap((registry) =>
      samplesOf(registry, stream).flatMap((sample) => {
        const count = countOf(sample);
        const before = counts.get(sample.fullName) ?? 0;
        counts.set(sample.fullName, count);
        if (count === 0 && sample.kind !== 'gauge') return [];
        return [escaped`${lineOf(sample, (count - before) / seconds)}\n`];
      }),
    );
    stream.write(lines.join(''));
  };
  let timer = timers.schedule(intervalMs, report, true);
  return () => timer.cancel();
}
