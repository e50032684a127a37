import { CAUSE_MUTANTS } from './cause-mutants.js';
import { ENGINE_MUTANTS } from './engine-mutants.js';
import type { Mutant } from './mutant.js';
import { OUTCOME_MUTANTS } from './outcome-mutants.js';
import { RESTORE_MUTANTS } from './restore-mutants.js';
import { SERVER_MUTANTS } from './server-mutants.js';
import { STORY_MUTANTS } from './story-mutants.js';

export const MUTANTS: readonly Mutant[] = [
  ...ENGINE_MUTANTS,
  ...SERVER_MUTANTS,
  ...CAUSE_MUTANTS,
  ...RESTORE_MUTANTS,
  ...STORY_MUTANTS,
  ...OUTCOME_MUTANTS,
];

export function mutantNamed(title: string): Mutant {
  const mutant = MUTANTS.find((candidate) => candidate.title === title);
  if (mutant === undefined) throw new Error(`there is no mutant "${title}"; --help lists them`);
  return mutant;
}
