import { drawScenario, type Scenario } from './scenario.js';

/** A short scenario with only the named faults. */
export function scenarioWith(seed: number, founders: number, ...names: string[]): Scenario {
  const faults = names.map((name, n) => ({ name, atMs: 500 + 500 * n, seed: seed + n }));
  const shape = { founders, joiners: 0, syncWrites: true, isCareless: false };
  return { ...drawScenario(seed), ...shape, durationMs: 2500, startFaults: [], faults };
}
