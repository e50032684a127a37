import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdir } from 'node:fs/promises';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freePorts, kontiki, stopped, temporaryFolder } from './cli.test-support.js';

const RUN = fileURLToPath(new URL('./run.js', import.meta.url));
const FILES_MAX = 200;

test('connections cannot use up the file descriptors of a server', {
  skip: process.platform !== 'linux' && 'only Linux reports the open file limit',
}, async (t) => {
  const folder = await temporaryFolder(t);
  const [port = 0] = await freePorts(1);
  const peers = ['--peers', `n0:127.0.0.1:${port}`];
  const args = [RUN, 'server', '--id', 'n0', ...peers, '--storage', folder, '-m', 'counter'];
  const limited = ['-c', `ulimit -n ${FILES_MAX}; exec "$0" "$@"`, process.execPath, ...args];
  const server = spawn('sh', limited, { stdio: ['ignore', 'pipe', 'ignore'] });
  t.after(() => server.kill('SIGKILL'));
  for await (const line of createInterface({ input: server.stdout })) {
    if (line.startsWith('ready ')) break;
  }
  const sockets = Array.from({ length: 2 * FILES_MAX }, () => connect(port, '127.0.0.1'));
  const closed = sockets.map((socket) => {
    socket.on('error', () => undefined);
    return once(socket.resume(), 'close').catch(() => undefined);
  });
  // More than half of them are rejected.
  let rejected = 0;
  for (const one of closed) void one.then(() => rejected++);
  while (rejected < FILES_MAX) await sleep(20);
  const open = await readdir(`/proc/${server.pid}/fd`);
  assert.ok(open.length < FILES_MAX * 0.75, `${open.length} files are open`);
  for (const socket of sockets) socket.destroy();
  const { out, err } = await kontiki('counter', 'increment', ...peers);
  assert.equal(out.trim(), '1', err);
  // The server must not write to its folder while that is removed.
  await stopped(server, 'SIGKILL');
});
