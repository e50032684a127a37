import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { temporaryFolder } from './cli.test-support.js';

const COMMAND = fileURLToPath(new URL('../../bin/kontiki.cjs', import.meta.url));

/** Reads a file while the command runs, and counts the threads of the process at exit. */
const PROBE = `
const fs = require('node:fs');
setImmediate(() => fs.readFile(__filename, () => {}));
process.once('exit', () => {
  const { UV_THREADPOOL_SIZE: size = 'none' } = process.env;
  console.log(size, fs.readdirSync('/proc/self/task').length);
});
`;

const skip = process.platform !== 'linux' && 'only Linux shows the threads of a process';

test('the command uses a large file thread pool unless UV_THREADPOOL_SIZE is set', {
  skip,
}, async (t) => {
  const probe = join(await temporaryFolder(t), 'probe.cjs');
  await writeFile(probe, PROBE);
  const threads = (size: string | undefined): number => {
    const { UV_THREADPOOL_SIZE: _ours, ...env } = process.env;
    const { stdout, stderr } = spawnSync(
      process.execPath,
      ['--require', probe, COMMAND, '--version'],
      { env: size === undefined ? env : { ...env, UV_THREADPOOL_SIZE: size }, encoding: 'utf8' },
    );
    const [left, count] = stdout.trim().split('\n').at(-1)?.split(' ') ?? [];
    // Child processes, such as that of `kontiki lock`, must inherit the original value.
    assert.equal(left, size ?? 'none', stderr);
    return Number(count);
  };
  const least = threads('1');
  assert.equal(threads('5') - least, 4);
  assert.equal(threads(undefined) - least, 31);
});

test('a worker of the command knows the size of the pool', async (t) => {
  const probe = join(await temporaryFolder(t), 'probe.cjs');
  const lane = new URL('../runtime/vfs/bulk-lane.js', import.meta.url);
  const program = `import(${JSON.stringify(lane)}).then(({ bulkLane }) => {
    let slots = 0;
    for (let n = 0; n < 100; n++) bulkLane().enter(() => slots++);
    require('node:fs').writeSync(1, slots + ' slots');
  })`;
  await writeFile(
    probe,
    `require(${JSON.stringify(COMMAND)});
    new (require('node:worker_threads').Worker)(${JSON.stringify(program)}, { eval: true });`,
  );
  const { UV_THREADPOOL_SIZE: _ours, ...env } = process.env;
  const { stdout } = spawnSync(process.execPath, [probe, '--version'], { env, encoding: 'utf8' });
  assert.match(stdout, /31 slots/);
});

test('a server warns with the true size if a preloaded module has started the pool', async (t) => {
  const folder = await temporaryFolder(t);
  const { UV_THREADPOOL_SIZE: _ours, ...env } = process.env;
  // The missing state machine ends the command after the warning.
  const server = ['server', '--id', 'n0', '--peers', 'n0:127.0.0.1:0', '--storage', folder];
  const args = [COMMAND, ...server, '-m', join(folder, 'missing.mjs')];
  const logOf = (...flags: string[]) =>
    spawnSync(process.execPath, [...flags, ...args], { env, encoding: 'utf8' }).stderr;
  const preload = 'data:text/javascript,import fs from "node:fs"; await fs.promises.access(".")';
  assert.match(logOf('--import', preload), /4 file threads instead of 32.*UV_THREADPOOL_SIZE=32/);
  assert.doesNotMatch(logOf(), /file threads/);
});
