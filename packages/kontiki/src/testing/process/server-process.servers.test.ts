import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { eventually } from '../eventually.js';
import { readProcessUsage } from './process-usage.js';
import { ServerProcess } from './server-process.js';

const directory = mkdtempSync(join(tmpdir(), 'kontiki-process-'));
after(() => rmSync(directory, { recursive: true, force: true }));

function start(program: string, readyTimeoutMs = 20_000): Promise<ServerProcess> {
  return ServerProcess.start({
    id: 'n0',
    arguments: ['-e', program],
    logPath: join(directory, 'server.log'),
    readyTimeoutMs,
  });
}

/** Whether there is such a process. */
function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

const MODULE = new URL('./server-process.js', import.meta.url).href;
const READY = "console.log('starting'); console.log('ready n0'); setInterval(() => {}, 1000);";

test('waits for the ready line, and ends the process as a crash would', async () => {
  const server = await start(READY);
  assert.equal(server.isRunning, true);
  assert.deepEqual(await server.kill(), { code: null, signal: 'SIGKILL' });
  assert.equal(server.isRunning, false);
  assert.equal(server.hasFailed, false);
});

test('stops a process that closes gracefully', async () => {
  const server = await start(`process.on('SIGTERM', () => process.exit(0)); ${READY}`);
  await server.stop(20_000);
  assert.equal(server.isRunning, false);
});

test('reports a non-zero exit code', async () => {
  const server = await start(`process.on('SIGTERM', () => process.exit(3)); ${READY}`);
  await assert.rejects(server.stop(20_000), /n0 ended with 3/);
});

test('kills a process that does not close', async () => {
  const server = await start(`process.on('SIGTERM', () => {}); ${READY}`);
  await assert.rejects(server.stop(50), /n0 did not close within 50 ms/);
  assert.equal(server.isRunning, false);
});

test('an exit before the ready line is an error with the tail of the log', async () => {
  await assert.rejects(start("console.error('the port is taken'); process.exit(1)"), (error) => {
    assert.match(String(error), /n0: ended with 1; its log ends with:\nthe port is taken/);
    return true;
  });
});

test('a process that is not ready in time is killed', async () => {
  await assert.rejects(start('setInterval(() => {}, 1000)', 300), /not ready within 300 ms/);
});

test('no server outlives a parent that is terminated by a signal', async () => {
  const program = `
    const { ServerProcess } = await import(${JSON.stringify(MODULE)});
    const server = await ServerProcess.start({
      id: 'n0',
      arguments: ['-e', ${JSON.stringify(READY)}],
      logPath: ${JSON.stringify(join(directory, 'child.log'))},
      readyTimeoutMs: 20_000,
    });
    console.log(server.pid);`;
  const parent = spawn(process.execPath, ['--input-type=module', '-e', program], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const [output] = await once(parent.stdout, 'data');
  const pid = Number(output);
  assert.equal(process.kill(pid, 0), true);
  parent.kill('SIGTERM');
  assert.deepEqual(await once(parent, 'exit'), [null, 'SIGTERM']);
  await eventually('the server is gone', () => !isRunning(pid));
});

test('a parent that handles a signal once decides how it exits', async () => {
  const child = `process.on('SIGTERM', () => process.exit(0)); ${READY}`;
  const program = `
    process.once('SIGTERM', async () => {
      await server.stop(20_000);
      process.exit(0);
    });
    const { ServerProcess } = await import(${JSON.stringify(MODULE)});
    const server = await ServerProcess.start({
      id: 'n0',
      arguments: ['-e', ${JSON.stringify(child)}],
      logPath: ${JSON.stringify(join(directory, 'once.log'))},
      readyTimeoutMs: 20_000,
    });
    console.log('started');`;
  const parent = spawn(process.execPath, ['--input-type=module', '-e', program], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  await once(parent.stdout, 'data');
  parent.kill('SIGTERM');
  assert.deepEqual(await once(parent, 'exit'), [0, null]);
});

test('records an unexpected exit', async () => {
  const server = await start(
    "console.log('ready n0'); console.error('failed'); process.exitCode = 1",
  );
  await server.exited;
  assert.equal(server.hasFailed, true);
  assert.match(server.logTail, /failed/);
});

test('reads the resource usage of a process', { skip: process.platform !== 'linux' }, () => {
  const usage = readProcessUsage(process.pid);
  assert.ok(usage !== undefined && usage.cpuSeconds > 0);
  assert.ok(usage.memoryBytes > 1e6 && usage.peakMemoryBytes >= usage.memoryBytes);
  assert.ok(usage.waits > 0);
  assert.equal(readProcessUsage(2 ** 30), undefined);
});
