import { InvalidArgumentError } from '../common/errors.js';
import { Counter } from './counter.js';
import {
  type Instruments,
  type MetricDefinition,
  type MetricSet,
  nameWithLabels,
} from './definition.js';
import { Histogram, type HistogramSnapshot } from './histogram.js';
import { InstrumentList } from './instruments.js';
import { Timer } from './timer.js';

/** Names and values that distinguish metrics of the same name for an exporter. */
export type Labels = Readonly<Record<string, string>>;

/** The identity of a registry: all four fields together. */
export interface RegistryInfo {
  /** Usually the member id. */
  readonly prefix: string;
  readonly application: string;
  readonly component: string;
  readonly description: string;
}

/** A function called whenever metrics are read. Returning undefined omits the gauge. */
export type Gauge = () => number | undefined;

/** A gauge reading: one value, none, or one per label set. */
export type Reading =
  | number
  | undefined
  | readonly { readonly labels: Labels; readonly value: number }[];

/** Gauges by name, as functions of the observed object, so that all such objects can share them. */
export type Readers<T> = Readonly<Record<string, (target: T) => Reading>>;

type Instrument = Counter | Gauge | Histogram | Timer;

interface Metric {
  readonly kind: 'counter' | 'gauge' | 'histogram' | 'timer';
  /** The name without its labels, as its definition has it. */
  readonly family: string;
  readonly labels: Labels;
  readonly instrument: Instrument;
}

/** Gauges, and how to read one by its name. */
interface Observed {
  readonly readers: object;
  read(name: string): Reading;
}

export interface SampleName {
  /** Name within the registry. */
  readonly name: string;
  /** `<application>.<component>.<prefix>.<name>` */
  readonly fullName: string;
  /** The name that all metrics share which differ in labels only, such as `<peer>_latency`. */
  readonly family: string;
  readonly labels: Labels;
}

/** The state of one metric. Timers are in milliseconds. */
export type MetricSample = SampleName &
  (
    | { readonly kind: 'counter' | 'gauge'; readonly value: number }
    | { readonly kind: 'histogram' | 'timer'; readonly histogram: HistogramSnapshot }
  );

/** Visits the state of each metric in turn, without building their names. */
export interface MetricReader {
  /** `labels` are the metric's own labels, in addition to those of its registry. */
  onValue(family: string, labels: Labels, kind: 'counter' | 'gauge', value: number): void;
  onHistogram(
    family: string,
    labels: Labels,
    kind: 'histogram' | 'timer',
    histogram: Histogram,
  ): void;
}

export const NO_LABELS: Labels = Object.freeze({});

function kindOf(instrument: Counter | Histogram): Metric['kind'] {
  if (instrument instanceof Counter) return 'counter';
  return instrument instanceof Timer ? 'timer' : 'histogram';
}

function readInstrument(
  reader: MetricReader,
  family: string,
  labels: Labels,
  instrument: Counter | Histogram,
): void {
  if (instrument instanceof Counter) reader.onValue(family, labels, 'counter', instrument.value);
  else {
    const kind = instrument instanceof Timer ? 'timer' : 'histogram';
    reader.onHistogram(family, labels, kind, instrument);
  }
}

/**
 * The metrics of one component. Requesting a metric again returns the same instance; look it up
 * once and keep it, so that an update is a plain addition.
 */
export class MetricRegistry {
  readonly info: RegistryInfo;
  /** Labels of every metric in it. */
  readonly labels: Labels;
  readonly #definitions: Readonly<Record<string, MetricDefinition>>;
  #ofSet: InstrumentList | undefined;
  /** Both are allocated lazily: a server can have thousands of groups. */
  #observed: Observed[] | undefined;
  #metrics: Map<string, Metric> | undefined;

  /** `definitions` supplies the descriptions for exporters. */
  constructor(
    info: RegistryInfo,
    labels: Labels = NO_LABELS,
    definitions: Readonly<Record<string, MetricDefinition>> = {},
  ) {
    this.info = info;
    this.labels = labels;
    this.#definitions = definitions;
  }

  /** The definition of a metric, by the name without labels. */
  definitionOf(family: string): MetricDefinition | undefined {
    return Object.hasOwn(this.#definitions, family) ? this.#definitions[family] : undefined;
  }

  /** The counters and timers of the registry's set; callers keep them for updates. */
  instruments<M extends Readonly<Record<string, MetricDefinition>>>(
    set: MetricSet<M>,
  ): Instruments<M> {
    this.#ofSet ??= new InstrumentList(set);
    // The cast is safe: a registry holds one set, whose definitions also define the type.
    return this.#ofSet.byName as Instruments<M>;
  }

  /** Registers gauges that are read from `target` whenever metrics are read. */
  observe<T>(readers: Readers<T>, target: T): void {
    this.#observed ??= [];
    this.#observed.push({ readers, read: (name) => readers[name]?.(target) });
  }

  counter(name: string, labels: Labels = NO_LABELS): Counter {
    return this.#find(name, 'counter', labels, () => new Counter());
  }

  timer(name: string, labels: Labels = NO_LABELS): Timer {
    return this.#find(name, 'timer', labels, () => new Timer());
  }

  /** `resolution` is the width of the finest bucket; only the first registration sets it. */
  histogram(name: string, resolution = 1, labels: Labels = NO_LABELS): Histogram {
    return this.#find(name, 'histogram', labels, () => new Histogram(resolution));
  }

  /** Registers a gauge; the first registration of a name wins. */
  gauge(name: string, read: Gauge, labels: Labels = NO_LABELS): void {
    this.#find(name, 'gauge', labels, () => read);
  }

  /** Removes a metric; returns true if it existed. */
  remove(name: string, labels: Labels = NO_LABELS): boolean {
    return this.#metrics?.delete(nameWithLabels(name, labels)) ?? false;
  }

  /** The state of all metrics, in the order of registration. */
  snapshot(): MetricSample[] {
    const samples: MetricSample[] = [];
    this.read({
      onValue: (family, labels, kind, value) => {
        samples.push({ ...this.#nameOf(family, labels), kind, value });
      },
      onHistogram: (family, labels, kind, histogram) => {
        samples.push({
          ...this.#nameOf(family, labels),
          kind,
          histogram: histogram.snapshot(),
        });
      },
    });
    return samples;
  }

  /** Like `snapshot`, but cheap enough for reading the metrics of thousands of groups. */
  read(reader: MetricReader): void {
    for (const [family, instrument] of this.#ofSet?.entries() ?? []) {
      // Some counts are kept elsewhere, so the set's own counter is never updated.
      if (this.#observed?.some(({ readers }) => Object.hasOwn(readers, family)) === true) continue;
      readInstrument(reader, family, NO_LABELS, instrument);
    }
    for (const { readers, read } of this.#observed ?? []) {
      for (const family of Object.keys(readers)) this.#onReading(reader, family, read(family));
    }
    for (const { family, labels, instrument } of this.#metrics?.values() ?? []) {
      if (typeof instrument === 'function') {
        const value = instrument();
        if (value !== undefined) reader.onValue(family, labels, this.#kindOf(family), value);
      } else readInstrument(reader, family, labels, instrument);
    }
  }

  #onReading(reader: MetricReader, family: string, reading: Reading): void {
    if (reading === undefined) return;
    const kind = this.#kindOf(family);
    if (typeof reading === 'number') reader.onValue(family, NO_LABELS, kind, reading);
    else for (const { labels, value } of reading) reader.onValue(family, labels, kind, value);
  }

  /** Some counters are kept elsewhere and read on demand, like gauges. */
  #kindOf(family: string): 'counter' | 'gauge' {
    return this.definitionOf(family)?.kind === 'counter' ? 'counter' : 'gauge';
  }

  #nameOf(family: string, labels: Labels): SampleName {
    const { prefix, application, component } = this.info;
    const name = nameWithLabels(family, labels);
    const fullName = `${application}.${component}.${prefix}.${name}`;
    return { name, fullName, family, labels: { ...this.labels, ...labels } };
  }

  #find<T extends Instrument>(
    family: string,
    kind: Metric['kind'],
    labels: Labels,
    create: () => T,
  ): T {
    const name = nameWithLabels(family, labels);
    const ofSet = this.#ofSet?.find(name);
    const existing = this.#metrics?.get(name);
    const existingKind = ofSet === undefined ? existing?.kind : kindOf(ofSet);
    if (existingKind !== undefined) {
      if (existingKind !== kind) {
        throw new InvalidArgumentError(`metric ${name} is a ${existingKind}, not a ${kind}`);
      }
      return (ofSet ?? existing?.instrument) as T;
    }
    const instrument = create();
    this.#metrics ??= new Map();
    this.#metrics.set(name, { kind, family, labels, instrument });
    return instrument;
  }
}
