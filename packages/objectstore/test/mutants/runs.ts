/** The entry point of the program with the mutants. */
import type { Violation } from '../sim/run.js';
import { drawScenario } from '../sim/scenario.js';
import { simulate } from '../sim/simulate.js';
import { switches } from './switches.js';

export interface Outcome {
  readonly violation: Violation | undefined;
  /** The mutants that make a difference in this run. */
  readonly reached: ReadonlySet<number>;
}

export async function runSeed(seed: number, mutant?: number): Promise<Outcome> {
  switches.active = mutant;
  switches.reached = new Set();
  const { violation } = await simulate(drawScenario(seed));
  return { violation, reached: switches.reached };
}
