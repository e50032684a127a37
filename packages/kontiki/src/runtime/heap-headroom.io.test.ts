import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { growthPercent } from './heap-headroom.js';

const MEGABYTE = 1 << 20;

/** V8 derives this tag from its flags, and ignores a flag that it does not know. */
const TAGS = `
  import { cachedDataVersionTag as tag, setFlagsFromString } from 'node:v8';
  import { keepHeapHeadroom } from '${new URL('./heap-headroom.js', import.meta.url).href}';
  setFlagsFromString('--heap-growing-percent=0');
  const before = tag();
  const stop = keepHeapHeadroom();
  const during = tag();
  stop();
  console.log(JSON.stringify({ isSet: during !== before, isReset: tag() === before }));
`;

test('a small heap may grow by the headroom, a large one is left to V8', () => {
  assert.equal(growthPercent(16 * MEGABYTE), 300);
  assert.equal(growthPercent(40 * MEGABYTE), 100);
  assert.equal(growthPercent(100 * MEGABYTE), 40);
  assert.equal(growthPercent(300 * MEGABYTE), 40);
  assert.equal(growthPercent(600 * MEGABYTE), 0);
});

test('this version of V8 takes the flag for headroom, which is reset at the end', async () => {
  const args = ['--input-type=module', '--eval', TAGS];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args);
  assert.deepEqual(JSON.parse(stdout), { isSet: true, isReset: true }, stderr);
});
