import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

const RUN = fileURLToPath(new URL('./run.js', import.meta.url));
/** Simulates PID 1 of a container, and reports when the signal handlers are installed. */
const FIRST = `data:text/javascript,
  Object.defineProperty(process, 'pid', { value: 1 });
  process.on('newListener', (name) => {
    if (name === 'SIGINT') process.nextTick(() => process.stderr.write('listens'));
  });`;

test('PID 1 of a container exits on a signal that no command handles', async () => {
  const command = ['counter', 'get', '-r', 'n0:127.0.0.1:1'];
  const child = spawn(process.execPath, ['--import', FIRST, RUN, ...command], {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  const exited = once(child, 'exit');
  await once(child.stderr, 'data');
  child.kill('SIGINT');
  assert.deepEqual(await exited, [130, null]);
});
