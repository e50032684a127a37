/**
 * Runs the compiled tests with Node's test runner. Finding no test is a failure, and so is a
 * `MaxListenersExceededWarning` in any process.
 *
 *   node scripts/test.mjs [FILE_FILTER ...] [--name PATTERN] [--unit | --long | --slow]
 *                         [--skip FILE_FILTER] [--part N/M] [--always FILE_FILTER] [--list]
 *
 *   (no option)   all tests but the long ones (see `lib/test-suites.mjs`)
 *   --unit        only tests without clusters and processes
 *   --long        only the long tests, and random tests with their full numbers of cases
 *   --slow        all tests
 *   --part N/M    one of M parts of the selected files; 1/M to M/M together are all of them
 *   --always F    these of the selected files are in every part
 *
 * A file filter is a part of the path, such as `core/` or `storage/segment`. A filter or a name
 * also finds long tests, except those named `*.slow.test.*`, and turns on source maps.
 *
 * Short files share processes. A file that is selected with at most two others has its own.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from 'node:test';
import { spec } from 'node:test/reporters';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { REPOSITORY } from './lib/files.mjs';
import {
  divide,
  hasCaseCounts,
  isLong,
  isSlow,
  isUnit,
  longestFirst,
  sharesProcess,
  testFiles,
} from './lib/test-suites.mjs';

/** What takes longer hangs. Node 20 counts this for a whole file, later versions for each test. */
const TEST_TIMEOUT_MS = 900_000;
/** More files than there are cores run at once, since clusters often wait. */
const SHORT_FILES_AT_ONCE = Math.min(availableParallelism() + 2, 6);
/** Most long files start several processes, whose timers would starve beside more. */
const LONG_FILES_AT_ONCE = Math.min(availableParallelism() + 1, 6);
/** Starting Node, loading the library and compiling its hot code costs more than most files do. */
const UNIT_FILES_PER_PROCESS = 20;
const OTHER_FILES_PER_PROCESS = 12;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    name: { type: 'string', multiple: true, default: [] },
    skip: { type: 'string', multiple: true, default: [] },
    unit: { type: 'boolean', default: false },
    long: { type: 'boolean', default: false },
    slow: { type: 'boolean', default: false },
    part: { type: 'string', default: '1/1' },
    always: { type: 'string', multiple: true, default: [] },
    list: { type: 'boolean', default: false },
  },
});
const [partNumber, partCount] = /^([1-9])\/([1-9])$/.exec(values.part)?.slice(1).map(Number) ?? [];
if (partNumber === undefined || partNumber > partCount) {
  console.error(`test: --part takes a value such as 2/3, not ${values.part}`);
  process.exit(1);
}
const isFiltered = positionals.length > 0 || values.name.length > 0;

function isInSuite(path) {
  if (values.unit) return isUnit(path);
  if (values.long) return isLong(path) || hasCaseCounts(path);
  return values.slow || !(isFiltered ? isSlow(path) : isLong(path));
}

/** No test begins before all files are loaded, since it may replace what a loading one uses. */
const batchHead = (count) => `import { describe } from 'node:test';
let left = ${count};
let begin;
const all = new Promise((resolve) => (begin = resolve));
const loaded = (file) => file.finally(() => (--left === 0 ? begin() : all));`;

/** Writes modules that each run up to `most` of the files, one after the other. */
function writeBatches(paths, most, prefix) {
  const size = Math.min(most, Math.ceil(paths.length / SHORT_FILES_AT_ONCE));
  const batches = [];
  for (let start = 0; start < paths.length; start += size) {
    // A suite for each file keeps its `before` and `after` hooks to itself.
    const suites = paths.slice(start, start + size).map((path) => {
      const url = pathToFileURL(join(REPOSITORY, path));
      return `describe(${JSON.stringify(path)}, () => loaded(import(${JSON.stringify(url)})));`;
    });
    const batch = `${prefix}-${batches.length}.test.mjs`;
    writeFileSync(batch, [batchHead(suites.length), ...suites].join('\n'));
    batches.push(batch);
  }
  return batches;
}

/** The modules to run, in their order. Each gets a process. */
function planProcesses(paths, folder) {
  if (values.long) return longestFirst(paths);
  const units = paths.filter(isUnit);
  const others = paths.filter((path) => !units.includes(path) && sharesProcess(path));
  const alone = paths.filter((path) => !units.includes(path) && !others.includes(path));
  const computing = writeBatches(units, UNIT_FILES_PER_PROCESS, join(folder, 'unit'));
  const waiting = writeBatches(others, OTHER_FILES_PER_PROCESS, join(folder, 'other'));
  // Unit tests use the cores while clusters wait, and being short they come last.
  const mixed = waiting.flatMap((batch, index) => [batch, ...computing.slice(index, index + 1)]);
  return [...longestFirst(alone), ...mixed, ...computing.slice(waiting.length)];
}

const selected = testFiles()
  .filter((path) => positionals.length === 0 || positionals.some((part) => path.includes(part)))
  .filter((path) => !values.skip.some((part) => path.includes(part)))
  .filter(isInSuite);
const divided = selected.filter((path) => !values.always.some((part) => path.includes(part)));
const otherParts = divide(divided, partCount)
  .toSpliced(partNumber - 1, 1)
  .flat();
const files = selected.filter((path) => !otherParts.includes(path));
if (files.length === 0) {
  console.error('test: no test file found (was it built? does the filter match?)');
  process.exit(1);
}
if (values.list) {
  console.log(files.join('\n'));
  process.exit(0);
}

console.log(`test: ${files.length} files on Node ${process.version}`);
process.chdir(REPOSITORY);
if (values.long) process.env.KONTIKI_TEST_LONG = '1';
// Node 20 spends up to 0.2 s on these certificates at each start. Only long tests reach a registry.
if (!files.some(isLong)) delete process.env.NODE_EXTRA_CA_CERTS;
// The runner passes these options on to the process of each file.
if (isFiltered) process.execArgv.push('--enable-source-maps');

const folder = mkdtempSync(join(tmpdir(), 'kontiki-tests-'));
const warnings = join(folder, 'warnings');
writeFileSync(warnings, '');
const preload = JSON.stringify(join(REPOSITORY, 'scripts/lib/listener-warnings.cjs'));
process.env.KONTIKI_TEST_WARNINGS = warnings;
process.env.NODE_OPTIONS = `${process.env.NODE_OPTIONS ?? ''} --require ${preload}`.trim();
process.on('exit', () => {
  const text = readFileSync(warnings, 'utf8');
  rmSync(folder, { recursive: true, force: true });
  if (text === '') return;
  console.error(`test: a process has warned of too many listeners:\n${text}`);
  process.exitCode = 1;
});
const results = run({
  files: planProcesses(files, folder),
  concurrency: files.some(isLong) ? LONG_FILES_AT_ONCE : SHORT_FILES_AT_ONCE,
  // One long file installs the packages several times, and builds them for an install from Git.
  timeout: values.long ? 2 * TEST_TIMEOUT_MS : TEST_TIMEOUT_MS,
  ...(values.name.length > 0 ? { testNamePatterns: values.name } : {}),
});

let passed = 0;
results.on('test:diagnostic', ({ message, nesting }) => {
  if (nesting === 0) passed = Number(/^pass (\d+)$/.exec(message)?.[1] ?? passed);
});
results.on('test:fail', ({ todo }) => {
  if (!todo) process.exitCode = 1;
});
results.compose(spec).pipe(process.stdout);
process.on('exit', () => {
  if (passed > 0 || process.exitCode) return;
  console.error('test: no test ran');
  process.exitCode = 1;
});
