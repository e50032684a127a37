import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drawScenario } from './scenario.js';
import { simulate } from './simulate.js';

test('groups with data streams stand faults, the same way each time', async () => {
  const run = (seed: number) => simulate({ ...drawScenario(seed, 2_000), dataStreams: true });
  const hashes: number[] = [];
  for (const seed of [1, 2, 3, 1]) {
    const { failure, hash } = await run(seed);
    assert.equal(failure, undefined);
    hashes.push(hash);
  }
  assert.equal(hashes[3], hashes[0]);
  assert.notEqual(hashes[0], (await simulate(drawScenario(1, 2_000))).hash);
});

test('a missed stream is fetched from a leader that has removed itself', async () => {
  const { failure } = await simulate({ ...drawScenario(14, 3_000), dataStreams: true });
  assert.equal(failure, undefined);
});
