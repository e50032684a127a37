import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { freePorts, temporaryFolder } from './cli.test-support.js';

const COMMAND = fileURLToPath(new URL('../../bin/kontiki.cjs', import.meta.url));

test('a server stops when the npx that started it is killed', { timeout: 120_000 }, async (t) => {
  const folder = await temporaryFolder(t);
  await mkdir(join(folder, 'node_modules/.bin'), { recursive: true });
  await symlink(COMMAND, join(folder, 'node_modules/.bin/kontiki'));
  await writeFile(join(folder, 'package.json'), '{}');
  const peers = `n0:127.0.0.1:${(await freePorts(1))[0]}`;
  const server = ['server', '-i', 'n0', '-r', peers, '-s', 'data', '--state-machine', 'counter'];
  const npx = spawn('npx', ['--offline', 'kontiki', ...server], { cwd: folder, detached: true });
  let isOver = false;
  t.after(() => isOver || process.kill(-npx.pid!, 'SIGKILL'));
  let log = '';
  npx.stderr.on('data', (data: Buffer) => (log += data));
  npx.stdout.on('data', (data: Buffer) => data.includes('ready ') && npx.kill('SIGKILL'));
  // The pipes close when the server has exited too.
  await once(npx, 'close');
  isOver = true;
  assert.match(log, /n0: stopping, because the npx that started it has ended/);
});
