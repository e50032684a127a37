/**
 * For `node --import`: makes the process load the library module by module, with the mutant
 * `KONTIKI_MUTANT` if that is set.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { transformSync } from 'esbuild';
import { mutatedSources } from './mutant.js';
import { mutantNamed } from './table.js';

/** A report of coverage needs each module with a map to its source. */
function mapped(path: string): string {
  const source = new URL(`../../src/${path.replace(/\.js$/, '.ts')}`, import.meta.url);
  const map = { sourcemap: 'inline', sourcefile: source.href } as const;
  const text = readFileSync(source, 'utf8');
  return transformSync(text, { loader: 'ts', target: 'es2025', ...map }).code;
}

const compiled = new Map<string, string>();
// The files in `dist` take their code from one bundle. The build also keeps it module by module.
const UNBUNDLED = new URL('../../build-modules/', import.meta.url);
for (const path of readdirSync(UNBUNDLED, { recursive: true, encoding: 'utf8' })) {
  if (!path.endsWith('.js')) continue;
  const url = new URL(`../../dist/${path}`, import.meta.url);
  const isMapped = process.env['NODE_V8_COVERAGE'] !== undefined;
  compiled.set(url.href, isMapped ? mapped(path) : readFileSync(new URL(path, UNBUNDLED), 'utf8'));
}
const title = process.env['KONTIKI_MUTANT'];
for (const [path, text] of title === undefined ? [] : mutatedSources(mutantNamed(title))) {
  const url = new URL(`../../dist/${path.replace(/\.ts$/, '.js')}`, import.meta.url);
  compiled.set(url.href, transformSync(text, { loader: 'ts', target: 'es2025' }).code);
}
registerHooks({
  load(url, context, next) {
    const source = compiled.get(url);
    return source === undefined
      ? next(url, context)
      : { format: 'module', source, shortCircuit: true };
  },
});
