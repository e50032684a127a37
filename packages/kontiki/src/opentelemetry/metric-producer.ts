import type { HrTime } from '@opentelemetry/api';
import type {
  CollectionResult,
  DataPoint,
  Histogram,
  MetricData,
  MetricProducer,
} from '@opentelemetry/sdk-metrics';
import { baseUnitOf } from '../metrics/export-name.js';
import {
  bucketBounds,
  type ExportedFamily,
  exportedFamilies,
  resolutionOf,
} from '../metrics/exported-families.js';
import type { MetricRegistries } from '../metrics/metric-registries.js';
import type { MetricSample } from '../metrics/metric-registry.js';

export type Resource = CollectionResult['resourceMetrics']['resource'];

export interface ProducerOptions {
  /** The resource that the metrics belong to; use the same one as for the reader's own metrics. */
  readonly resource: Resource;
}

/** Values of the SDK's enums, copied to avoid loading the SDK for three numbers. */
const CUMULATIVE = 1;
const PointType = { HISTOGRAM: 0, GAUGE: 2, SUM: 3 } as const;
const DOUBLE = 1;

/** UCUM, as OpenTelemetry names units. */
const UNITS = { seconds: 's', bytes: 'By' } as const;

function hrTime(ms: number): HrTime {
  const seconds = Math.floor(ms / 1000);
  return [seconds, Math.round((ms - seconds * 1000) * 1e6)];
}

/**
 * The metrics of a server or client for a reader of the SDK: `new PeriodicExportingMetricReader({
 * exporter, metricProducers: [openTelemetryProducer(server.metrics, { resource })] })`. Nothing is
 * counted twice; names and buckets are those of the Prometheus endpoint.
 */
export function openTelemetryProducer(
  metrics: MetricRegistries,
  { resource }: ProducerOptions,
): MetricProducer {
  const startTime = hrTime(Date.now());
  return {
    async collect(): Promise<CollectionResult> {
      const times = { startTime, endTime: hrTime(Date.now()) };
      // A rejected collection would also drop the application's own metrics.
      const errors: unknown[] = [];
      const families = exportedFamilies(metrics.list(), (error) => errors.push(error));
      const data = families.map((family) => dataOf(family, times));
      const scopeMetrics = [{ scope: { name: 'kontiki' }, metrics: data }];
      return { resourceMetrics: { resource, scopeMetrics }, errors };
    },
  };
}

type Times = Pick<DataPoint<number>, 'startTime' | 'endTime'>;

function dataOf(family: ExportedFamily, times: Times): MetricData {
  const { name, help, unit, kind, factor, samples } = family;
  const base = baseUnitOf(unit).name;
  const descriptor = {
    name,
    description: help,
    unit: base === undefined ? '' : UNITS[base],
    valueType: DOUBLE,
  } as const;
  const common = { descriptor, aggregationTemporality: CUMULATIVE } as const;
  if (kind === 'histogram') {
    const dataPoints = samples.map((sample) => histogramPoint(sample, factor, times));
    return { ...common, dataPointType: PointType.HISTOGRAM, dataPoints };
  }
  const dataPoints = samples.flatMap((sample) =>
    'value' in sample
      ? [{ ...times, attributes: sample.labels, value: sample.value * factor }]
      : [],
  );
  if (kind === 'gauge') return { ...common, dataPointType: PointType.GAUGE, dataPoints };
  return { ...common, dataPointType: PointType.SUM, isMonotonic: true, dataPoints };
}

function histogramPoint(sample: MetricSample, factor: number, times: Times): DataPoint<Histogram> {
  if ('value' in sample) throw new TypeError(`${sample.fullName} is not a histogram`);
  const { histogram, labels } = sample;
  const bounds = bucketBounds(resolutionOf(sample));
  const below = [...histogram.countsBelow(bounds), histogram.count];
  const counts = below.map((count, i) => count - (below[i - 1] ?? 0));
  const value = {
    buckets: { boundaries: bounds.map((bound) => bound * factor), counts },
    sum: histogram.sum * factor,
    count: histogram.count,
    max: histogram.max * factor,
  };
  return { ...times, attributes: labels, value };
}
