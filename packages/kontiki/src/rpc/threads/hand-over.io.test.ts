import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { describe, it } from 'node:test';
import { promisify } from 'node:util';
import { canHandOver } from './hand-over.js';

const PROGRAM = `
import { bestAccepting } from ${JSON.stringify(new URL('./accepting.js', import.meta.url))};
console.log(bestAccepting());
process.emitWarning('a warning of the program');`;

const run = (...flags: string[]) =>
  promisify(execFile)(process.execPath, [...flags, '--input-type=module', '--eval', PROGRAM]);

const skip = (process.platform !== 'linux' || !canHandOver()) && 'it needs no `node:ffi` here';

describe('the hand-over of connections', { skip }, () => {
  it("prints no warning about `node:ffi`, and hides none of the program's", async () => {
    const { stdout, stderr } = await run();
    assert.equal(stdout, 'handOver\n');
    assert.deepEqual(stderr.match(/\w*Warning: .*/g), ['Warning: a warning of the program']);
  });

  it('is not used where child processes would inherit the connections', async () => {
    assert.equal((await run('--no-experimental-ffi')).stdout, 'sharedPort\n');
    assert.equal((await run('--permission', '--allow-fs-read=*')).stdout, 'sharedPort\n');
  });
});
