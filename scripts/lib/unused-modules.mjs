/** Finds the files whose code is in a bundle, and that a package therefore does not need. */
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { listFiles } from './files.mjs';
import { manifestOf } from './workspaces.mjs';

/** A file that only re-exports a module of the library's bundle. */
const STUB = /^export \{.*\} from '[./]+library\.js';\n$/;
/** The folders with the modules of the threads whose programs are bundles of their own. */
const OF_THREADS = /^(rpc\/threads\/worker|sqlite)\//;
const FILE_NAME = /[\w.-]+\.js\b(?!\.map)/g;
const FOR_TESTS = /\.test\.|\.test-support\./;

/**
 * As paths below `dist`. Only tests import them. Such a file counts as used if the manifest or any
 * used file mentions a file of its name, in whichever folder.
 */
export function unusedModules(home) {
  const dist = join(home, 'dist');
  const files = listFiles(dist)
    .filter((path) => path.endsWith('.js') && !FOR_TESTS.test(path))
    .map((path) => ({ path, text: readFileSync(join(dist, path), 'utf8') }));
  const unused = new Set(
    files.filter(({ path, text }) => STUB.test(text) || OF_THREADS.test(path)),
  );
  const used = files.filter((file) => !unused.has(file)).map(({ text }) => text);
  used.push(JSON.stringify(manifestOf(home)));
  for (const text of used) {
    const names = new Set(text.match(FILE_NAME));
    for (const file of unused) {
      if (!names.has(posix.basename(file.path))) continue;
      unused.delete(file);
      used.push(file.text);
    }
  }
  return [...unused].map(({ path }) => path);
}
