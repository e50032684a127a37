import { baseUnitOf, exportNameOf } from './export-name.js';
import { bucketBounds, resolutionOf, undefinedMetric } from './exported-families.js';
import type { Histogram } from './histogram.js';
import { type Labels, type MetricRegistry, NO_LABELS } from './metric-registry.js';

/** The content type of `prometheusText`. */
export const PROMETHEUS_CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

type Kind = 'counter' | 'gauge' | 'histogram' | 'timer';

/** The lines of one exported name, which must be contiguous. */
interface Family {
  readonly name: string;
  readonly factor: number;
  readonly bounds: readonly number[];
  /** The last label of each bucket. */
  readonly bucketLabels: readonly string[];
  readonly lines: string[];
}

/** The metrics in the text format of Prometheus. */
export function prometheusText(registries: Iterable<MetricRegistry>): string {
  const text = new PrometheusText();
  for (const registry of registries) text.add(registry);
  return [...text.parts()].join('');
}

/**
 * Builds the Prometheus text format one registry at a time, so that a server with many groups can
 * yield in between.
 */
export class PrometheusText {
  readonly #families = new Map<string, Family>();

  /** Reads the metrics of a registry. */
  add(registry: MetricRegistry): void {
    const common = labelText(registry.labels);
    const labelsOf = (labels: Labels) =>
      labels === NO_LABELS ? common : labelText({ ...registry.labels, ...labels });
    registry.read({
      onValue: (name, labels, kind, value) => {
        const family = this.#familyOf(registry, name, kind);
        const text = labelsOf(labels);
        const braced = text === '' ? '' : `{${text}}`;
        family.lines.push(`${family.name}${braced} ${numberText(value * family.factor)}\n`);
      },
      onHistogram: (name, labels, kind, histogram) => {
        addHistogram(this.#familyOf(registry, name, kind), labelsOf(labels), histogram);
      },
    });
  }

  /** The text, in chunks that end at line boundaries. */
  *parts(): Iterable<string> {
    for (const { lines } of this.#families.values()) yield lines.join('');
  }

  #familyOf(registry: MetricRegistry, family: string, kind: Kind): Family {
    const definition = registry.definitionOf(family) ?? undefinedMetric({ kind, family });
    const name = exportNameOf(registry.info, family, definition);
    const known = this.#families.get(name);
    if (known !== undefined) return known;
    const { factor } = baseUnitOf(definition.unit);
    const bounds = bucketBounds(resolutionOf({ kind }));
    const bucketLabels = bounds.map((bound) => `le="${numberText(bound * factor)}"`);
    const type = kind === 'timer' ? 'histogram' : kind;
    const head = `# HELP ${name} ${escapeHelp(definition.help)}\n# TYPE ${name} ${type}\n`;
    const made = { name, factor, bounds, bucketLabels, lines: [head] };
    this.#families.set(name, made);
    return made;
  }
}

/**
 * An empty histogram also lists all its buckets: Prometheus sees no increase in a series that first
 * appears with a value, and would put the first events in the highest bucket.
 */
function addHistogram(family: Family, labels: string, histogram: Histogram): void {
  const { name, factor, bounds, bucketLabels, lines } = family;
  const { count, sum } = histogram;
  const start = `${name}_bucket{${labels}${labels === '' ? '' : ','}`;
  const counts = count > 0 ? histogram.countsBelow(bounds) : [];
  for (const [i, label] of bucketLabels.entries())
    lines.push(`${start}${label}} ${counts[i] ?? 0}\n`);
  const braced = labels === '' ? '' : `{${labels}}`;
  lines.push(
    `${start}le="+Inf"} ${count}\n` +
      `${name}_sum${braced} ${numberText(sum * factor)}\n` +
      `${name}_count${braced} ${count}\n`,
  );
}

function labelText(labels: Labels): string {
  return Object.entries(labels)
    .map(([key, value]) => `${key}="${escapeLabel(value)}"`)
    .join(',');
}

/** Rounds away floating-point noise from unit conversion, as in 0.30000000000000004. */
function numberText(value: number): string {
  if (Number.isInteger(value)) return String(value);
  if (Number.isNaN(value)) return 'NaN';
  if (!Number.isFinite(value)) return value > 0 ? '+Inf' : '-Inf';
  return String(Number(value.toPrecision(15)));
}

function escapeHelp(text: string): string {
  return text.replace(/\\/g, '\\\\').replace(/\n/g, '\\n');
}

function escapeLabel(text: string): string {
  return /[\\\n"]/.test(text) ? escapeHelp(text).replace(/"/g, '\\"') : text;
}
