/**
 * Builds every workspace: deletes stale output, strips the types, copies the files that are not
 * TypeScript (scenario texts, test data), and bundles the library (`lib/bundle.mjs`) and the
 * console's web application (`lib/web.mjs`).
 *
 *   node scripts/build.mjs [PACKAGE ...] [--declarations]
 *
 * A PACKAGE is the name of a workspace, which is built with those that it depends on; the default
 * is all of them. Types are checked by `npm run verify`, not here. With --declarations it writes
 * only the declarations of the published packages, for which it needs the compiler.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { parseArgs } from 'node:util';
import { build } from 'esbuild';
import { cleanStale } from './clean-stale.mjs';
import { unlessUnchanged } from './lib/build-stamp.mjs';
import { bundleLibrary } from './lib/bundle.mjs';
import { listFiles, REPOSITORY } from './lib/files.mjs';
import { shrink } from './lib/shrink.mjs';
import { bundleWeb } from './lib/web.mjs';
import { inDependencyOrder, workspaces } from './lib/workspaces.mjs';

/** Source and output folders of a package. `test` is never published; it imports `#src/...`. */
const TREES = [
  ['src', 'dist'],
  ['test', 'build-test'],
];
/** The packages whose main entry point loads hundreds of modules. */
const BUNDLED = ['kontiki', 'kontiki-objectstore'];
/** The bundled modules one by one, for the tools that replace one of them with a mutant. */
const UNBUNDLED = 'build-modules';
/** Below `dist`: the output of `kontiki --help`, which `bin/kontiki.cjs` prints. */
const HELP = 'cli/help.txt';
const NOT_COPIED = /\.(ts|mts|cts|proto)$/;

const sourcesOf = (home, folder) =>
  listFiles(home, folder).filter((path) => /(?<!\.d)\.ts$/.test(path));

/** Leaves a file alone when it has this content: a running process may be loading it. */
function update(path, content) {
  const bytes = Buffer.from(content);
  if (existsSync(path) && readFileSync(path).equals(bytes)) return;
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, bytes);
}

/** Strips the types. The `text`, `imports` and `exports` of each output, by its path. */
async function compile(home, sourceFolder, outFolder) {
  const { outputFiles, metafile } = await build({
    absWorkingDir: home,
    entryPoints: sourcesOf(home, sourceFolder),
    outdir: outFolder,
    outbase: sourceFolder,
    format: 'esm',
    platform: 'node',
    target: 'es2025',
    sourcemap: true,
    metafile: true,
    write: false,
    logLevel: 'warning',
  });
  return new Map(
    outputFiles.map(({ path, text }) => {
      const name = relative(join(home, outFolder), path).split(sep).join('/');
      return [name, { ...metafile.outputs[`${outFolder}/${name}`], text }];
    }),
  );
}

/** Replaces the texts in `outputs` of the published modules that are not among the `bundled`. */
async function shrinkPublished(outputs, bundled) {
  const isOwn = (name) => /(?<!\.test|\.test-support)\.js$/.test(name) && !bundled.has(name);
  const replace = async (name) => {
    const { code, map } = await shrink({
      code: outputs.get(name),
      map: outputs.get(`${name}.map`),
    });
    outputs.set(name, code).set(`${name}.map`, map);
  };
  await Promise.all([...outputs.keys()].filter(isOwn).map(replace));
}

/** Builds one source folder, and returns the number of its modules. */
async function buildTree({ home, manifest }, sourceFolder, outFolder) {
  const compiled = await compile(home, sourceFolder, outFolder);
  const outputs = new Map([...compiled].map(([name, { text }]) => [name, text]));
  let generated = [];
  const isLibrary = manifest.name === 'kontiki' && sourceFolder === 'src';
  if (BUNDLED.includes(manifest.name) && sourceFolder === 'src') {
    const { files, modules } = await bundleLibrary(home, compiled);
    const unbundled = new Set(modules);
    for (const name of listFiles(join(home, UNBUNDLED)).filter((one) => !unbundled.has(one))) {
      rmSync(join(home, UNBUNDLED, name));
    }
    for (const module of modules) {
      update(join(home, UNBUNDLED, module), outputs.get(module).replace(/^\/\/# source.*\n/m, ''));
      outputs.delete(`${module}.map`);
    }
    if (isLibrary) await shrinkPublished(outputs, files);
    for (const [name, text] of files) outputs.set(name, text);
    generated = [...files.keys(), HELP];
  }
  if (sourceFolder === 'src') generated.push(...(await bundleWeb(home, update)));
  for (const path of listFiles(home, sourceFolder).filter((file) => !NOT_COPIED.test(file))) {
    outputs.set(path.slice(sourceFolder.length + 1), readFileSync(join(home, path)));
  }
  cleanStale(home, sourceFolder, outFolder, generated);
  for (const [name, content] of outputs) update(join(home, outFolder, name), content);
  if (isLibrary) {
    const help = execFileSync(process.execPath, [join(home, outFolder, 'cli/run.js'), '--help']);
    update(join(home, outFolder, HELP), help);
  }
  return compiled.size / 2;
}

/** Writes the declarations. The compiler's incremental state is wrong when one of them is gone. */
function declare({ home }) {
  const declarationOf = (path) => path.replace(/^src\//, 'dist/').replace(/\.ts$/, '.d.ts');
  const published = sourcesOf(home, 'src').filter((path) => !/\.test(-support)?\./.test(path));
  if (!published.every((path) => existsSync(join(home, declarationOf(path))))) {
    rmSync(join(home, 'dist', '.tsbuildinfo'), { force: true });
  }
  const compiler = join(REPOSITORY, 'node_modules/@typescript/native/bin/tsc');
  const project = ['tsconfig.build.json', 'tsconfig.json'].map((name) => join(home, name));
  const options = ['-p', project.find(existsSync), '--emitDeclarationOnly'];
  const { status } = spawnSync(process.execPath, [compiler, ...options], { stdio: 'inherit' });
  if (status !== 0) {
    console.error('build: the compiler found errors');
    process.exit(status ?? 1);
  }
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { declarations: { type: 'boolean', default: false } },
});
const all = workspaces();
const names = all.map(({ manifest }) => manifest.name);
const unknown = positionals.filter((name) => !names.includes(name));
if (unknown.length > 0) {
  console.error(`build: no package ${unknown.join(', ')}; there are ${names.join(', ')}`);
  process.exit(2);
}
const chosen = inDependencyOrder(all, positionals.length === 0 ? names : positionals);

if (values.declarations) {
  for (const workspace of chosen) if (!workspace.manifest.private) declare(workspace);
} else {
  const started = performance.now();
  let modules = 0;
  for (const workspace of chosen) {
    for (const [sourceFolder, outFolder] of TREES) {
      if (!existsSync(join(workspace.home, sourceFolder))) continue;
      const folders = [sourceFolder, outFolder, UNBUNDLED, 'web'];
      modules += await unlessUnchanged(workspace.home, folders, () =>
        buildTree(workspace, sourceFolder, outFolder),
      );
    }
  }
  console.log(`build: ${modules} files in ${((performance.now() - started) / 1000).toFixed(1)} s`);
}
