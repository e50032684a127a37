/** Finds the declaration files that no entry point of a package reaches. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { manifestOf } from './workspaces.mjs';

const RELATIVE_IMPORT = /(?:from |import\(|import )['"](\.[^'"]*)\.js['"]/g;

/** As paths below `dist`, with forward slashes. */
export function unreachableDeclarations(home) {
  const entries = Object.values(manifestOf(home).exports).flatMap(({ types }) => types ?? []);
  const reached = new Set(entries.map((path) => join(home, path)));
  for (const file of reached) {
    if (!existsSync(file)) continue;
    for (const [, specifier] of readFileSync(file, 'utf8').matchAll(RELATIVE_IMPORT)) {
      reached.add(join(dirname(file), `${specifier}.d.ts`));
    }
  }
  const dist = join(home, 'dist');
  return readdirSync(dist, { recursive: true })
    .map((name) => join(dist, name))
    .filter((path) => path.endsWith('.d.ts') && !reached.has(path))
    .map((path) => relative(dist, path).split(sep).join('/'));
}
