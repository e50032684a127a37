/**
 * Measures what starting Kontiki costs, as a multiple of the CPU time (user and system) of a Node
 * process that does nothing.
 *
 *   node scripts/startup-cost.mjs [PACKAGE_FOLDER] [--runs N]
 *
 * PACKAGE_FOLDER is an installed package (`node_modules/kontiki`); the default is this checkout,
 * which must be built. The cases take turns, so that a busy machine affects all alike, and the
 * median of each is printed. Needs bash, whose `time` includes the exit of the process.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { REPOSITORY } from './lib/files.mjs';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { runs: { type: 'string', default: '21' } },
});
const runs = Number(values.runs);
if (!Number.isInteger(runs) || runs < 1) {
  console.error(`startup-cost: --runs takes a positive integer, not ${values.runs}`);
  process.exit(2);
}
const home = resolve(positionals[0] ?? join(REPOSITORY, 'packages', 'kontiki'));
const manifest = JSON.parse(readFileSync(join(home, 'package.json'), 'utf8'));

const CASES = [
  { name: 'node -e 0', args: ['-e', '0'] },
  { name: 'kontiki --help', args: [manifest.bin.kontiki, '--help'], goal: 2 },
  { name: "import 'kontiki'", args: ['--input-type=module', '-e', "import 'kontiki'"], goal: 3 },
];

// With this variable every Node process parses certificates first, which flatters each ratio.
const { NODE_EXTRA_CA_CERTS: _, ...inherited } = process.env;
const env = { ...inherited, LC_ALL: 'C' };

/** The CPU time of one run of Node, in milliseconds. */
function cpuTime(args) {
  const script = 'TIMEFORMAT="%3U %3S"; time "$@" >/dev/null';
  const { status, stderr, error } = spawnSync(
    'bash',
    ['-c', script, 'bash', process.execPath, ...args],
    { cwd: home, encoding: 'utf8', env },
  );
  if (status !== 0) throw new Error(`node ${args.join(' ')} failed: ${error?.message ?? stderr}`);
  const [user, system] = stderr.trim().split('\n').at(-1).split(' ').map(Number);
  return (user + system) * 1000;
}

const median = (numbers) => numbers.toSorted((a, b) => a - b)[Math.floor(numbers.length / 2)];

const rounds = Array.from({ length: runs }, () => CASES.map(({ args }) => cpuTime(args)));
const medians = CASES.map((_, i) => median(rounds.map((round) => round[i])));
console.log(`CPU time, median of ${runs} runs on Node ${process.version}`);
for (const [i, { name, goal }] of CASES.entries()) {
  const time = `${medians[i].toFixed(0).padStart(5)} ms`;
  const ratio = `  ${(medians[i] / medians[0]).toFixed(2)} times (goal: at most ${goal})`;
  console.log(`${name.padEnd(18)}${time}${goal === undefined ? '' : ratio}`);
}
