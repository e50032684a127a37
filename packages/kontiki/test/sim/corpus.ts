import { readFileSync } from 'node:fs';

/** Seeds that each reach code that the preceding ones do not. */
export interface Corpus {
  /** The number of events per run. */
  readonly steps: number;
  readonly seeds: readonly number[];
}

export const CORPUS_FILE = new URL('./testdata/corpus.json', import.meta.url);

export function readCorpus(): Corpus {
  return JSON.parse(readFileSync(CORPUS_FILE, 'utf8')) as Corpus;
}
