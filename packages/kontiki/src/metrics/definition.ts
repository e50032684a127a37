import type { Counter } from './counter.js';
import type { Timer } from './timer.js';

/** Unit of a metric's value in this API; exporters turn it into a base unit. */
export type MetricUnit = 'milliseconds' | 'nanoseconds' | 'bytes' | 'megabytes';

/** The definition of a metric, shared by all its instances. */
export interface MetricDefinition {
  readonly kind: 'counter' | 'gauge' | 'timer';
  /** The description, without a final period. */
  readonly help: string;
  readonly unit?: MetricUnit;
  /** The name from which exporters derive theirs, where the API name would read badly. */
  readonly exportAs?: string;
}

/**
 * The metrics of one component by name. `<peer>` and the like stand for the value of the label of
 * that name.
 */
export interface MetricSet<
  M extends Readonly<Record<string, MetricDefinition>> = Readonly<Record<string, MetricDefinition>>,
> {
  readonly application: string;
  readonly component: string;
  readonly description: string;
  readonly metrics: M;
}

/** A metric definition whose kind is part of its type. */
export interface MetricOf<K extends MetricDefinition['kind']> extends MetricDefinition {
  readonly kind: K;
}

export type Extras = Pick<MetricDefinition, 'exportAs' | 'unit'>;

export function counter(help: string, extras: Extras = {}): MetricOf<'counter'> {
  return { kind: 'counter', help, ...extras };
}

export function gauge(help: string, extras: Extras = {}): MetricOf<'gauge'> {
  return { kind: 'gauge', help, ...extras };
}

/** Defines a timer; durations are in milliseconds. */
export function timer(
  help: string,
  extras: Pick<MetricDefinition, 'exportAs'> = {},
): MetricOf<'timer'> {
  return { kind: 'timer', help, unit: 'milliseconds', ...extras };
}

export function defineMetrics<M extends Readonly<Record<string, MetricDefinition>>>(
  set: MetricSet<M>,
): MetricSet<M> {
  return set;
}

/**
 * The counters and timers of a set that have no label in their name, for updates without a lookup.
 */
export type Instruments<M extends Readonly<Record<string, MetricDefinition>>> = {
  readonly [K in keyof M as K extends `${string}<${string}`
    ? never
    : M[K]['kind'] extends 'gauge'
      ? never
      : K]: M[K]['kind'] extends 'counter' ? Counter : Timer;
};

/** Label values that are omitted from names. */
const USUAL: Readonly<Record<string, string>> = { level: 'MAJORITY' };

/** The name of one metric: `clientWatch<level>Request` is `clientWatch-ALLRequest` for ALL. */
export function nameWithLabels(name: string, labels: Readonly<Record<string, string>>): string {
  if (!name.includes('<')) return name;
  return name.replace(/<(\w+)>/g, (whole, label: string) => {
    const value = labels[label];
    if (value === undefined) return whole;
    const usual = USUAL[label];
    if (usual === undefined) return value;
    return value === usual ? '' : `-${value}`;
  });
}
