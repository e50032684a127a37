/** Finds the compiled test files, and says which command runs each of them. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { REPOSITORY } from './files.mjs';
import { workspaces } from './workspaces.mjs';

/**
 * Files that `npm test` leaves to `npm run test:long`, as parts of their paths. They start in this
 * order.
 */
export const LONG = [
  // A compiler process for each case.
  'scripts/verify.test.',
  // Pages of the manual and deployment files, run as they are written.
  'scripts/tutorial.test.',
  'scripts/how-to.test.',
  'scripts/rolling-restart.test.',
  'scripts/walk-through.test.',
  'scripts/recipes-page.test.',
  'scripts/testing-page.test.',
  'scripts/simulator-page.test.',
  'scripts/deployment.test.',
  'scripts/readme.test.',
  // Server processes.
  'cluster/election/blocked-leader.',
  'cluster/election/frozen-processes.',
  'cluster/snapshot/retry-after-snapshot.',
  'cli/shell/shell-cluster.',
  'cli/inspect.',
  'chaos/chaos-run.',
  'recipes/trials/processes.',
  'cli/store.',
  'cli/server.',
  'cli/demo/',
  'cli/doctor.',
  'cli/storage.',
  'cluster/lifecycle/process-end.',
  'testing/process/process-cluster.',
  'vfs/fcntl-lock.',
  // Campaigns.
  'kontiki/build-test/sim/',
  'build-test/fuzz/',
  'cluster/snapshot/install-crash.',
  'testing/compliance/',
  'recipes/trials/simulated.',
  // Threads, connections and memory under load.
  'cluster/lifecycle/event-loop-threads.',
  'rpc/threads/thread-death.',
  'rpc/threads/transport.',
  'rpc/threads/accepting.',
  'rpc/grpc/channel.',
  'rpc/grpc/inbound-memory.',
  'runtime/heap-headroom.',
  'runtime/young-generation.',
];

/** Code that starts a cluster, a process or a thread, or that opens a socket. */
const NOT_UNIT = new RegExp(
  [
    'from "node:(child_process|worker_threads|net|http2?|https|tls)"',
    String.raw`\b(MiniCluster|ProcessCluster|RaftServer|ServerProcess|RestartableServer)\b`,
    String.raw`\b(GrpcTransport|ThreadedTransport|findFreePorts|simulate)\b`,
  ].join('|'),
);
const SUPPORT_IMPORT = /from "(\.[^"]*\.test-support\.js)"/g;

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
    ...testsBelow('scripts', '.test.mjs'),
    ...testsBelow('site/lib', '.test.mjs'),
  ].sort();
}

/** The text of a test file and of the test helpers that it imports. */
function codeOf(path, seen = new Set()) {
  if (seen.has(path)) return '';
  seen.add(path);
  const text = readFileSync(join(REPOSITORY, path), 'utf8');
  const helpers = [...text.matchAll(SUPPORT_IMPORT)].map(([, name]) => join(dirname(path), name));
  return [text, ...helpers.map((helper) => codeOf(helper, seen))].join('\n');
}

export const isSlow = (path) => path.includes('.slow.test.');

export const isLong = (path) => isSlow(path) || LONG.some((part) => path.includes(part));

/** A unit test stands beside its source, and starts no cluster or process. */
export function isUnit(path) {
  return /^packages\/[^/]+\/dist\//.test(path) && !isLong(path) && !NOT_UNIT.test(codeOf(path));
}

/** Whether the file runs more cases in `npm run test:long` than it does otherwise. */
export const hasCaseCounts = (path) => /\bcaseCount\(/.test(codeOf(path));

/** Long files start first, so that none of them runs alone at the end. */
export function longestFirst(paths) {
  const placeOf = (path) => {
    const place = LONG.findIndex((part) => path.includes(part));
    return isSlow(path) ? -1 : place < 0 ? LONG.length : place;
  };
  return paths.toSorted((a, b) => placeOf(a) - placeOf(b));
}
