import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdir } from 'node:fs/promises';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { kontikiProcess, temporaryFolder } from '../cli.test-support.js';

const RUN = fileURLToPath(new URL('../run.js', import.meta.url));

test('the demo kills the leader and reports that nothing was lost', async () => {
  const { code, out, err } = await kontikiProcess('demo');
  assert.equal(err, '');
  assert.equal(code, 0);
  assert.match(out, /killed (n\d), the leader of [^\n]*, with SIGKILL\n[\s\S]*started \1 again\n/);
  assert.match(out, /every acknowledged write is there exactly once\n/);
  assert.match(out, /SHA-256 of 2 files is right on the disk of each server\n/);
  assert.match(out, /\nresult {12}nothing lost, nothing applied twice\n$/);
});

test('an interrupted demo leaves no folder behind', async (t) => {
  const folder = await temporaryFolder(t);
  const child = spawn(process.execPath, [RUN, 'demo'], {
    stdio: ['ignore', 'pipe', 'inherit'],
    env: { ...process.env, TMPDIR: folder },
  });
  await once(child.stdout, 'data');
  assert.equal((await readdir(folder)).length, 1);
  // Two signals, as when npm forwards one that the terminal sent to the whole group.
  for (const signal of ['SIGINT', 'SIGTERM'] as const) child.kill(signal);
  assert.deepEqual(await once(child, 'exit'), [1, null]);
  assert.deepEqual(await readdir(folder), []);
});
