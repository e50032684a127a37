import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';

/** Objects that outlive a young collection; prints the median capacity in megabytes. */
const LOAD = `
  import { setImmediate as nextTurn } from 'node:timers/promises';
  import * as young from '${new URL('./young-generation.js', import.meta.url).href}';
  young.boundYoungGeneration();
  const kept = new Array(50_000);
  const seen = [];
  for (let number = 0; number < 10_000_000; number++) {
    kept[number % kept.length] = { number, list: [number] };
    if (number % 10_000 !== 0) continue;
    await nextTurn();
    seen.push(young.youngCapacityBytes());
  }
  // V8 adds to it for moments, whatever the flag says.
  console.log(Math.round(seen.sort((a, b) => a - b)[seen.length >> 1] / 2 ** 20));
`;

async function usualMegabytes(...flags: string[]): Promise<number> {
  const args = [...flags, '--input-type=module', '--eval', LOAD];
  return Number((await promisify(execFile)(process.execPath, args)).stdout);
}

test('the young generation stops growing, however fast it does', async () => {
  const isNode20 = process.versions.node.startsWith('20.');
  assert.equal(await usualMegabytes(), isNode20 ? 16 : 8);
});

test('a size that was chosen for the young generation is reached', async () => {
  assert.ok((await usualMegabytes('--max-semi-space-size=32')) > 16);
});
