import { readdirSync, readFileSync } from 'node:fs';
import type { Scenario } from './scenario.js';

const FOLDER = new URL('./testdata/', import.meta.url);

export function readScenario(file: string | URL): Scenario {
  return JSON.parse(readFileSync(file, 'utf8'));
}

/** The scenarios that have found a bug, by their file names. */
export function readCorpus(): Map<string, Scenario> {
  const names = readdirSync(FOLDER).filter((name) => name.endsWith('.json'));
  return new Map(names.sort().map((name) => [name, readScenario(new URL(name, FOLDER))]));
}
