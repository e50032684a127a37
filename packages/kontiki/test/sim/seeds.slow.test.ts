import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSeeds } from './seeds.js';

/** The output, without the timing lines. */
async function printedBy(workers: number): Promise<string[]> {
  const lines: string[] = [];
  const print = (text: string): void => void lines.push(...text.split('\n'));
  assert.equal(await runSeeds({ seeds: [1, 2, 3, 4, 5], steps: 200, workers, print }), true);
  const kept = lines.filter((line) => !line.includes('CPU time'));
  assert.equal(kept.length, lines.length - 3);
  return kept;
}

test('seeds give the same results with any number of processes', async () => {
  const alone = await printedBy(1);
  assert.match(alone[0] ?? '', /^5 runs, \d{4,} events/);
  assert.deepEqual(await printedBy(3), alone);
});
