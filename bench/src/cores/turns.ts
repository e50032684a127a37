/** Systems take turns on the model, because the speed of the real machine varies by the minute. */
import { perSecond, type Timing } from '../store/loop.js';
import { flushPageCache } from '../store/workspace.js';
import { type Machine, type ModelUsage, SlowCores } from './slow-cores.js';

export const SHARE = 0.1;
export const TURNS = 3;

export interface Contestant {
  readonly machines: readonly Machine[];
  /** On the file system of its data. */
  readonly directory: string;
}

export type Turn = ModelUsage & { readonly rate: number };

/** The turns of each contestant. `phase` is another text in each turn. */
export async function takeTurns<One extends Contestant>(
  contestants: readonly One[],
  run: (one: One, phase: string) => Promise<Timing>,
): Promise<Turn[][]> {
  const turns = contestants.map((): Turn[] => []);
  for (let turn = 0; turn < TURNS; turn++) {
    for (const [at, one] of contestants.entries()) {
      flushPageCache(one.directory);
      using model = new SlowCores(SHARE, one.machines);
      const finish = model.measure();
      const rate = perSecond(await run(one, `turn-${turn}`));
      turns[at]?.push({ ...finish(), rate });
    }
  }
  return turns;
}
