import { readFileSync } from 'node:fs';
import { messageOf } from '#src/common/errors.js';
import { checkScenario, type Scenario } from '#src/testing/sim/scenario.js';

/**
 * Reads a scenario printed by a replay, with or without its label, or one saved in
 * `testdata/found`. Throws if the file is invalid.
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
