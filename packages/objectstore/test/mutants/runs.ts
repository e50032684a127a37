/** The entry point of the program with the mutants. */
import type { Violation } from '../sim/run.js';
import { drawFaulty, type Scenario } from '../sim/scenario.js';
import { shrink } from '../sim/shrink.js';
import { simulate } from '../sim/simulate.js';
import { switches } from './switches.js';

export interface Outcome {
  readonly violation: Violation | undefined;
  /** The mutants that make a difference in this run. */
  readonly reached: ReadonlySet<number>;
}

/** The simplest scenario found in which the mutant violates the same invariant as in this one. */
export async function shrinkScenario(given: Scenario, mutant: number) {
  switches.active = mutant;
  const scenario = await shrink(given, (await simulate(given)).violation?.invariant ?? '');
  return { scenario, result: await simulate(scenario) };
}

export function runSeed(seed: number, mutant?: number): Promise<Outcome> {
  return runScenario(drawFaulty(seed), mutant);
}

export async function runScenario(scenario: Scenario, mutant?: number): Promise<Outcome> {
  switches.active = mutant;
  switches.reached = new Set();
  const { violation } = await simulate(scenario);
  return { violation, reached: switches.reached };
}
