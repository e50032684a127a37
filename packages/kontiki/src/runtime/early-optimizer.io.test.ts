import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';

/** Prints how many calls a function needs until it is optimized, and what went wrong. */
const COUNT_CALLS = `
  const OPTIMIZED = 1 << 4;
  function sum(numbers) {
    let total = 0;
    for (const number of numbers) total += number;
    return total;
  }
  const numbers = Array.from({ length: 50 }, (_, number) => number);
  let calls = 0;
  while ((%GetOptimizationStatus(sum) & OPTIMIZED) === 0 && calls < 1_000_000) {
    sum(numbers);
    calls++;
  }
  console.log(calls);
`;

async function callsUntilOptimized(before: string): Promise<number> {
  const flags = ['--allow-natives-syntax', '--no-concurrent-recompilation', '--no-use-osr'];
  const args = [...flags, '--input-type=module', '--eval', `${before}\n${COUNT_CALLS}`];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args);
  assert.equal(stderr, '');
  return Number(stdout);
}

test('functions are optimized after fewer calls where V8 has the flag', async () => {
  const module = new URL('./early-optimizer.js', import.meta.url).href;
  const without = await callsUntilOptimized('');
  const early = await callsUntilOptimized(
    `import { optimizeEarly } from '${module}'; optimizeEarly();`,
  );
  // Later versions have no such flag and would print an error.
  if (Number.parseInt(process.versions.v8, 10) > 11) return;
  assert.ok(early * 2 < without, `${early} calls, ${without} without`);
});
