/** For `node --import`: makes the process load the library with the mutant `KONTIKI_MUTANT`. */
import { register } from 'node:module';
import { transformSync } from 'esbuild';
import { mutatedSources } from './mutant.js';
import { mutantNamed } from './table.js';

const compiled = new Map<string, string>();
for (const [path, text] of mutatedSources(mutantNamed(process.env['KONTIKI_MUTANT'] ?? ''))) {
  const url = new URL(`../../dist/${path.replace(/\.ts$/, '.js')}`, import.meta.url);
  compiled.set(url.href, transformSync(text, { loader: 'ts', target: 'es2022' }).code);
}
register('./loader.js', import.meta.url, { data: compiled });
