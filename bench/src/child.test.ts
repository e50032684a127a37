import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { nextMessage } from './child.js';

test('returns the next message, or rejects when the process exits', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'kontiki-child-'));
  try {
    const script = join(directory, 'child.cjs');
    writeFileSync(script, `process.send('hello'); process.once('message', () => process.exit(3));`);
    const child = fork(script);
    assert.equal(await nextMessage(child), 'hello');
    const next = nextMessage(child);
    child.send('go on');
    await assert.rejects(next, /exited with 3/);
    if (child.exitCode === null) await once(child, 'exit');
  } finally {
    rmSync(directory, { recursive: true });
  }
});
