import type { MetricDefinition, MetricUnit } from './definition.js';

/** An exporter's base unit, and the factor that converts a value to it. */
export interface BaseUnit {
  readonly name: 'seconds' | 'bytes' | undefined;
  readonly factor: number;
}

const BASE_UNITS: Readonly<Record<MetricUnit, BaseUnit>> = {
  milliseconds: { name: 'seconds', factor: 1e-3 },
  nanoseconds: { name: 'seconds', factor: 1e-9 },
  bytes: { name: 'bytes', factor: 1 },
  megabytes: { name: 'bytes', factor: 2 ** 20 },
};
const NO_UNIT: BaseUnit = { name: undefined, factor: 1 };

export function baseUnitOf(unit: MetricUnit | undefined): BaseUnit {
  return unit === undefined ? NO_UNIT : BASE_UNITS[unit];
}

export function snakeCase(text: string): string {
  return text
    .replace(/<\w+>/g, '_')
    .replace(/([a-z0-9])([A-Z])/g, '$1_$2')
    .replace(/[^A-Za-z0-9]+/g, '_')
    .replace(/^_+|_+$/g, '')
    .toLowerCase();
}

interface MetricOwner {
  readonly application: string;
  readonly component: string;
}

interface KnownName extends MetricOwner {
  readonly name: string;
  readonly exported: string;
}

/** Caches exported names, since every group of a server has the same metrics. */
const knownNames = new WeakMap<object, KnownName>();

/**
 * The exported name of a metric: application, component and name in snake case, without labels, and
 * with the unit and `_total` suffixes that Prometheus expects.
 */
export function exportNameOf(
  set: MetricOwner,
  name: string,
  definition: Omit<MetricDefinition, 'help'>,
): string {
  const { application, component } = set;
  const known = knownNames.get(definition);
  // Two metrics may share a definition.
  if (known?.name === name && known.component === component && known.application === application) {
    return known.exported;
  }
  const exported = makeName(set, name, definition);
  knownNames.set(definition, { application, component, name, exported });
  return exported;
}

function makeName(
  set: MetricOwner,
  name: string,
  definition: Omit<MetricDefinition, 'help'>,
): string {
  const { kind, exportAs, unit } = definition;
  let base = snakeCase(exportAs ?? name).replace(/(_in)?_bytes$|_(count|total)$/, '');
  const { name: unitName } = baseUnitOf(unit);
  if (unitName !== undefined) base += `_${unitName}`;
  if (kind === 'counter') base += '_total';
  return `${snakeCase(set.application)}_${snakeCase(set.component)}_${base}`;
}
