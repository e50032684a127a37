import type { MetricDefinition, MetricUnit } from './definition.js';
import { baseUnitOf, exportNameOf } from './export-name.js';
import type { MetricRegistry, MetricSample } from './metric-registry.js';

/** Bounds of a timer's buckets in units of its resolution: 128 µs to 16.8 s. */
const BOUND_EXPONENTS = Array.from({ length: 18 }, (_, i) => i + 7);

/** All metrics with the same exported name, which differ only in their labels. */
export interface ExportedFamily {
  readonly name: string;
  readonly help: string;
  readonly kind: 'counter' | 'gauge' | 'histogram';
  readonly unit: MetricUnit | undefined;
  /** The factor that converts values to the base unit. */
  readonly factor: number;
  readonly samples: MetricSample[];
}

/** Upper bounds of the exported buckets, in the unit of the histogram. */
export function bucketBounds(resolution: number): number[] {
  return BOUND_EXPONENTS.map((exponent) => 2 ** exponent * resolution);
}

/** The resolution of timers in milliseconds; 1 for other histograms. */
export function resolutionOf(sample: Pick<MetricSample, 'kind'>): number {
  return sample.kind === 'timer' ? 0.001 : 1;
}

/** Gauges registered by state machines and programs may throw. */
function samplesOf(registry: MetricRegistry, onError: (error: unknown) => void): MetricSample[] {
  try {
    return registry.snapshot();
  } catch (error) {
    onError(error);
    return [];
  }
}

/**
 * All metrics of the registries by exported name, in order of first appearance. A registry that
 * cannot be read is skipped, and its error is passed to `onError`.
 */
export function exportedFamilies(
  registries: Iterable<MetricRegistry>,
  onError: (error: unknown) => void,
): ExportedFamily[] {
  const families = new Map<string, ExportedFamily>();
  for (const registry of registries) {
    for (const sample of samplesOf(registry, onError)) {
      const definition = registry.definitionOf(sample.family) ?? undefinedMetric(sample);
      const name = exportNameOf(registry.info, sample.family, definition);
      let family = families.get(name);
      if (family === undefined) {
        const kind = 'histogram' in sample ? 'histogram' : sample.kind;
        const { help, unit } = definition;
        family = { name, help, kind, unit, factor: baseUnitOf(unit).factor, samples: [] };
        families.set(name, family);
      }
      family.samples.push(sample);
    }
  }
  return [...families.values()];
}

/** The definition for a metric that an application registered under its own name. */
export function undefinedMetric({
  kind,
  family,
}: Pick<MetricSample, 'kind' | 'family'>): MetricDefinition {
  if (kind === 'timer') return { kind, help: family, unit: 'milliseconds' };
  return { kind: kind === 'counter' ? kind : 'gauge', help: family };
}
