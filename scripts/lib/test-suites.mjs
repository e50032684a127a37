/**
 * Finds the compiled test files. The words before `.test` in a file's name say how it runs, as in
 * `doctor.servers.slow.test.ts`:
 *
 *   (none)    It shares a process with other files. Beside its source, it is a unit test.
 *   io        It lies beside its source, but uses sockets, threads, programs or a cluster.
 *   solo      It changes or measures its whole process, awaits at its top level, or simulates,
 *             which forbids the real clock. It gets a process of its own.
 *   servers   It starts server processes. One such file runs for every two cores.
 *   slow      `npm test` leaves it to `npm run test:long`. It gets a process of its own.
 *   cases     It uses `caseCount`, so `npm run test:long` runs it again with all its cases.
 */
import { existsSync, readdirSync } from 'node:fs';
import { basename, join, relative, sep } from 'node:path';
import { REPOSITORY } from './files.mjs';
import { workspaces } from './workspaces.mjs';

function testsBelow(folder, suffix) {
  const start = join(REPOSITORY, folder);
  if (!existsSync(start)) return [];
  return readdirSync(start, { recursive: true })
    .filter((name) => name.endsWith(suffix))
    .map((name) => relative(REPOSITORY, join(start, name)).split(sep).join('/'));
}

/** Paths from the root, with forward slashes. Tests against Java have a runner of their own. */
export function testFiles() {
  return [
    ...workspaces()
      .filter(({ folder }) => folder !== 'interop')
      .flatMap(({ folder }) => [`${folder}/dist`, `${folder}/build-test`])
      .flatMap((folder) => testsBelow(folder, '.test.js')),
    ...['scripts', 'site/lib', 'test'].flatMap((folder) => testsBelow(folder, '.test.mjs')),
  ].sort();
}

const isOfKind = (path, ...kinds) => kinds.some((kind) => basename(path).includes(`.${kind}.`));

export const isSlow = (path) => isOfKind(path, 'slow');

export const isLong = (path) => isOfKind(path, 'slow', 'cases');

export const startsServers = (path) => isOfKind(path, 'servers');

/** Files outside the packages load little of the library, so sharing would gain them nothing. */
export const sharesProcess = (path) =>
  path.startsWith('packages/') && !isOfKind(path, 'solo', 'servers', 'slow');

export const isUnit = (path) =>
  sharesProcess(path) && path.includes('/dist/') && !isOfKind(path, 'io');
