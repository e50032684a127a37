import { ComparedCluster } from '../compare/cluster.js';
import type { LoadClient, Phase, PhaseFigures } from '../compare/load-client.js';
import { slowestKnownPeak } from './peaks.js';
import { inRounds, type MeasureSetting } from './rounds.js';
import type { Series, SeriesContext } from './series.js';
import { workerKeys } from './threads.js';

const IN_FLIGHT = [1, 8, 16, 64, 256, 1_024];
const OPEN_LOOP_SHARES = [0.25, 0.5, 0.75];
const VALUE_BYTES = 128;
const GROUPS = 12;
const THREADS = [0, 1, 2, 4, 8];

/** Small writes of one group with more and more in flight. Returns the highest rate. */
async function climb(
  client: LoadClient,
  label: string,
  { add, scale, system }: SeriesContext,
): Promise<number> {
  let peak = 0;
  let leastWarmup = Math.round(system.warmupWrites * scale);
  // The largest first: it warms up for the others.
  for (const inFlight of [...IN_FLIGHT].reverse()) {
    const figures = await client.load(phaseOf({ inFlight, leastWarmup, scale }));
    leastWarmup = 0;
    peak = Math.max(peak, figures.perSecond);
    add(`${label}, ${inFlight} in flight`, asFigures(figures));
  }
  return peak;
}

function phaseOf(wanted: {
  readonly inFlight: number;
  readonly leastWarmup?: number;
  readonly rate?: number;
  readonly scale: number;
}): Phase {
  const { scale, leastWarmup = 0, ...rest } = wanted;
  return {
    ...rest,
    kind: 'write',
    sizeBytes: VALUE_BYTES,
    leastWarmup,
    warmupSeconds: 2 * scale,
    seconds: Math.max(1, 8 * scale),
  };
}

/** For a result, which holds nothing but numbers by name. */
export function asFigures(figures: PhaseFigures): Record<string, number> {
  return { ...figures };
}

/** One group under each of some loads, with keys whose effect is to be seen. */
async function measureKeys(
  { system, disk, properties, scale }: SeriesContext,
  keys: Readonly<Record<string, string>>,
  inFlight: readonly number[],
): Promise<PhaseFigures[]> {
  await using cluster = await ComparedCluster.start(system, {
    ...{ tls: true, groups: 1, parentDirectory: disk, stages: true },
    properties: { ...keys, ...properties },
  });
  const client = await cluster.connect();
  let leastWarmup = Math.round((system.warmupWrites * scale) / 2);
  const all: PhaseFigures[] = [];
  for (const one of inFlight) {
    all.push(await client.load(phaseOf({ inFlight: one, leastWarmup, scale })));
    leastWarmup = 0;
  }
  return all;
}

/** Sixteen in flight, with so many threads for the connections; 0: the main one does it. */
function withThreads(size: number): MeasureSetting {
  return async (context) => {
    context.step(`${size} threads`);
    const [figures] = await measureKeys(context, workerKeys(size), [16]);
    return { [`mutual TLS, ${size} threads, 16 in flight`]: { ...figures } };
  };
}

/** Followers that write one batch after the other, as Ratis' do, and ours do not by default. */
function composed(isComposed: boolean): MeasureSetting {
  const label = isComposed ? 'composed appends' : 'appends as they come';
  const keys = { 'raft.server.log.append-entries.compose.enabled': `${isComposed}` };
  return async (context) => {
    context.step(label);
    const [many, few] = await measureKeys(context, keys, [256, 16]);
    return { [`${label}, 256 at once`]: { ...many }, [`${label}, 16 at once`]: { ...few } };
  };
}

/** 128 bytes: one group with TLS and without, twelve groups, and an open loop. */
export const SMALL: Series = {
  name: 'small',
  help: 'values of 128 bytes: 1 to 1,024 in flight, 12 groups, and at fixed rates',
  systems: ['kontiki', 'ratis', 'hashicorp', 'etcd'],
  run: async (context) => {
    const { system, disk, properties, add, step, scale } = context;
    const slowest = slowestKnownPeak(scale);
    step(`fixed rates are shares of ${Math.round(slowest.perSecond)} /s: ${slowest.source}`);
    for (const tls of [true, false]) {
      const label = tls ? 'mutual TLS' : 'no TLS';
      step(`one group, ${label}`);
      const setup = { tls, groups: 1, parentDirectory: disk, properties, stages: true };
      await using cluster = await ComparedCluster.start(system, setup);
      const client = await cluster.connect();
      const peak = await climb(client, label, context);
      for (const share of tls ? OPEN_LOOP_SHARES : []) {
        // The first rate is the same for all systems.
        for (const rate of [Math.min(slowest.perSecond, peak) * share, peak * share].map(
          Math.round,
        )) {
          const figures = await client.load(phaseOf({ inFlight: 1, rate, scale }));
          add(`${label}, ${rate} /s whatever happens`, asFigures(figures));
        }
      }
      await client.check();
    }
    if (!system.hasGroups) return;
    step(`${GROUPS} groups`);
    const setup = { tls: true, groups: GROUPS, parentDirectory: disk, properties, stages: true };
    await using cluster = await ComparedCluster.start(system, setup);
    const client = await cluster.connect();
    const leastWarmup = Math.round(system.warmupWrites * scale);
    const figures = await client.load(phaseOf({ inFlight: 16, leastWarmup, scale }));
    add(`mutual TLS, ${GROUPS} groups with 16 in flight each`, asFigures(figures));
    await client.check();
    if (system.name !== 'kontiki') return;
    await inRounds(context, THREADS.map(withThreads));
    await inRounds(context, [false, true].map(composed));
  },
};
