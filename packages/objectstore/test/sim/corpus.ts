import { readdirSync, readFileSync } from 'node:fs';
import { messageOf } from '#src/model/errors.js';
import { FAULTS, START_FAULTS } from './faults/index.js';
import { drawScenario, type Scenario } from './scenario.js';

const FOLDER = new URL('./testdata/', import.meta.url);

/** Otherwise a mistake in an edited file would look like a violation. */
function checkValues({ founders, faults, startFaults }: Scenario): void {
  if (!Number.isInteger(founders) || founders < 1) throw new Error('founders must be 1 or more');
  const names = [...FAULTS, ...START_FAULTS].map(({ name }) => name);
  const unknown = [...faults, ...startFaults].find(({ name }) => !names.includes(name));
  if (unknown !== undefined) throw new Error(`there is no fault ${JSON.stringify(unknown.name)}`);
}

export function readScenario(file: string | URL): Scenario {
  try {
    const scenario = JSON.parse(readFileSync(file, 'utf8').replace(/^\ufeff/, ''));
    const lacking = Object.keys(drawScenario(1)).filter(
      (name) => name !== 'backupIntervalMs' && scenario?.[name] === undefined,
    );
    if (lacking.length > 0) throw new Error(`it lacks ${lacking.join(', ')}`);
    checkValues(scenario);
    return scenario;
  } catch (cause) {
    const next = 'Make one with --seed N --save FILE';
    throw new Error(`${file} is no scenario: ${messageOf(cause)}. ${next}`, { cause });
  }
}

/** The scenarios that have found a bug, by their file names. */
export function readCorpus(): Map<string, Scenario> {
  const names = readdirSync(FOLDER).filter((name) => name.endsWith('.json'));
  return new Map(names.sort().map((name) => [name, readScenario(new URL(name, FOLDER))]));
}
