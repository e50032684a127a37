/** The functions with which `.ci/run` and `.ci/full` run their steps. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { REPOSITORY } from './lib/files.mjs';

function folderFor(t) {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-ci-'));
  t.after(() => rmSync(folder, { recursive: true }));
  return folder;
}

function runSteps(cwd, script) {
  const args = ['-c', `source "$0"\n${script}\njoin_lanes`, join(REPOSITORY, '.ci/steps.sh')];
  const { status, stdout } = spawnSync('bash', args, { cwd, encoding: 'utf8' });
  const summary = stdout.slice(stdout.indexOf('== The steps'));
  const verdicts = [...summary.matchAll(/^(\w+) +\d+:\d\d {2}(\w+)/gm)];
  return { status, summary, steps: Object.fromEntries(verdicts.map(([, is, name]) => [name, is])) };
}

describe('the steps of CI', { skip: process.platform === 'win32' && 'they need bash' }, () => {
  test('a run goes on after a failure, and ends with the command that repeats it', (t) => {
    const { status, summary, steps } = runSteps(folderFor(t), "step a false 'x y'; step b true");
    assert.deepEqual([status, steps], [1, { a: 'FAILED', b: 'passed' }]);
    assert.ok(summary.endsWith('\n false x\\ y\n'), summary);
  });

  test('a step that cannot run is named, and is no failure', (t) => {
    const { status, steps } = runSteps(folderFor(t), "step a true; step b sh -c 'exit 77'");
    assert.deepEqual([status, steps], [0, { a: 'passed', b: 'SKIPPED' }]);
  });

  test('a step that fails beside the others fails the run', (t) => {
    const script = 'lane() { step a false; step b true; }; beside lane';
    const { status, steps } = runSteps(folderFor(t), script);
    assert.deepEqual([status, steps], [1, { a: 'FAILED', b: 'passed' }]);
  });

  test('a lane that is killed fails the run', (t) => {
    const script = "lane() { step a sh -c 'kill -KILL $PPID'; }; beside lane";
    const { status, steps } = runSteps(folderFor(t), script);
    assert.deepEqual([status, steps], [1, { lane: 'FAILED' }]);
  });

  test('a resumed run repeats only what has not passed', (t) => {
    const folder = folderFor(t);
    const script = "record=.; step a sh -c 'echo ran >>log'; step b test -e fixed";
    assert.equal(runSteps(folder, script).status, 1);
    assert.deepEqual(runSteps(folder, script).steps, { a: 'earlier', b: 'FAILED' });
    writeFileSync(join(folder, 'fixed'), '');
    const { status, steps } = runSteps(folder, script);
    assert.deepEqual([status, steps], [0, { a: 'earlier', b: 'passed' }]);
    assert.equal(readFileSync(join(folder, 'log'), 'utf8'), 'ran\n');
  });
});
