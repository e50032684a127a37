import { ComparedCluster } from '../compare/cluster.js';
import type { Figures } from '../compare/scenarios.js';
import { inRounds, type MeasureSetting } from './rounds.js';
import type { Series, SeriesContext } from './series.js';
import { asFigures } from './small.js';
import { connectionKeys, spreadLabel, workerKeys } from './threads.js';

const GROUPS = 12;
const CONNECTIONS = [1, 2, 4];
const WORKERS = [0, 1, 2, 4];

/** What the settings below are compared under; without them, the default keys. */
const IN_MEMORY = 'mutual TLS, tmpfs';
const OTHERS = {
  'no TLS, tmpfs': { tls: false, onDisk: false },
  'mutual TLS, disk': { tls: true, onDisk: true },
};

/** Connections to each peer, threads that own them, and how groups are spread over them. */
const SPREAD: readonly (readonly [number, number, 'hash' | 'balanced'])[] = [
  ...CONNECTIONS.flatMap((connections) =>
    WORKERS.map((workers) => [connections, workers, 'hash'] as const),
  ),
  [4, 4, 'balanced'],
];

async function measure(
  context: SeriesContext,
  label: string,
  wanted: { readonly tls: boolean; readonly onDisk: boolean; readonly properties?: object },
): Promise<Figures> {
  const { system, disk, memory, properties, scale, step } = context;
  step(label);
  await using cluster = await ComparedCluster.start(system, {
    tls: wanted.tls,
    groups: GROUPS,
    largeValues: true,
    parentDirectory: wanted.onDisk ? disk : memory,
    stages: true,
    properties: { ...wanted.properties, ...properties },
  });
  const client = await cluster.connect();
  const figures = await client.load({
    ...{ kind: 'write', inFlight: 8, sizeBytes: 1_000_000 },
    leastWarmup: Math.round(3_000 * scale),
    warmupSeconds: 3 * scale,
    seconds: Math.max(1, 12 * scale),
  });
  await client.check();
  return asFigures(figures);
}

function settingOf([connections, workers, policy]: (typeof SPREAD)[number]): MeasureSetting {
  const isDefault = connections === 1 && workers === 0;
  const spread = isDefault ? [] : [spreadLabel(connections, workers)];
  const label = [IN_MEMORY, ...spread, ...(policy === 'hash' ? [] : [policy])].join(', ');
  const properties = { ...connectionKeys(connections, policy), ...workerKeys(workers) };
  return async (context) => ({
    [label]: await measure(context, label, { tls: true, onDisk: false, properties }),
  });
}

/** Twelve groups of one leader, 1 MB of state machine data an entry, 8 in flight a group. */
export const STORAGE: Series = {
  name: 'storage',
  help: '12 groups with entries of 1 MB: memory and disk, TLS, connections and threads',
  systems: ['kontiki', 'ratis'],
  run: async (context) => {
    const { system, add } = context;
    for (const [label, wanted] of Object.entries(OTHERS)) {
      add(label, await measure(context, label, wanted));
    }
    if (system.name !== 'kontiki') {
      add(IN_MEMORY, await measure(context, IN_MEMORY, { tls: true, onDisk: false }));
      return;
    }
    await inRounds(context, SPREAD.map(settingOf));
  },
};
