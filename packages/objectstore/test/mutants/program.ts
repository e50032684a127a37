import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { build, type Plugin } from 'esbuild';
import type { NamedTest } from './exceptions.js';
import { type Mutant, readSource, SOURCES } from './mutant.js';

export const HOME = fileURLToPath(new URL('..', SOURCES));
const SWITCHES = JSON.stringify(join(HOME, 'test/mutants/switches.ts'));
const TEST_TIMEOUT_MS = 600_000;

export const BUNDLING = {
  ...{ bundle: true, format: 'esm', platform: 'node', target: 'es2025' },
  ...{ packages: 'external', tsconfigRaw: {} },
} as const;

/** Wraps the expression of each mutant in its switch. Expressions may lie within each other. */
function withSwitches(source: string, mutants: readonly Mutant[]): string {
  const insertions = mutants.flatMap(({ start, end, replacement, ...mutant }, number) => {
    if (mutant.source !== source) return [];
    const [before, after] = /^(true|false)$| !== /.test(replacement)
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

/** The text that gives each `loopSize` its small value, if this is the source that has it. */
export const smallPagesIn = (source: string): string | undefined =>
  source === 'common/loop-size.ts' ? 'export const loopSize = (_size, small) => small;' : undefined;

/** Takes the text of each file below `src/` from `textOf`. */
export function rewriting(textOf: (source: string) => string): Plugin {
  const sources = fileURLToPath(SOURCES);
  return {
    name: 'sources',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /^#src\// }, ({ path }) => ({
        path: join(sources, path.slice('#src/'.length).replace(/\.js$/, '.ts')),
      }));
      onLoad({ filter: /\.ts$/ }, ({ path }) => {
        if (!path.startsWith(sources)) return undefined;
        const source = relative(sources, path).replaceAll('\\', '/');
        // The programs of hosts and threads lie beside the built file, and not beside this bundle.
        const built = JSON.stringify(new URL(`../dist/${source}`, SOURCES).href);
        return { contents: textOf(source).replaceAll('import.meta.url', built), loader: 'ts' };
      });
    },
  };
}

/** Builds a program with these mutants, which exists while `use` runs. */
async function withProgram<Result>(
  code: string,
  mutants: readonly Mutant[],
  use: (file: string) => Result,
  hasSmallPages = false,
): Promise<Awaited<Result>> {
  // Below the package, so that the program finds the package's dependencies.
  const cache = join(HOME, 'node_modules/.cache');
  mkdirSync(cache, { recursive: true });
  const folder = mkdtempSync(join(cache, 'mutants-'));
  const outfile = join(folder, 'program.mjs');
  try {
    await build({
      ...{ ...BUNDLING, stdin: { contents: code, resolveDir: HOME }, outfile },
      plugins: [
        rewriting(
          (source) => (hasSmallPages && smallPagesIn(source)) || withSwitches(source, mutants),
        ),
      ],
    });
    return await use(outfile);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Builds and loads a copy of the simulator and the store with these mutants, all switched off. */
export function loadProgram(mutants: readonly Mutant[]): Promise<typeof import('./runs.js')> {
  return withProgram("export * from './test/mutants/runs.ts';", mutants, async (file) => {
    const program = await import(pathToFileURL(file).href);
    // The first run loads what the store imports lazily, which needs the folder.
    await program.runSeed(0);
    return program;
  });
}

/**
 * Whether the tests of a file below `src/` whose titles contain `title` pass. If they fail without
 * a mutant, their output is printed.
 */
export function passes([source, title, sizes]: NamedTest, mutant?: Mutant): Promise<boolean> {
  const code = `import { switches } from ${SWITCHES};
    import ${JSON.stringify(`./src/${source}`)};
    switches.active = 0;`;
  return withProgram(
    code,
    mutant === undefined ? [] : [mutant],
    (file) => {
      const options = { timeout: TEST_TIMEOUT_MS, maxBuffer: Number.POSITIVE_INFINITY };
      const args = [`--test-name-pattern=${title}`, file];
      const { status, error, stdout, stderr } = spawnSync(process.execPath, args, options);
      // A busy machine causes a timeout too, which therefore proves nothing about the mutant.
      if (error !== undefined) throw new Error(`"${title}" has no verdict`, { cause: error });
      if (status !== 0 && mutant === undefined) process.stderr.write(`${stdout}${stderr}`);
      return status === 0;
    },
    sizes === 'small pages',
  );
}
