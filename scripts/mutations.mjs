/**
 * Shows that the tests against Java notice a single wrong byte: applies one fault after the other
 * to a copy of the built library, and runs the test that must fail. The sources stay as they are.
 *
 *   node scripts/mutations.mjs [--quick] [--write] [WORD_OF_A_TITLE ...]
 *
 * First it runs the tests without a fault, which --quick leaves out: test:interop shows that they
 * pass. --write writes the result of a whole run to contributing/mutations.md.
 */
import { spawnSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { transformSync } from 'esbuild';
import { readSuites } from './lib/compatibility.mjs';
import { REPOSITORY } from './lib/files.mjs';
import { prepareJavaPeers } from './lib/java-peers.mjs';
import { MUTATIONS, mutated } from './lib/mutations.mjs';

const LIBRARY = join('packages', 'kontiki');
/** A test that takes longer has hung. */
const TEST_TIMEOUT_MS = 900_000;
const PAGE = join(REPOSITORY, 'contributing', 'mutations.md');
const HEAD = `# Wire and disk format mutations

\`npm run test:mutations\` checks that the tests against Ratis detect a single wrong byte. It
applies each mutation in \`scripts/lib/mutations.mjs\` to a copy of the built library, and runs a
test with Java peers that must then fail. With \`-- --write\` it generates this page. For bugs in
the consensus logic, see [Mutants](simulator.md#mutants).

| mutation | source file | detected by |
|---|---|---|
`;

/** A copy of what the tests run, which loads no other Kontiki. */
function copyOfBuild() {
  const copy = mkdtempSync(join(tmpdir(), 'kontiki-mutations-'));
  for (const part of ['bin', 'dist', 'package.json']) {
    cpSync(join(REPOSITORY, LIBRARY, part), join(copy, LIBRARY, part), { recursive: true });
  }
  // Module by module in place of the bundle, so that one of them can be replaced.
  const unbundled = join(REPOSITORY, LIBRARY, 'build-modules');
  cpSync(unbundled, join(copy, LIBRARY, 'dist'), { recursive: true });
  cpSync(join(REPOSITORY, 'interop', 'dist'), join(copy, 'interop', 'dist'), { recursive: true });
  cpSync(join(REPOSITORY, 'interop', 'package.json'), join(copy, 'interop', 'package.json'));
  symlinkSync(join(REPOSITORY, 'interop', 'java'), join(copy, 'interop', 'java'));
  const modules = join(copy, 'node_modules');
  mkdirSync(modules);
  for (const name of readdirSync(join(REPOSITORY, 'node_modules'))) {
    const own = name === 'kontiki';
    const target = own ? join(copy, LIBRARY) : join(REPOSITORY, 'node_modules', name);
    symlinkSync(target, join(modules, name));
  }
  return copy;
}

/** The compiled file of a source with one fault in it. */
function compileWith(mutation) {
  const text = readFileSync(join(REPOSITORY, LIBRARY, 'src', mutation.source), 'utf8');
  const options = { loader: 'ts', format: 'esm', target: 'es2025' };
  return transformSync(mutated(text, mutation), options).code;
}

/** Runs a test in the copy, and returns the names of the tests that failed. */
function failuresOf(copy, { file, name }) {
  const results = join(copy, 'suites.jsonl');
  const { status } = spawnSync(
    process.execPath,
    [
      '--test',
      `--test-timeout=${TEST_TIMEOUT_MS}`,
      `--test-name-pattern=${name}`,
      `--test-reporter=${join(REPOSITORY, 'scripts', 'lib', 'suite-reporter.mjs')}`,
      `--test-reporter-destination=${results}`,
      join(copy, 'interop', 'dist', `${file}.test.js`),
    ],
    { cwd: copy, stdio: ['ignore', 'inherit', 'inherit'] },
  );
  const tests = readSuites(results).flatMap((suite) => suite.tests);
  const run = tests.filter((test) => !test.skipped && test.name.includes(name));
  if (run.length === 0) {
    throw new Error(`no test of ${file} was run: ${name}`);
  }
  const failed = run.filter((test) => !test.passed).map((test) => test.name);
  if ((status === 0) !== (failed.length === 0)) {
    throw new Error(`${file} ended with ${status}, but these tests failed: ${failed.join(', ')}`);
  }
  return failed;
}

/** The first of these names, and how many more there are. */
function summaryOf([first, ...more]) {
  return more.length === 0 ? first : `${first}, and ${more.length} more`;
}

function testMutation(copy, mutation) {
  const compiled = join(copy, LIBRARY, 'dist', mutation.source.replace(/\.ts$/, '.js'));
  const sound = readFileSync(compiled);
  writeFileSync(compiled, compileWith(mutation));
  const failed = failuresOf(copy, mutation.test);
  writeFileSync(compiled, sound);
  const verdict = failed.length === 0 ? 'NOT NOTICED' : `noticed by: ${summaryOf(failed)}`;
  console.log(`${mutation.title}\n  ${verdict}`);
  return failed;
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    quick: { type: 'boolean', default: false },
    write: { type: 'boolean', default: false },
  },
});
const missing = prepareJavaPeers('mutations');
if (missing !== undefined) {
  console.error(`mutations: cannot run, ${missing}`);
  process.exit(1);
}
const chosen = MUTATIONS.filter(
  ({ title }) => positionals.length === 0 || positionals.some((word) => title.includes(word)),
);
const copy = copyOfBuild();
try {
  const sound = values.quick ? [] : chosen.map((mutation) => mutation.test);
  for (const test of new Set(sound)) {
    const failed = failuresOf(copy, test);
    if (failed.length > 0) {
      throw new Error(`fails without a fault, too: ${failed.join(', ')}`);
    }
  }
  const rows = chosen.map((mutation) => {
    const failed = testMutation(copy, mutation);
    const noticed = failed.length === 0 ? '' : `\`${mutation.test.file}\`: ${summaryOf(failed)}`;
    return { noticed, row: `| ${mutation.title} | \`${mutation.source}\` | ${noticed} |\n` };
  });
  if (rows.some(({ noticed }) => noticed === '')) {
    process.exitCode = 1;
  } else if (values.write && chosen.length === MUTATIONS.length) {
    writeFileSync(PAGE, HEAD + rows.map(({ row }) => row).join(''));
  }
} finally {
  rmSync(copy, { recursive: true, force: true });
}
