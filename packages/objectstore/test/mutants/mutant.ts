import { readdirSync, readFileSync } from 'node:fs';

export const SOURCES = new URL('../../src/', import.meta.url);

/** A deliberate bug that the simulator must find: one expression of the sources is replaced. */
export interface Mutant {
  readonly title: string;
  /** Below `src/`. */
  readonly source: string;
  /** The range of the expression. */
  readonly start: number;
  readonly end: number;
  readonly replacement: string;
}

export const readSource = (source: string): string =>
  readFileSync(new URL(source, SOURCES), 'utf8');

/** The sources that run in the simulator and keep data. It replaces the database's engine. */
export function simulatedSources(): string[] {
  return readdirSync(SOURCES, { recursive: true, encoding: 'utf8' })
    .map((path) => path.replaceAll('\\', '/'))
    .filter((path) => /^(common|datanode|db|mirror|node|om|scm)\/.*\.ts$/.test(path))
    .filter((path) => !/\.test|^db\/engine\/|^node\/embedded/.test(path))
    .sort();
}
