import { Counter } from './counter.js';
import type { MetricDefinition, MetricSet } from './definition.js';
import { Timer } from './timer.js';

type Definitions = Readonly<Record<string, MetricDefinition>>;
type List = readonly (Counter | Timer)[];

/** The names of a set's instruments in order, and an object that looks them up in a list. */
interface Layout {
  readonly names: readonly string[];
  readonly view: object;
}

const layouts = new WeakMap<Definitions, Layout>();

function layoutOf(metrics: Definitions): Layout {
  const known = layouts.get(metrics);
  if (known !== undefined) return known;
  const names = Object.keys(metrics).filter(
    (name) => metrics[name]?.kind !== 'gauge' && !name.includes('<'),
  );
  const view = {};
  names.forEach((name, i) => {
    const get = function (this: { readonly list: List }) {
      return this.list[i];
    };
    Object.defineProperty(view, name, { get });
  });
  const layout = { names, view };
  layouts.set(metrics, layout);
  return layout;
}

/**
 * The counters and timers of one set in one registry. A server can have thousands of groups with
 * over a hundred instruments each, so they are kept in a plain array and the name lookup is shared.
 */
export class InstrumentList {
  /** Has the properties of `Instruments` for the set. */
  readonly byName: object;
  readonly #list: List;
  readonly #names: readonly string[];

  constructor(set: MetricSet) {
    const { names, view } = layoutOf(set.metrics);
    const isCounter = (name: string) => set.metrics[name]?.kind === 'counter';
    const list = names.map((name) => (isCounter(name) ? new Counter() : new Timer()));
    this.#list = list;
    this.#names = names;
    this.byName = Object.assign(Object.create(view), { list });
  }

  find(name: string): Counter | Timer | undefined {
    const at = this.#names.indexOf(name);
    return at < 0 ? undefined : this.#list[at];
  }

  entries(): (readonly [string, Counter | Timer])[] {
    return this.#names.map((name, i) => [name, this.#list[i] as Counter | Timer]);
  }
}
