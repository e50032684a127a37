/** Jobs and their descendants, in their own process group and on a terminal. */
import assert from 'node:assert/strict';
import { ChildProcess } from 'node:child_process';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { eventually } from '../../testing/eventually.js';
import { temporaryFolder } from '../cli.test-support.js';
import { Job } from './job.js';
import { runningProcesses } from './process-table.js';

const skip = process.platform === 'win32';

/** Runs a script that writes the id of its child process into `$FILE`, and tracks that child. */
async function start(t: TestContext, script: string, isOnTerminal: boolean) {
  const file = join(await temporaryFolder(t), 'id');
  const job = new Job(['sh', '-c', script], { ...process.env, FILE: file }, isOnTerminal);
  const written = () => readFile(file, 'utf8').catch(() => '');
  const id = await eventually('it runs', async () => Number(await written()) || undefined);
  return { job, file, isRunning: () => runningProcesses().some((one) => one.id === id) };
}

for (const isOnTerminal of [false, true]) {
  const where = isOnTerminal ? 'on a terminal' : 'without a terminal';

  test(`a signal ends a script and the program that it runs, ${where}`, { skip }, async (t) => {
    const script = 'sleep 60 & echo $! >"$FILE"; wait';
    const { job, isRunning } = await start(t, script, isOnTerminal);
    assert.ok(isRunning());
    job.passOn('SIGTERM');
    assert.equal(await job.status, 143);
    await job.ended();
    assert.ok(!isRunning());
  });

  test(`a job that does not exit in time is killed, ${where}`, { skip }, async (t) => {
    const script = `trap '' TERM; sleep 60 & echo $! >"$FILE"; wait`;
    const { job, isRunning } = await start(t, script, isOnTerminal);
    job.end(200);
    assert.equal(await job.status, 137);
    await job.ended();
    assert.ok(!isRunning());
  });
}

test('a job has not ended while a child of it still runs', { skip }, async (t) => {
  // The child exits half a second after the file is removed.
  const child = 'while [ -e "$FILE" ]; do sleep 0.1; done; sleep 0.5';
  const script = `: >"$FILE"; (${child}) & echo $! >"$FILE"`;
  const { job, file, isRunning } = await start(t, script, false);
  assert.equal(await job.status, 0);
  assert.ok(isRunning());
  await rm(file);
  await job.ended();
  assert.ok(!isRunning());
});

test('a process that reuses the id of an exited one is not part of the job', { skip }, async () => {
  // No process has such an id, so no signal arrives.
  const worker = { id: 2 ** 30, parentId: process.pid, groupId: 1, startedAt: 'early' };
  let other = worker;
  let polls = 0;
  const processes = () => {
    polls += 1;
    assert.ok(polls < 10, 'the stranger is waited for');
    return [...runningProcesses(), other];
  };
  const job = new Job(['sleep', '60'], process.env, true, processes);
  const child = runningProcesses().find(({ parentId }) => parentId === process.pid);
  other = { ...worker, parentId: child?.id ?? 0 };
  job.passOn('SIGCONT');
  other = { ...worker, parentId: 1, startedAt: 'late' };
  job.passOn('SIGTERM');
  await job.status;
  await job.ended();
});

test('failing to signal a process of another user is not an error', { skip }, async (t) => {
  const { job } = await start(t, 'echo $$ >"$FILE"; exec sleep 0.5', true);
  // This is how Node reports EPERM.
  t.mock.method(ChildProcess.prototype, 'kill', function (this: ChildProcess) {
    this.emit('error', new Error('kill EPERM'));
    return false;
  });
  job.passOn('SIGTERM');
  assert.equal(await job.status, 0);
});

test('a job for a missing program rejects', { skip }, async () => {
  const job = new Job(['/no/such/program'], {}, false);
  job.passOn('SIGTERM');
  await assert.rejects(job.status, /ENOENT/);
  await job.ended();
});
