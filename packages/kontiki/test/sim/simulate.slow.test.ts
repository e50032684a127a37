import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { drawScenario } from '#src/testing/sim/scenario.js';
import { simulate } from '#src/testing/sim/simulate.js';

const MAIN = fileURLToPath(new URL('./main.js', import.meta.url));
const STEPS = 1_500;
/** The number of short runs before the repeated one. */
const OTHERS = 100;

/** The hash of a run in a fresh process. */
function hashAlone(node: string, seed: number): number {
  const args = [MAIN, '--seed', String(seed), '--steps', String(STEPS)];
  const { stdout, stderr } = spawnSync(node, args, { encoding: 'utf8' });
  const [, hash] = /, hash (\d+)$/m.exec(stdout) ?? [];
  assert.ok(hash !== undefined, `${node}: ${stdout}${stderr}`);
  return Number(hash);
}

test('every run has at least one fault', async () => {
  // This seed's only kind of fault needs more servers than it has.
  const { faults } = await simulate(drawScenario(825, STEPS));
  assert.ok(faults.size > 0);
});

test('equal seeds give equal runs, whatever ran before, and whichever Node runs them', async () => {
  const first = await simulate(drawScenario(1, STEPS));
  const other = await simulate(drawScenario(3, STEPS));
  for (let seed = 1_000; seed < 1_000 + OTHERS; seed++) await simulate(drawScenario(seed, 50));
  const again = await simulate(drawScenario(1, STEPS));
  for (const { failure } of [first, other, again]) assert.equal(failure, undefined);
  assert.equal(again.hash, first.hash);
  assert.deepEqual(again.eventsByKind, first.eventsByKind);
  assert.notEqual(other.hash, first.hash);
  assert.ok(first.operations > 10);
  // `.ci/with node-NN` sets this to the machine's own Node.
  for (const node of [process.execPath, process.env['KONTIKI_OTHER_NODE'] ?? '']) {
    if (node !== '') assert.equal(hashAlone(node, 3), other.hash, node);
  }
});
