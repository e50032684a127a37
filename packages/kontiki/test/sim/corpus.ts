import { readFileSync } from 'node:fs';

/** Seeds of which each reaches code that those before it do not. */
export interface Corpus {
  /** Events of each run. */
  readonly steps: number;
  readonly seeds: readonly number[];
}

export const CORPUS_FILE = new URL('./testdata/corpus.json', import.meta.url);

export function readCorpus(): Corpus {
  return JSON.parse(readFileSync(CORPUS_FILE, 'utf8')) as Corpus;
}
