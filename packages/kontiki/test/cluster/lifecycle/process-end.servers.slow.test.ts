import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { text as textOf } from 'node:stream/consumers';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { WAY_NAMES } from './process-end.test-support.js';

const PROGRAM = fileURLToPath(new URL('./process-end.test-support.js', import.meta.url));
/** Far longer than any variant takes. */
const KILL_AFTER_MS = 120_000;

for (const way of WAY_NAMES) {
  test(`a process exits by itself after closing ${way}`, async () => {
    const child = spawn(process.execPath, [PROGRAM, way], { stdio: ['ignore', 'pipe', 'pipe'] });
    const timer = setTimeout(() => child.kill('SIGKILL'), KILL_AFTER_MS);
    const ended = new Promise<[number | null, NodeJS.Signals | null]>((resolve) => {
      child.once('exit', (code, signal) => resolve([code, signal]));
    });
    const [open, errors, end] = await Promise.all([
      textOf(child.stdout),
      textOf(child.stderr),
      ended,
    ]);
    clearTimeout(timer);
    assert.equal(errors, '');
    assert.equal(open, '[]');
    assert.deepEqual(end, [0, null]);
  });
}
