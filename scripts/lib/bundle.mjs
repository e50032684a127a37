/**
 * Puts all that a package's main entry point loads into one file, `dist/library.js`: Node spends
 * far more on finding and linking hundreds of modules than on running them.
 *
 * Each bundled module keeps its file in `dist`, which re-exports its names from the bundle. So
 * there is one copy of each class, whichever entry point or module it is imported from.
 */
import { readFileSync } from 'node:fs';
import { join, posix, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, transform } from 'esbuild';
import { withFastBindings } from './fast-bindings.mjs';
import { bundleProgram, EMBEDDED, embeddedPrograms, PROGRAMS } from './programs.mjs';
import { shrink } from './shrink.mjs';

/** The bundle, below `dist`. */
export const BUNDLE = 'library.js';
const ENTRY = 'index.js';
/**
 * An I/O thread needs a tenth of the library, and starts while its server is overloaded. Loading
 * the whole bundle would triple its startup, so the thread's program is a bundle of its own.
 */
export const IO_THREAD = 'rpc/threads/worker/main.js';
/** The one dependency in the bundle; it is a hundred modules. */
const PROTOBUF = '@bufbuild/protobuf';
/** Marks the target of a dynamic import, which stays outside of the bundle. */
const LAZY = 'dist:';
const LAZY_DESCRIPTORS = fileURLToPath(new URL('./lazy-descriptors.mjs', import.meta.url));

const sourceOf = (module) => module.replace(/\.js$/, '.ts');
const beside = (module, specifier) => posix.join(posix.dirname(module), specifier);

/** The entry and all that it imports statically, as paths below `dist`. */
function modulesOf(compiled, entry) {
  const modules = new Set([entry]);
  for (const module of modules) {
    for (const { path, kind } of compiled.get(module).imports) {
      const imported = beside(module, path);
      // What does not exist is left for the bundler to report.
      if (kind === 'import-statement' && path.startsWith('.') && compiled.has(imported)) {
        modules.add(imported);
      }
    }
  }
  return [...modules];
}

/** The names that a module exports, with those that come through `export *`. */
function namesOf(module, compiled) {
  const { text, exports } = compiled.get(module);
  const passedOn = [...text.matchAll(/^export \* from "(\..*)";$/gm)].flatMap(([, specifier]) =>
    namesOf(beside(module, specifier), compiled).filter((name) => name !== 'default'),
  );
  return [...new Set([...exports, ...passedOn])];
}

/**
 * Keeps what a module means by its own URL and by its dynamic imports, in the bundle at this path
 * below `dist`. Packages stay outside.
 */
function relocation(home, bundle) {
  const folder = join(home, 'src', posix.dirname(bundle));
  const moduleOf = (path) => relative(folder, path).split(sep).join('/').replace(/\.ts$/, '.js');
  return {
    name: 'relocation',
    setup(bundler) {
      bundler.onResolve({ filter: /^[^.]/ }, ({ path, importer }) => {
        if (path === `${PROTOBUF}/codegenv2` && importer.endsWith('.ts')) {
          return { path: LAZY_DESCRIPTORS, sideEffects: false };
        }
        return path.startsWith(PROTOBUF) ? undefined : { path, external: true };
      });
      bundler.onLoad({ filter: /\.ts$/ }, ({ path }) => {
        const module = moduleOf(path);
        // A CommonJS bundle that a user makes of ours has no `import.meta.url`.
        const url = `(import.meta.url && new URL('./${module}', import.meta.url).href)`;
        const contents = readFileSync(path, 'utf8')
          .replaceAll('import.meta.url', url)
          .replace(/\bimport\('(\.[^']*)'\)/g, (_, to) => `import('${LAZY}${beside(module, to)}')`);
        return { contents, loader: 'ts' };
      });
    },
  };
}

/**
 * The bundler renames classes that share a name or mention themselves, and errors take their `name`
 * from their class. Its `keepNames` would also cost a call for each closure that is made.
 */
function restoredNames(bundle, modules, compiled) {
  const declared = new Set(
    modules.flatMap((module) =>
      [...compiled.get(module).text.matchAll(/\bclass (\w+)/g)].map(([, name]) => name),
    ),
  );
  return [...bundle.matchAll(/^var (\w+) = class(?: (?!extends\b)(\w+))? /gm)]
    .map(([, variable, inner]) => {
      const name = declared.has(variable) ? variable : variable.replace(/\d+$/, '');
      const isRenamed = declared.has(name) && name !== (inner ?? variable);
      return isRenamed ? `Object.defineProperty(${variable}, "name", { value: "${name}" });\n` : '';
    })
    .join('');
}

/** The copyright notices of the bundled dependency, which the bundler drops with all comments. */
function noticesOf(home, inputs) {
  const notices = Object.keys(inputs)
    .filter((path) => path.includes(`node_modules/${PROTOBUF}/`))
    .map((path) => /^(\/\/.*\n)*/.exec(readFileSync(join(home, path), 'utf8'))[0])
    .filter((notice) => notice.includes('Copyright'));
  if (notices.length === 0) return '';
  return `// This file includes parts of ${PROTOBUF}:\n${[...new Set(notices)].join('//\n')}`;
}

/** The code and the source map of one bundle. `input` is an input option of esbuild. */
async function bundleOf(home, compiled, { path, modules, input }) {
  const { outputFiles, metafile } = await build({
    ...input,
    absWorkingDir: home,
    outfile: join('dist', path),
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: 'es2025',
    sourcemap: 'external',
    sourcesContent: false,
    metafile: true,
    write: false,
    logLevel: 'warning',
    plugins: [relocation(home, path)],
  });
  const textOf = (ending) => outputFiles.find((file) => file.path.endsWith(ending)).text;
  const code = textOf('.js').replaceAll(`import("${LAZY}`, 'import("./');
  const sources = modules.map((module) => compiled.get(module).text);
  const entrySource = readFileSync(join(home, 'src', sourceOf(ENTRY)), 'utf8');
  const body = withFastBindings(code, sources, entrySource);
  const named = body + restoredNames(code, modules, compiled);
  const shrunk = await shrink({ code: named, map: textOf('.map') });
  return { ...shrunk, notices: noticesOf(home, metafile.inputs) };
}

/** The program keeps its names, for stack traces, and saves only the space between them. */
async function bundleIoThread(home, compiled) {
  const { code, notices } = await bundleOf(home, compiled, {
    path: IO_THREAD,
    modules: modulesOf(compiled, IO_THREAD),
    input: { entryPoints: [`./src/${sourceOf(IO_THREAD)}`] },
  });
  const options = { minifyWhitespace: true, minifySyntax: true, lineLimit: 200, target: 'es2025' };
  return (await transform(code, options)).code + notices;
}

/**
 * Bundles the library in `home`. `compiled` has the `text`, `imports` and `exports` of each module
 * by its path below `dist`. Returns the texts of the bundle, its source map and the re-exporting
 * `modules`, by the same paths.
 */
export async function bundleLibrary(home, compiled) {
  const modules = modulesOf(compiled, ENTRY);
  // Several modules may export the same name, so the bundle numbers them: `$_0`, `$_1` and so on.
  let count = 0;
  const parts = modules.map((module) => ({
    module,
    pairs: namesOf(module, compiled).map((name) => [name, `$_${count++}`]),
  }));
  const reExport = (pairs, from) =>
    `export { ${pairs.map((pair) => pair.join(' as ')).join(', ')} } from '${from}';\n`;
  const contents = parts
    .map(({ module, pairs }) => reExport(pairs, `./${sourceOf(module)}`))
    .join('');
  const input = { stdin: { contents, resolveDir: join(home, 'src') } };
  const built = await bundleOf(home, compiled, { path: BUNDLE, modules, input });
  const files = new Map([
    [BUNDLE, `${built.code}${built.notices}//# sourceMappingURL=${BUNDLE}.map\n`],
    [`${BUNDLE}.map`, built.map],
  ]);
  for (const { module, pairs } of parts) {
    const bundle = `${'../'.repeat(module.split('/').length - 1) || './'}${BUNDLE}`;
    const reversed = pairs.map(([name, alias]) => [alias, name]);
    files.set(module, reExport(reversed, bundle));
  }
  for (const program of PROGRAMS.filter((one) => compiled.has(one))) {
    files.set(program, await bundleProgram(home, program));
  }
  if (compiled.has(IO_THREAD)) files.set(IO_THREAD, await bundleIoThread(home, compiled));
  if (compiled.has(EMBEDDED)) files.set(EMBEDDED, await embeddedPrograms(home));
  return { files, modules };
}
