/**
 * Runs the compiled tests with Node's test runner. Finding no test is a failure, and so is a
 * `MaxListenersExceededWarning` in any process.
 *
 *   node scripts/test.mjs [FILE_FILTER ...] [--name PATTERN] [--unit | --long | --slow]
 *                         [--skip FILE_FILTER] [--rpc NAME] [--list]
 *
 *   (no option)   all tests but the slow ones (`lib/test-suites.mjs` has the kinds of files)
 *   --unit        only tests without clusters and processes
 *   --long        only the slow tests, and random tests with their full numbers of cases
 *   --slow        all tests
 *
 * A file filter is a part of the path, such as `core/` or `storage/segment`. Up to ten files get
 * source maps. Short files share processes, unless at most four are selected.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { finished } from 'node:stream/promises';
import { run } from 'node:test';
import { spec } from 'node:test/reporters';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { REPOSITORY } from './lib/files.mjs';
import { passedList } from './lib/passed-list.mjs';
import { planJobs, runJobs } from './lib/test-jobs.mjs';
import { isLong, isSlow, isUnit, testFiles } from './lib/test-suites.mjs';

/** A test that takes longer hangs. */
const TEST_TIMEOUT_MS = 900_000;
const MOST_FILES_AT_ONCE = 6;
/** Source maps slow down the start of each process, and each stack trace. */
const MOST_FILES_WITH_MAPS = 10;
const MOST_CAUSES = 3;
const CAUSE_CHARS = 800;
const PRELOADS = ['scripts/lib/listener-warnings.cjs', 'test/big-machine.cjs'];
/** The lines with which Node ends the report of each process. */
const TOTAL = /^(tests|suites|pass|fail|cancelled|skipped|todo|duration_ms) ([\d.]+)$/;

const OPTIONS = {
  name: { type: 'string', multiple: true, default: [] },
  skip: { type: 'string', multiple: true, default: [] },
  unit: { type: 'boolean', default: false },
  long: { type: 'boolean', default: false },
  slow: { type: 'boolean', default: false },
  rpc: { type: 'string' },
  list: { type: 'boolean', default: false },
};

function parseCommandLine() {
  try {
    return parseArgs({ allowPositionals: true, options: OPTIONS });
  } catch (error) {
    console.error(`test: ${error.message}\nThe options are --${Object.keys(OPTIONS).join(', --')}`);
    return process.exit(2);
  }
}

const { values, positionals } = parseCommandLine();
if (values.rpc) process.env.KONTIKI_TEST_RPC = values.rpc;

function isInSuite(path) {
  if (values.unit) return isUnit(path);
  if (values.long) return isLong(path);
  return values.slow || !isSlow(path);
}

/** Each filter must find a file, so that a renamed file cannot drop out of a run unnoticed. */
function selectFiles() {
  const all = testFiles().filter((path) => !values.skip.some((part) => path.includes(part)));
  const filters = positionals.length > 0 ? positionals : [''];
  for (const part of filters) {
    const matches = all.filter((path) => path.includes(part));
    if (matches.some(isInSuite)) continue;
    const hint = matches.length > 0 ? '--slow selects files of every kind' : 'was it built?';
    console.error(`test: no test file found in this suite for "${part}" (${hint})`);
    process.exit(1);
  }
  return all.filter((path) => isInSuite(path) && filters.some((part) => path.includes(part)));
}

/** No test begins before all files are loaded, since it may replace what a loading one uses. */
const batchHead = (count) => `import { describe } from 'node:test';
let left = ${count};
let begin;
const all = new Promise((resolve) => (begin = resolve));
const loaded = (file) => file.finally(() => (--left === 0 ? begin() : all));`;

/** The module that runs the files of a job, one after the other. */
function moduleOf(job, folder) {
  if (job.length === 1) return job[0];
  // A suite for each file keeps its `before` and `after` hooks to itself.
  const suites = job.map((path) => {
    const url = pathToFileURL(join(REPOSITORY, path));
    return `describe(${JSON.stringify(path)}, () => loaded(import(${JSON.stringify(url)})));`;
  });
  const batch = join(mkdtempSync(join(folder, 'batch-')), 'batch.test.mjs');
  writeFileSync(batch, [batchHead(suites.length), ...suites].join('\n'));
  return batch;
}

const selected = selectFiles();
if (values.list) {
  console.log(selected.join('\n'));
  process.exit(0);
}
const passed = passedList();
const files = selected.filter((path) => !passed.has(path));
const jobs = values.long ? files.map((path) => [path]) : planJobs(files);
const earlier = selected.length - files.length;
console.log(`test: ${files.length} files on Node ${process.version}`);
if (earlier > 0) console.log(`test: ${earlier} more have passed earlier in this run of CI`);

process.chdir(REPOSITORY);
if (values.long) process.env.KONTIKI_TEST_LONG = '1';
// Node 20 spends up to 0.2 s on these certificates at each start. Only slow tests reach a registry.
if (!files.some(isSlow)) delete process.env.NODE_EXTRA_CA_CERTS;
// The runner passes these options on to the process of each file.
if (selected.length <= MOST_FILES_WITH_MAPS) process.execArgv.push('--enable-source-maps');
const preloads = PRELOADS.map((path) => `--require ${JSON.stringify(join(REPOSITORY, path))}`);
process.env.NODE_OPTIONS = [process.env.NODE_OPTIONS ?? '', ...preloads].join(' ').trim();
// Node's runner listens to the process once for each job.
process.setMaxListeners(0);

const folder = mkdtempSync(join(tmpdir(), 'kontiki-tests-'));
process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
// Windows may not remove a folder with open files, so tests leave theirs to the line above.
if (process.platform === 'win32') process.env.TEMP = folder;
const warningsFile = join(folder, 'warnings');
writeFileSync(warningsFile, '');
process.env.KONTIKI_TEST_WARNINGS = warningsFile;
const warnings = () => readFileSync(warningsFile, 'utf8');

const report = new spec();
report.pipe(process.stdout, { end: false });
const totals = { pass: 0, fail: 0, cancelled: 0, skipped: 0 };
const [failedFiles, skips, causes] = [new Set(), [], []];

/** The end of the output repeats the first causes, because a log of CI may keep only that. */
function noteCause({ name, details: { error } }) {
  if (error.failureType === 'subtestsFailed' || causes.length >= MOST_CAUSES) return;
  causes.push(`${name}: ${(error.cause?.stack ?? error.message).slice(0, CAUSE_CHARS)}`);
}

/** The reports of jobs that run side by side are printed as each one ends. */
async function runJob(job) {
  const [startedMs, warnedBefore] = [performance.now(), warnings()];
  const results = run({
    files: [moduleOf(job, folder)],
    // One slow file installs the packages several times, and builds them for an install from Git.
    timeout: job.some(isSlow) ? 2 * TEST_TIMEOUT_MS : TEST_TIMEOUT_MS,
    ...(values.name.length > 0 ? { testNamePatterns: values.name } : {}),
  });
  const [held, failures] = [[], []];
  for await (const event of results) {
    const { type, data } = event;
    if (type === 'test:fail' && !data.todo) failures.push(data);
    if (data?.skip && values.name.length === 0) skips.push(`${data.name} (${data.skip})`);
    const total = type === 'test:diagnostic' && data.nesting === 0 && TOTAL.exec(data.message);
    if (total) totals[total[1]] = (totals[total[1]] ?? 0) + Number(total[2]);
    else if (type === 'test:summary') continue;
    else if (jobs.length === 1) report.write(event);
    else held.push(event);
  }
  for (const event of held) report.write(event);
  if (job.length === 1) {
    const message = `${job[0]} took ${Math.round((performance.now() - startedMs) / 1000)} s`;
    report.write({ type: 'test:diagnostic', data: { nesting: 0, message } });
  }
  if (failures.length > 0) {
    failures.forEach(noteCause);
    const named = job.filter((path) => failures.some(({ name }) => name === path));
    for (const path of named.length > 0 ? named : job) failedFiles.add(path);
  } else if (warnings() === warnedBefore) {
    for (const path of job) passed.add(path);
  }
}

// Node's runner catches this process's uncaught errors, so only the last line may report success.
process.exitCode = 1;
const cores = availableParallelism();
// More files than there are cores run at once, since clusters often wait.
const atOnce = Math.min(cores + (files.some(isSlow) ? 1 : 2), MOST_FILES_AT_ONCE);
await runJobs(jobs, { cores, atOnce }, runJob);
report.end();
await finished(report);

const suiteOf = (path) => (values.long ? '--long ' : isSlow(path) ? '--slow ' : '');
const problems = [...failedFiles].map((path) => `failed: npm test -- ${suiteOf(path)}${path}`);
if (warnings() !== '') problems.push(`a process has warned of too many listeners:\n${warnings()}`);
if (problems.length + totals.pass + earlier === 0) problems.push('no test ran');
for (const skip of new Set(skips)) console.log(`test: skipped: ${skip}`);
for (const problem of [...causes, ...problems]) console.error(`test: ${problem}`);
const { pass, fail, cancelled, skipped } = totals;
console.log(`${pass} passed, ${fail + cancelled} failed, ${skipped} skipped`);
process.exitCode = problems.length > 0 ? 1 : 0;
