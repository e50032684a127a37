/** A cluster that has warmed up, and can be measured on the model. */
import type { LoadClient } from '../compare/load-client.js';
import type { SettingsOptions } from '../settings/options.js';
import {
  loadOn,
  type ModelFigures,
  slowDown,
  type Variant,
  WRITES,
  withVariant,
} from './library-model.js';
import { finishWarmUp, WARM_ENTRIES } from './warm-up.js';

/** Cold servers answer in bursts, and a phase without an answer fails. */
const SHORTEST_SECONDS = 5;

/** Slows the servers, and measures them once. */
export type Measure = () => Promise<ModelFigures>;

const warm = (client: LoadClient, seconds: number): Promise<number> =>
  client.warmUp({ ...WRITES, seconds: Math.max(SHORTEST_SECONDS, seconds) });

/**
 * Runs `action` on servers that have warmed up at full speed. Some threads and connections begin
 * only once the servers are slow, so the warm-up has a slow part. Otherwise V8 would compile their
 * code during the measurement, at a twelfth of its speed.
 */
export function withWarmVariant<T>(
  variant: Variant,
  options: SettingsOptions,
  action: (measure: Measure) => Promise<T>,
): Promise<T> {
  const { scale } = options;
  // As in `compare`. On a quiet machine, this time is enough for the entries of the warm-up.
  const seconds = scale * (variant.system === 'ratis' ? 80 : 40);
  return withVariant(variant, options, async (cluster, client) => {
    let entries = await warm(client, seconds / 4);
    {
      using _slow = slowDown(cluster);
      entries += await warm(client, 10 * scale);
    }
    entries += await warm(client, (3 * seconds) / 4);
    await finishWarmUp(WARM_ENTRIES * Math.min(1, scale) - entries, (more) => warm(client, more));
    return await action(async () => {
      using model = slowDown(cluster);
      const phase = {
        ...WRITES,
        warmupSeconds: 4 * scale,
        seconds: Math.max(SHORTEST_SECONDS, 16 * scale),
      };
      return await loadOn(model, client, phase);
    });
  });
}
