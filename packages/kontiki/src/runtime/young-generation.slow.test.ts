import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';

/** Objects that outlive a young collection; prints the capacities in megabytes. */
const LOAD = `
  import { setImmediate as nextTick } from 'node:timers/promises';
  import * as young from '${new URL('./young-generation.js', import.meta.url).href}';
  young.boundYoungGeneration();
  const kept = new Array(50_000);
  const seen = [];
  for (let number = 0; number < 10_000_000; number++) {
    kept[number % kept.length] = { number, list: [number] };
    if (number % 10_000 !== 0) continue;
    await nextTick();
    seen.push(young.youngCapacityBytes());
  }
  const sizes = seen.map((bytes) => Math.round(bytes / 2 ** 20));
  const lasts = (size, at) => [1, 2, 3].every((back) => sizes[at - back] === size);
  const lasting = Math.max(...sizes.filter(lasts));
  console.log(JSON.stringify({ lasting, most: Math.max(...sizes) }));
`;

async function megabytes(...flags: string[]): Promise<{ lasting: number; most: number }> {
  // V8 adds to the capacity during incremental marking, which lasts longer on a busy machine.
  const args = [...flags, '--no-incremental-marking', '--input-type=module', '--eval', LOAD];
  return JSON.parse((await promisify(execFile)(process.execPath, args)).stdout);
}

test('the young generation stops growing, however fast it does', async () => {
  const { lasting, most } = await megabytes();
  assert.equal(lasting, 8);
  assert.ok(most <= 16, `${most} MB`);
});

test('a size that was chosen for the young generation is reached', async () => {
  assert.ok((await megabytes('--max-semi-space-size=32')).lasting > 16);
});
