/**
 * Builds the Java peer when it has changed, then runs the compiled tests against it.
 *
 *   node --enable-source-maps scripts/test-interop.mjs [FILE_FILTER ...] [--name PATTERN] [--write]
 *     [--results DIRECTORY]
 *
 * A whole run must show what contributing/interop-results.md says; --write writes it. --results
 * keeps the results of each file that passes, and a whole run skips the files that it finds there.
 *
 * Without a JDK (25 or newer) or Maven there is nothing to run, which is said and is no failure; it
 * is one where CI is set.
 */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join, relative } from 'node:path';
import { finished } from 'node:stream/promises';
import { run } from 'node:test';
import { spec } from 'node:test/reporters';
import { parseArgs } from 'node:util';
import { compatibilityPage } from './lib/compatibility.mjs';
import { REPOSITORY } from './lib/files.mjs';
import { prepareJavaPeers, RATIS_VERSIONS } from './lib/java-peers.mjs';
import { KeptResults } from './lib/kept-results.mjs';
import suiteLines from './lib/suite-reporter.mjs';

const PAGE = join(REPOSITORY, 'contributing', 'interop-results.md');
/** A test that takes longer hangs. */
const TEST_TIMEOUT_MS = 2_400_000;
/** More than there are processors: much of the time goes in waiting for leaders. */
const CONCURRENCY = 3;
/** Files that take long, the longest first, so that none of them runs alone in the end. */
const LONG = [
  'many-groups',
  'mixed-changes',
  'java-shell',
  'client-server',
  'five-members',
  'mixed-group',
  'server-exchanges',
];

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    name: { type: 'string', multiple: true, default: [] },
    write: { type: 'boolean', default: false },
    results: { type: 'string' },
  },
});

// The golden files of the tests that run are written anew, too.
if (values.write) process.env.KONTIKI_INTEROP_WRITE = '1';
const missing = prepareJavaPeers('test-interop');
if (missing !== undefined) {
  const isCi = (process.env.CI ?? '') !== '';
  console.log(`test-interop: ${isCi ? 'cannot run' : 'skipped'}, ${missing}`);
  process.exit(isCi ? 1 : 0);
}
const output = join(REPOSITORY, 'interop', 'dist');
const files = readdirSync(output, { recursive: true })
  .filter((name) => name.endsWith('.test.js') && !name.startsWith('ozone'))
  .filter((name) => positionals.length === 0 || positionals.some((part) => name.includes(part)))
  .map((name) => join(output, name))
  .sort();
/** Where a file comes in the run: 0 is first. */
function placeOf(file) {
  const place = LONG.findIndex((name) => basename(file).startsWith(name));
  return place < 0 ? LONG.length : place;
}
if (files.length === 0) {
  console.error('test-interop: no test file found (was it built? does the filter match?)');
  process.exit(1);
}
files.sort((a, b) => placeOf(a) - placeOf(b));
const isWhole = positionals.length === 0 && values.name.length === 0;
const kept =
  values.results === undefined ? undefined : new KeptResults(values.results, RATIS_VERSIONS);
const suitesByFile = new Map();

/** Reports of files that run side by side are printed as each one ends. */
async function runFile(file) {
  const name = relative(output, file);
  const earlier = isWhole ? kept?.read(name) : undefined;
  if (earlier !== undefined) {
    console.log(`test-interop: ${name} is skipped, it passed at ${earlier.time}`);
    return earlier.suites;
  }
  kept?.forget(name);
  const fileStartedMs = performance.now();
  const results = run({
    files: [file],
    timeout: TEST_TIMEOUT_MS,
    ...(values.name.length > 0 ? { testNamePatterns: values.name } : {}),
  });
  let hasFailed = false;
  results.on('test:fail', () => {
    hasFailed = true;
  });
  const report = results.compose(spec);
  if (files.length === 1) report.pipe(process.stdout, { end: false });
  const [text, lines] = await Promise.all([
    files.length === 1 ? finished(report).then(() => []) : report.toArray(),
    results.compose(suiteLines).toArray(),
  ]);
  const seconds = Math.round((performance.now() - fileStartedMs) / 1_000);
  console.log(
    `${text.join('')}test-interop: ${name} ${hasFailed ? 'FAILED' : 'passed'} in ${seconds} s`,
  );
  const suites = lines.map((line) => JSON.parse(line));
  if (hasFailed) process.exitCode = 1;
  else if (values.name.length === 0) kept?.write(name, suites);
  return suites;
}

const startedMs = performance.now();
const waiting = files.values();
await Promise.all(
  Array.from({ length: CONCURRENCY }, async () => {
    for (const file of waiting) suitesByFile.set(file, await runFile(file));
  }),
);
const minutes = (performance.now() - startedMs) / 60_000;
console.log(`test-interop: ${files.length} files in ${minutes.toFixed(1)} min`);
if (isWhole && process.exitCode === undefined) {
  const page = compatibilityPage(files.flatMap((file) => suitesByFile.get(file)));
  if (values.write) {
    writeFileSync(PAGE, page);
  } else if (!existsSync(PAGE) || readFileSync(PAGE, 'utf8') !== page) {
    console.error(`test-interop: ${PAGE} is not what this run has shown; --write writes it`);
    process.exitCode = 1;
  }
}
