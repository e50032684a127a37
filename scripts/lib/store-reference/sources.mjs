/** Gives the generators the values of the object store's modules, without a build. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { compileFunction } from 'node:vm';
import { build } from 'esbuild';

export const STORE_SOURCES = 'packages/objectstore/src';

/** What a module imports on demand is not needed to describe it. */
const WITHOUT_LAZY_IMPORTS = {
  name: 'without-lazy-imports',
  setup(bundler) {
    bundler.onResolve({ filter: /^\.\.?\// }, ({ kind }) =>
      kind === 'dynamic-import' ? { external: true } : undefined,
    );
  },
};

/** The exports of each of these files, by its path below the store's sources. */
export async function loadModules(root, paths) {
  const folder = join(root, STORE_SOURCES);
  const entries = paths.map((path) => `'${path}': require('./${path}')`);
  // Only the program reads a file relative to itself while it is loaded or described.
  const url = pathToFileURL(join(folder, 'cli/program.ts')).href;
  const { outputFiles } = await build({
    stdin: { contents: `module.exports = { ${entries.join(', ')} };`, resolveDir: folder },
    bundle: true,
    format: 'cjs',
    platform: 'node',
    target: 'es2025',
    packages: 'external',
    // Its paths lead from the names of our packages to their sources.
    tsconfig: join(root, 'tsconfig.verify.json'),
    define: { 'import.meta.url': JSON.stringify(url) },
    plugins: [WITHOUT_LAZY_IMPORTS],
    write: false,
    logLevel: 'silent',
  });
  const module = {};
  compileFunction(outputFiles[0].text, ['module', 'require'])(module, createRequire(url));
  return module.exports;
}
