import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';

/** Prints how many of the last 100,000 requests of a burst were allocated in the old generation. */
const COUNT_OLD = `
  const waiting = [];
  function receive(count) {
    let old = 0;
    for (let n = 0; n < count; n++) {
      const request = { n };
      if (!%InYoungGeneration(request)) old++;
      waiting.push(request);
    }
    return old;
  }
  for (let round = 0; round < 20; round++) receive(100_000);
  console.log(receive(100_000));
`;

async function oldRequestsAfter(before: string): Promise<number> {
  const flags = ['--allow-natives-syntax', '--no-concurrent-recompilation', '--no-maglev'];
  const program = ['--input-type=module', '--eval', `${before}\n${COUNT_OLD}`];
  const args = [...flags, '--min-semi-space-size=8', '--max-semi-space-size=8', ...program];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args);
  assert.equal(stderr, '');
  return Number(stdout);
}

test('requests are allocated in the young generation, although earlier ones wait', async () => {
  const module = new URL('./pretenuring.js', import.meta.url).href;
  const old = await oldRequestsAfter(`(await import('${module}')).stopPretenuring();`);
  const without = await oldRequestsAfter('');
  assert.ok(old < 100 && without > 50_000, `${old} were old, and ${without} without the flag`);
});
