import { readFileSync } from 'node:fs';
import { messageOf } from '#src/common/errors.js';
import { checkScenario, type Scenario } from '#src/testing/sim/scenario.js';

/**
 * Reads what a replay has printed, with or without the word before it, or a bug that is kept in
 * `testdata/found`. Throws what is wrong.
 */
export function readScenario(path: string): Scenario {
  const text = readFileSync(path, 'utf8').replace(/^\s*scenario:/, '');
  try {
    const content = JSON.parse(text) as Scenario | { readonly scenario: Scenario };
    const scenario = 'scenario' in content ? content.scenario : content;
    checkScenario(scenario);
    return scenario;
  } catch (error) {
    throw new Error(`${path} is no scenario: ${messageOf(error)}`);
  }
}
