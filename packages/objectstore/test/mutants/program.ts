import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { build, type Plugin } from 'esbuild';
import { type Mutant, readSource, SOURCES } from './mutant.js';

const HOME = fileURLToPath(new URL('..', SOURCES));
const SWITCHES = JSON.stringify(join(HOME, 'test/mutants/switches.ts'));

/** Wraps the expression of each mutant in its switch. Expressions may lie within each other. */
function withSwitches(source: string, mutants: readonly Mutant[]): string {
  const insertions = mutants.flatMap(({ start, end, replacement, ...mutant }, number) => {
    if (mutant.source !== source) return [];
    const [before, after] = /^(true|false)$/.test(replacement)
      ? [`$mutants.guard(${number}, `, `, ${replacement})`]
      : [`($mutants.isActive(${number}) ? ${replacement} : `, ')'];
    return [
      { at: start, order: -end, text: before },
      { at: end, order: -start, text: after },
    ];
  });
  let text = readSource(source);
  for (const { at, text: inserted } of insertions.sort(
    (a, b) => b.at - a.at || b.order - a.order,
  )) {
    text = text.slice(0, at) + inserted + text.slice(at);
  }
  return insertions.length === 0 ? text : `import * as $mutants from ${SWITCHES};\n${text}`;
}

function mutating(mutants: readonly Mutant[]): Plugin {
  const sources = fileURLToPath(SOURCES);
  return {
    name: 'mutants',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /^#src\// }, ({ path }) => ({
        path: join(sources, path.slice('#src/'.length).replace(/\.js$/, '.ts')),
      }));
      onLoad({ filter: /\.ts$/ }, ({ path }) => {
        if (!path.startsWith(sources)) return undefined;
        const source = relative(sources, path).replaceAll('\\', '/');
        return { contents: withSwitches(source, mutants), loader: 'ts' };
      });
    },
  };
}

/** Builds and loads a copy of the simulator and the store with these mutants, all switched off. */
export async function loadProgram(mutants: readonly Mutant[]): Promise<typeof import('./runs.js')> {
  // Below the package, so that the program finds the package's dependencies.
  const cache = join(HOME, 'node_modules/.cache');
  mkdirSync(cache, { recursive: true });
  const folder = mkdtempSync(join(cache, 'mutants-'));
  const outfile = join(folder, 'runs.mjs');
  try {
    await build({
      ...{ entryPoints: [join(HOME, 'test/mutants/runs.ts')], outfile, bundle: true },
      ...{ format: 'esm', platform: 'node', target: 'es2022', packages: 'external' },
      tsconfigRaw: {},
      plugins: [mutating(mutants)],
    });
    const program = await import(pathToFileURL(outfile).href);
    // The first run loads what the store imports lazily, which needs the folder.
    await program.runSeed(0);
    return program;
  } finally {
    rmSync(folder, { recursive: true });
  }
}
