/** Finds the files that only re-export a module of the bundle, and that a package does not need. */
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { listFiles } from './files.mjs';
import { manifestOf } from './workspaces.mjs';

const STUB = /^export \{.*\} from '[./]+library\.js';\n$/;
const FILE_NAME = /[\w.-]+\.js\b/g;
const FOR_TESTS = /\.test\.|\.test-support\./;

/**
 * As paths below `dist`. Only tests import them. A stub counts as used if the manifest or any other
 * file mentions a file of its name, in whichever folder.
 */
export function unusedStubs(home) {
  const dist = join(home, 'dist');
  const files = listFiles(dist)
    .filter((path) => path.endsWith('.js') && !FOR_TESTS.test(path))
    .map((path) => ({ path, text: readFileSync(join(dist, path), 'utf8') }));
  const others = files.filter(({ text }) => !STUB.test(text)).map(({ text }) => text);
  const mentions = [JSON.stringify(manifestOf(home)), ...others].join('\n');
  const names = new Set(mentions.match(FILE_NAME));
  return files
    .filter(({ path, text }) => STUB.test(text) && !names.has(posix.basename(path)))
    .map(({ path }) => path);
}
