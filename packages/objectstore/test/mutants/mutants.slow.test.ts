import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fixMutants } from './fixes.js';
import { mechanicalMutants } from './mechanical.js';
import { loadProgram } from './program.js';

test('all mutants compile, and a seed that passes without one finds a missing fsync', async () => {
  const mutants = [...mechanicalMutants(), ...fixMutants()];
  const { runSeed } = await loadProgram(mutants);
  const number = mutants.findIndex(({ title }) => /node-file\.ts.* file\.sync\(\)/.test(title));
  const control = await runSeed(1);
  assert.equal(control.violation, undefined);
  assert.ok(control.reached.has(number));
  assert.equal((await runSeed(1, number)).violation?.invariant, 'durable promises');
});
