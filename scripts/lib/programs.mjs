/** Gives small threads and processes a bundle of their own, so that they load no large one. */
import { readFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { build } from 'esbuild';

export const PROGRAMS = [
  'datanode/threads/checksum-main.js',
  'db/host/host-main.js',
  'db/host/launcher-main.js',
];

/** All that they may use of `kontiki`. */
const OF_LIBRARY = [
  'common/errors.ts',
  'common/in-flight.ts',
  'runtime/node-runtime.ts',
  'runtime/semaphore.ts',
  'runtime/vfs/disk-space.ts',
  'runtime/vfs/node-file-system.ts',
  'runtime/vfs/retries.ts',
  'storage/crc32c.ts',
  'storage/paths.ts',
];

/** Each module still finds its neighbours, and the library its native dependencies. */
function withLibrary(entry, library) {
  const urlOf = (path) =>
    path.startsWith(library)
      ? "import.meta.resolve('kontiki')"
      : `new URL('./${relative(dirname(entry), path).split(sep).join('/')}', import.meta.url).href`;
  return {
    name: 'library',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /^kontiki(\/internal)?$/ }, () => ({
        path: 'all',
        namespace: 'library',
      }));
      onLoad({ filter: /^all$/, namespace: 'library' }, () => ({
        contents: OF_LIBRARY.map((module) => `export * from './${module}';`).join('\n'),
        resolveDir: library,
      }));
      onLoad({ filter: /\.ts$/ }, ({ path }) => ({
        contents: readFileSync(path, 'utf8').replaceAll('import.meta.url', urlOf(path)),
        loader: 'ts',
      }));
    },
  };
}

/** The module of the library that holds programs as texts, and the source of each export. */
export const EMBEDDED = 'sqlite/programs.js';
const EMBEDDED_SOURCES = {
  THREAD_PROGRAM: 'sqlite/worker-main.ts',
  READER_PROGRAM: 'sqlite/reader-main.ts',
};

/** The text of `EMBEDDED`, for the library in `home`. */
export async function embeddedPrograms(home) {
  const lines = Object.entries(EMBEDDED_SOURCES).map(async ([name, source]) => {
    const { outputFiles } = await build({
      absWorkingDir: home,
      entryPoints: [join(home, 'src', source)],
      bundle: true,
      format: 'esm',
      platform: 'node',
      target: 'es2025',
      minifyWhitespace: true,
      // Otherwise each line of a stack trace would hold the whole program.
      footer: { js: `//# sourceURL=kontiki/${source}` },
      write: false,
      logLevel: 'warning',
    });
    return `export const ${name} = ${JSON.stringify(outputFiles[0].text)};\n`;
  });
  return (await Promise.all(lines)).join('');
}

/** The text of a program, which is a path below `dist` of the package in `home`. */
export async function bundleProgram(home, program) {
  const entry = join(home, 'src', program.replace(/\.js$/, '.ts'));
  const { outputFiles } = await build({
    absWorkingDir: home,
    entryPoints: [entry],
    bundle: true,
    packages: 'external',
    format: 'esm',
    platform: 'node',
    target: 'es2025',
    write: false,
    logLevel: 'warning',
    plugins: [withLibrary(entry, join(home, '../kontiki/src'))],
  });
  return outputFiles[0].text;
}
