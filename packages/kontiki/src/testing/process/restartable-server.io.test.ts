import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { eventually } from '../eventually.js';
import { RestartableServer } from './restartable-server.js';

const directory = mkdtempSync(join(tmpdir(), 'kontiki-restartable-'));
after(() => rmSync(directory, { recursive: true, force: true }));

function serverOf(program: string): RestartableServer {
  return new RestartableServer({
    id: 'n0',
    arguments: ['-e', program],
    logPath: join(directory, 'server.log'),
    readyTimeoutMs: 20_000,
  });
}

const READY = "console.log('ready n0'); setInterval(() => {}, 1000);";

test('a server can be restarted after a kill, but not while it is running', async () => {
  const server = serverOf(READY);
  assert.equal(server.isRunning, false);
  assert.throws(() => server.process, { code: 'KONTIKI_INVALID_ARGUMENT' });
  await server.start();
  const { pid } = server.process;
  await assert.rejects(server.start(), { code: 'KONTIKI_INVALID_ARGUMENT' });
  await server.kill();
  assert.equal(server.isRunning, false);
  await server.start();
  assert.notEqual(server.process.pid, pid);
  await server.kill();
});

test('only an unexpected exit is reported', async () => {
  const errors: Error[] = [];
  const server = serverOf(READY);
  server.onUnexpectedExit = (error) => errors.push(error);
  await server.start();
  await server.kill();
  await server.start();
  process.kill(server.process.pid, 'SIGKILL');
  await eventually('the notification arrives', () => errors.length > 0);
  assert.equal(errors.length, 1);
  assert.match(errors[0]?.message ?? '', /^server n0 ended with SIGKILL; its log ends with:/);
});

test('a server that is still starting can be killed', async () => {
  const server = serverOf('setInterval(() => {}, 1000)');
  const starting = assert.rejects(server.start(), { code: 'KONTIKI_TESTING_SERVER_PROCESS' });
  await server.kill();
  await starting;
  assert.equal(server.isRunning, false);
});
