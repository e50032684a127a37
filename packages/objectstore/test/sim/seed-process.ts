/** Runs scenarios for its parent process, one at a time, and replies with the report of each. */
import { drawScenario, type Scenario } from './scenario.js';
import { type SimulationResult, simulate } from './simulate.js';

/** A seed, or a whole scenario. */
export type Order = number | Scenario;

export interface Report extends Omit<SimulationResult, 'timeline'> {
  readonly cpuSeconds: number;
}

async function run(order: Order): Promise<Report> {
  const before = process.cpuUsage();
  const { timeline: _, ...result } = await simulate(
    typeof order === 'number' ? drawScenario(order) : order,
  );
  const { user, system } = process.cpuUsage(before);
  return { ...result, cpuSeconds: (user + system) / 1e6 };
}

process.on('message', (order: Order) => {
  void run(order).then((report) => process.send?.(report));
});
process.on('disconnect', () => process.exit(0));
