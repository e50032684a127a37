import { ComparedCluster } from '../compare/cluster.js';
import type { PhaseFigures } from '../compare/load-client.js';
import { onProcessors } from '../compare/pin.js';
import { type Costs, costsOf, deviation, isTrusted, predict } from './model.js';
import { inRounds, type MeasureSetting } from './rounds.js';
import type { Series, SeriesContext } from './series.js';
import { asFigures } from './small.js';
import { connectionKeys, processorsLabel, spreadLabel, workerKeys } from './threads.js';

/** Connections to each peer, and threads that own them. */
const SPREAD = [
  [1, 0],
  [4, 4],
] as const;
const ESTIMATED_PROCESSORS = [8, 16, 40];

async function measure(
  { system, memory, properties, scale }: SeriesContext,
  keys: Readonly<Record<string, string>>,
): Promise<PhaseFigures> {
  await using cluster = await ComparedCluster.start(system, {
    ...{ tls: true, groups: 12, parentDirectory: memory },
    properties: { ...keys, ...properties },
  });
  const client = await cluster.connect();
  const figures = await client.load({
    ...{ kind: 'write', inFlight: 8, sizeBytes: 1_000_000 },
    leastWarmup: Math.round(1_200 * scale),
    warmupSeconds: 3 * scale,
    seconds: Math.max(1, 12 * scale),
  });
  await client.check();
  return figures;
}

/** One setting of connections and threads on so many processors. */
function pointOf(connections: number, threads: number, processors: number) {
  const label = `${processorsLabel(processors)}, ${spreadLabel(connections, threads)}`;
  const keys = { ...connectionKeys(connections), ...workerKeys(threads) };
  const measureSetting: MeasureSetting = async (context) => {
    context.step(label);
    const figures = await onProcessors(processors, () => measure(context, keys));
    return { [label]: asFigures(figures) };
  };
  return { label, measure: measureSetting };
}

/**
 * The load of `storage` on one processor and on two. What it costs on one must predict what the
 * other reaches, and the reverse; if so, the same costs estimate larger machines.
 */
export const CORES: Series = {
  name: 'cores',
  help: 'storage on one processor and on two, and what more would give (an estimate)',
  systems: ['kontiki'],
  run: async (context) => {
    const { add, step } = context;
    const pairs = SPREAD.map(([connections, threads]) => ({
      label: spreadLabel(connections, threads),
      one: pointOf(connections, threads, 1),
      two: pointOf(connections, threads, 2),
    }));
    const points = pairs.flatMap(({ one, two }) => [one.measure, two.measure]);
    const measured = await inRounds(context, points);
    const estimated = new Map<string, Costs>();
    for (const { label, one, two } of pairs) {
      const [ofOne, ofTwo] = [measured.get(one.label) ?? {}, measured.get(two.label) ?? {}];
      const deviations = {
        ofOne: deviation(predict(costsOf(ofTwo), 1), ofOne['megabytesPerSecond'] ?? 0),
        ofTwo: deviation(predict(costsOf(ofOne), 2), ofTwo['megabytesPerSecond'] ?? 0),
      };
      add(`model against measurement, ${label}`, deviations);
      const missed = Object.values(deviations).map((part) => `${(part * 100).toFixed(0)} %`);
      step(`the model is off by ${missed[0]} on one processor, and by ${missed[1]} on two`);
      if (isTrusted(Object.values(deviations))) estimated.set(label, costsOf(ofTwo));
      else step(`the model does not hold with ${label}: nothing is estimated from it`);
    }
    if (estimated.size > 0) estimate(context, estimated);
  },
};

/** Of each setting; the best one is the point. */
function estimate({ add, step }: SeriesContext, settings: ReadonlyMap<string, Costs>): void {
  for (const processors of ESTIMATED_PROCESSORS) {
    const rates = [...settings].map(([label, costs]) => {
      const megabytesPerSecond = predict(costs, processors);
      step(`estimate: ${label} on ${processors} processors: ${megabytesPerSecond.toFixed(0)} MB/s`);
      return megabytesPerSecond;
    });
    add(`estimate for ${processors} processors`, { megabytesPerSecond: Math.max(...rates) });
  }
}
