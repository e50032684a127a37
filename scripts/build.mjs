/**
 * Builds every package into its `dist`: deletes stale output, translates, copies the files that are
 * not TypeScript (scenario texts, test data).
 *
 *   node scripts/build.mjs [--declarations]
 *
 * Types are checked by `npm run verify`, not here: this only strips them, in seconds. With
 * --declarations it writes the library's declarations instead, which only the compiler can make;
 * packing does that.
 */
import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { build } from 'esbuild';
import { cleanStale } from './clean-stale.mjs';
import { listFiles, REPOSITORY } from './lib/files.mjs';

const PACKAGES = ['packages/kontiki', 'bench', 'interop'];
/** The package whose declarations are published. */
const LIBRARY = join(REPOSITORY, 'packages', 'kontiki');
/** Source and output folders of a package. `test` is never published; it imports `#src/...`. */
const TREES = [
  ['src', 'dist'],
  ['test', 'build-test'],
];
const NOT_COPIED = /\.(ts|mts|cts|proto)$/;

/** Copies the assets that changed. */
function copyAssets(home, sourceFolder, outFolder) {
  let copied = 0;
  for (const path of listFiles(home, sourceFolder).filter((file) => !NOT_COPIED.test(file))) {
    const from = join(home, path);
    const to = join(home, outFolder, path.slice(sourceFolder.length));
    const source = statSync(from);
    const target = existsSync(to) ? statSync(to) : undefined;
    if (target?.size !== source.size || target.mtimeMs < source.mtimeMs) {
      mkdirSync(dirname(to), { recursive: true });
      copyFileSync(from, to);
      copied += 1;
    }
  }
  return copied;
}

/** Strips the types of all sources. */
async function translate(home, sourceFolder, outFolder) {
  const sources = listFiles(home, sourceFolder).filter((path) => /(?<!\.d)\.ts$/.test(path));
  await build({
    absWorkingDir: home,
    entryPoints: sources,
    outdir: outFolder,
    outbase: sourceFolder,
    format: 'esm',
    platform: 'node',
    target: 'es2022',
    sourcemap: true,
    logLevel: 'warning',
  });
  return sources.length;
}

/**
 * Writes the declarations. The compiler trusts its notes on what it has written; they are worth
 * nothing when that is gone.
 */
function declare(home) {
  const sources = listFiles(home, 'src').filter((path) => /(?<!\.d)\.ts$/.test(path));
  const declarationOf = (path) => path.replace(/^src\//, 'dist/').replace(/\.ts$/, '.d.ts');
  if (!sources.every((path) => existsSync(join(home, declarationOf(path))))) {
    rmSync(join(home, 'dist', '.tsbuildinfo'), { force: true });
  }
  const compiler = join(REPOSITORY, 'node_modules', 'typescript', 'bin', 'tsc');
  const options = ['-p', home, '--emitDeclarationOnly'];
  const { status } = spawnSync(process.execPath, [compiler, ...options], { stdio: 'inherit' });
  if (status !== 0) {
    console.error('build: the compiler found errors');
    process.exit(status ?? 1);
  }
}

if (process.argv.includes('--declarations')) {
  declare(LIBRARY);
  process.exit(0);
}
const started = performance.now();
let removed = 0;
let copied = 0;
let translated = 0;
for (const home of PACKAGES.map((name) => join(REPOSITORY, name))) {
  for (const [sourceFolder, outFolder] of TREES) {
    if (!existsSync(join(home, sourceFolder))) continue;
    removed += cleanStale(home, sourceFolder, outFolder);
    translated += await translate(home, sourceFolder, outFolder);
    copied += copyAssets(home, sourceFolder, outFolder);
  }
}
const seconds = ((performance.now() - started) / 1000).toFixed(1);
console.log(
  `build: ${translated} files in ${seconds} s (${removed} stale removed, ${copied} assets copied)`,
);
