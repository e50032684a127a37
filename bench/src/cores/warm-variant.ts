/** Clusters that have warmed up, and can be measured on the model. */
import type { LoadClient } from '../compare/load-client.js';
import type { SettingsOptions } from '../settings/options.js';
import {
  loadOn,
  type ModelFigures,
  machinesOf,
  slowDown,
  type Variant,
  WRITES,
  withVariant,
} from './library-model.js';
import type { Machine } from './slow-cores.js';
import { finishWarmUp, WARM_ENTRIES } from './warm-up.js';

/** Cold servers answer in bursts, and a phase without an answer fails. */
const SHORTEST_SECONDS = 5;
/** As in `compare`. On a quiet machine, this time is enough for the entries of the warm-up. */
export const WARM_SECONDS = { kontiki: 40, ratis: 80 } as const;

export interface WarmCluster {
  readonly machines: readonly Machine[];
  readonly client: LoadClient;
}

const slowDownAll = (all: readonly WarmCluster[]) =>
  slowDown(...all.map(({ machines }) => machines));

/** Loads all clusters at once, and returns the entries of the one that has written the fewest. */
async function warm(all: readonly WarmCluster[], seconds: number): Promise<number> {
  const load = { ...WRITES, seconds: Math.max(SHORTEST_SECONDS, seconds) };
  return Math.min(...(await Promise.all(all.map(({ client }) => client.warmUp(load)))));
}

/**
 * Warms the servers up at full speed, for `seconds` or longer. Some threads and connections begin
 * only once the servers are slow, so the warm-up has a slow part. Otherwise V8 would compile their
 * code during the measurement, at a twelfth of its speed.
 */
export async function warmTogether(
  all: readonly WarmCluster[],
  seconds: number,
  { scale }: SettingsOptions,
): Promise<void> {
  let entries = await warm(all, (scale * seconds) / 4);
  {
    using _slow = slowDownAll(all);
    entries += await warm(all, 10 * scale * all.length);
  }
  entries += await warm(all, (3 * scale * seconds) / 4);
  await finishWarmUp(WARM_ENTRIES * Math.min(1, scale) - entries, (more) => warm(all, more));
}

/** Runs `action` on fresh servers that have warmed up. */
export function withWarmVariant<T>(
  variant: Variant,
  options: SettingsOptions,
  action: (warmed: WarmCluster) => Promise<T>,
): Promise<T> {
  return withVariant(variant, options, async (cluster, client) => {
    const warmed = { machines: machinesOf(cluster), client };
    await warmTogether([warmed], WARM_SECONDS[variant.system], options);
    return await action(warmed);
  });
}

/** Slows the clusters, and measures all of them in the same seconds. */
export async function measureTogether(
  warmed: readonly WarmCluster[],
  { scale }: SettingsOptions,
): Promise<ModelFigures[]> {
  using model = slowDownAll(warmed);
  // The cores are slower by this factor, so a phase needs that much longer for as many entries.
  const stretch = scale * warmed.length;
  const seconds = Math.max(SHORTEST_SECONDS, 16 * stretch);
  const phase = { ...WRITES, warmupSeconds: 4 * stretch, seconds };
  return await Promise.all(
    warmed.map(async ({ machines: { length }, client }, at) => {
      const figures = await loadOn(model, client, phase);
      return { ...figures, machines: figures.machines.slice(at * length, (at + 1) * length) };
    }),
  );
}

/** Slows one cluster, and measures it once. */
export async function measureAlone(
  warmed: WarmCluster,
  options: SettingsOptions,
): Promise<ModelFigures> {
  const [figures] = await measureTogether([warmed], options);
  return figures as ModelFigures;
}
