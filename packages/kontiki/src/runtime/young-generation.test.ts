import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';

/** Objects that outlive a young collection; prints the largest capacity in megabytes. */
const LOAD = `
  import { mock } from 'node:test';
  import * as young from '${new URL('./young-generation.js', import.meta.url).href}';
  mock.timers.enable({ apis: ['setInterval'] });
  young.boundYoungGeneration();
  const kept = new Array(50_000);
  let most = 0;
  for (let number = 0; number < 10_000_000; number++) {
    kept[number % kept.length] = { number, list: [number] };
    if (number % 10_000 !== 0) continue;
    mock.timers.tick(1_000);
    most = Math.max(most, young.youngCapacityBytes());
  }
  console.log(Math.round(most / 2 ** 20));
`;

async function largestMegabytes(...flags: string[]): Promise<number> {
  const args = [...flags, '--input-type=module', '--eval', LOAD];
  return Number((await promisify(execFile)(process.execPath, args)).stdout);
}

test('the young generation stops growing at halves of 16 MB', async () => {
  const megabytes = await largestMegabytes();
  assert.ok(megabytes >= 8 && megabytes <= 16, `${megabytes} MB`);
});

test('a size that was chosen for the young generation is reached', async () => {
  assert.ok((await largestMegabytes('--max-semi-space-size=32')) > 16);
});
