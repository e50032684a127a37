import { readdirSync, readFileSync } from 'node:fs';
import { messageOf } from '#src/model/errors.js';
import { drawScenario, type Scenario } from './scenario.js';

const FOLDER = new URL('./testdata/', import.meta.url);

export function readScenario(file: string | URL): Scenario {
  try {
    const scenario = JSON.parse(readFileSync(file, 'utf8'));
    const lacking = Object.keys(drawScenario(1)).filter(
      (name) => name !== 'backupIntervalMs' && scenario?.[name] === undefined,
    );
    if (lacking.length > 0) throw new Error(`it lacks ${lacking.join(', ')}`);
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
