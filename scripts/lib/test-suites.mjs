/** Finds the compiled test files, and says which command runs each of them. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { REPOSITORY } from './files.mjs';
import { workspaces } from './workspaces.mjs';

/** Files that `npm test` leaves to `npm run test:long`, as parts of their paths. */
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
  'client/fsck/spare-folders.',
  // Campaigns.
  'cluster/over-netty.',
  'cluster/lifecycle/many-groups.',
  'testing/sim/faults/timed-faults.',
  'testing/sim/data-streams.',
  'scm/random-faults.',
  'kontiki/build-test/sim/',
  'build-test/fuzz/',
  'cluster/snapshot/install-crash.',
  'testing/compliance/',
  'recipes/trials/simulated.',
  // Many clusters each, of subjects that shorter files cover too.
  'cluster/snapshot/install-snapshot.',
  'datanode/coding/shards.',
  'datanode/orphans/adoption.',
  // Threads, connections and memory under load.
  'cluster/lifecycle/event-loop-threads.',
  'rpc/threads/thread-death.',
  'rpc/threads/transport.',
  'rpc/threads/accepting.',
  'rpc/grpc/channel.',
  'rpc/grpc/inbound-memory.',
  'runtime/young-generation.',
];

/**
 * About how many seconds the longest files take among the long tests, on two cores. The figures
 * only order the files and divide them into parts, so a wrong one costs time and nothing else.
 */
const SECONDS = {
  'scripts/package.': 430,
  'recovery/runbook.slow.': 300,
  'node/test/upgrade.slow.': 180,
  'node/test/pulled-drives.': 130,
  'sim/restore/restore.': 120,
  'node/test/upgrade-coded.': 110,
  'scripts/objectstore-three-machines.': 100,
  'scripts/how-to.': 90,
  'scripts/objectstore-one-machine.': 70,
  'scripts/objectstore-pages.': 70,
  'snapshot/install-crash.': 80,
  'snapshot/retry-after-snapshot.': 75,
  'mutants/mutants.': 65,
  'scripts/console-cluster.': 65,
  'scripts/tutorial.': 65,
  'recovery/runbook-growth.': 65,
  'dist/cli/server.': 60,
  'node/test/redundancy.': 55,
  'node/test/rebuild.': 55,
  'node/test/mistakes.': 55,
  'node/test/failures.': 50,
  'recovery/restore.slow.': 50,
  'cli/commands.slow.': 50,
  'cli/objects/snapshots.': 50,
  'cli/shell/shell-cluster.': 50,
  'mirror/mirror.slow.': 45,
  'cluster/over-netty.': 40,
  'datanode/coding/shards.': 40,
  'sim/simulate.slow.': 40,
};
const USUAL_SECONDS = 18;

/** Code that starts a cluster, a process or a thread, or that opens a socket. */
const NOT_UNIT = new RegExp(
  [
    'from "node:(child_process|worker_threads|net|http2?|https|tls)"',
    String.raw`\b(MiniCluster|ProcessCluster|RaftServer|ServerProcess|RestartableServer)\b`,
    String.raw`\b(GrpcTransport|ThreadedTransport|findFreePorts|simulate|Datanodes)\b`,
  ].join('|'),
);
/**
 * Code that changes or measures its whole process, or that would start something while the earlier
 * files of a shared process run.
 */
const NEEDS_OWN_PROCESS = new RegExp(
  [
    '^((const|let) [^=]*= )?await ',
    // A simulation refuses the real clock, also to a timer that an earlier file has left.
    String.raw`\b(simulate\w*|REAL_WORLD)\b`,
    String.raw`process\.env\[[^\]]*\] = |\bprototype\.\w+ = |\bsetGlobal`,
    String.raw`process\.(chdir|cpuUsage|getActiveResourcesInfo|memoryUsage)|/proc/self|"node:v8"`,
    String.raw`mock\.(timers|method\((process|globalThis|Date|AbortSignal)\b)`,
  ].join('|'),
  'm',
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

/** Whether a file that is no unit test may still run in one process with others. */
export function sharesProcess(path) {
  return path.startsWith('packages/') && !isLong(path) && !NEEDS_OWN_PROCESS.test(codeOf(path));
}

function secondsOf(path) {
  return Object.entries(SECONDS).find(([part]) => path.includes(part))?.[1] ?? USUAL_SECONDS;
}

/** Long files start first, so that none of them runs alone at the end. */
export const longestFirst = (paths) => paths.toSorted((a, b) => secondsOf(b) - secondsOf(a));

/** Divides files into `count` lists that take about equally long. */
export function divide(paths, count) {
  const parts = Array.from({ length: count }, () => ({ paths: [], seconds: 0 }));
  for (const path of longestFirst(paths)) {
    const shortest = parts.reduce((a, b) => (b.seconds < a.seconds ? b : a));
    shortest.paths.push(path);
    shortest.seconds += secondsOf(path);
  }
  return parts.map((part) => part.paths);
}
