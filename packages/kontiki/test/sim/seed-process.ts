/** Runs seeds for its parent process, one at a time, and replies with the report of each run. */
import { drawScenario } from '#src/testing/sim/scenario.js';
import { simulate } from '#src/testing/sim/simulate.js';
import type { SeedReport } from './totals.js';

export interface SeedOrder {
  readonly seed: number;
  readonly steps: number;
  readonly dataStreams: boolean;
}

async function run({ seed, steps, dataStreams }: SeedOrder): Promise<SeedReport> {
  const before = process.cpuUsage();
  const { failure, ...result } = await simulate({ ...drawScenario(seed, steps), dataStreams });
  const { user, system } = process.cpuUsage(before);
  return { ...result, failure: failure?.message, cpuSeconds: (user + system) / 1e6 };
}

process.on('message', (order: SeedOrder) => {
  void run(order).then((report) => process.send?.(report));
});
process.on('disconnect', () => process.exit(0));
