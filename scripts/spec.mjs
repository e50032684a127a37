/**
 * Checks that each reference to the protocol reference in `spec/` resolves to a page, and to a
 * section or rule on it.
 *
 *   node scripts/spec.mjs [ROOT]
 */
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { listFiles, report, rootArgument } from './lib/files.mjs';
import { anchorsOf, referencesIn } from './lib/spec-references.mjs';

const CITING = /\.(ts|mjs|cjs|md|txt|proto|java)$/;

const root = rootArgument();
const read = (path) => readFileSync(join(root, path), 'utf8');
const pages = new Map(
  listFiles(root, 'spec').map((path) => [basename(path, '.md'), anchorsOf(read(path))]),
);
const references = listFiles(root)
  .filter((path) => CITING.test(path))
  .flatMap((path) => referencesIn(read(path), pages).map((found) => ({ path, ...found })));
const problems = references.flatMap(({ path, reference, problems }) =>
  problems.map((problem) => `${path}: "${reference.slice(0, 60)}": ${problem}`),
);
report('spec', problems, `${references.length} references resolve`);
