/** Warm clusters take turns on the model, because the speed of the real machine varies. */
import type { Cluster } from '../compare/cluster.js';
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

const TURNS = 2;

/** Measures a warm cluster once. */
export type TakeTurn = () => Promise<ModelFigures>;

const warm = (client: LoadClient, seconds: number): Promise<number> =>
  client.warmUp({ ...WRITES, seconds: Math.max(1, seconds) });

async function takeTurn(
  cluster: Cluster,
  client: LoadClient,
  scale: number,
): Promise<ModelFigures> {
  // V8 may have dropped optimized code during the turn of the other cluster.
  await warm(client, scale);
  using model = slowDown(cluster);
  const phase = { ...WRITES, warmupSeconds: 3 * scale, seconds: Math.max(1, 7 * scale) };
  return await loadOn(model, client, phase);
}

/**
 * Runs `action` on servers that have warmed up at full speed. Some threads and connections begin
 * only once the servers are slow, so the warm-up has a slow part. Otherwise V8 would compile their
 * code during the measurement, at a twelfth of its speed.
 */
export function withWarmVariant<T>(
  variant: Variant,
  options: SettingsOptions,
  action: (turn: TakeTurn) => Promise<T>,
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
    return await action(() => takeTurn(cluster, client, scale));
  });
}

/** The turns of `own`, and those of `other` between them. */
export async function alternate(
  own: TakeTurn,
  other: TakeTurn | undefined,
): Promise<{ own: ModelFigures[]; other: ModelFigures[] }> {
  const turns = { own: [] as ModelFigures[], other: [] as ModelFigures[] };
  for (let turn = 0; turn < TURNS; turn++) {
    turns.own.push(await own());
    if (other !== undefined) turns.other.push(await other());
  }
  return turns;
}
