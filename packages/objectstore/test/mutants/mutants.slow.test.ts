import assert from 'node:assert/strict';
import { test } from 'node:test';
import { drawScenario } from '../sim/scenario.js';
import { describeTimeline } from '../sim/timeline.js';
import { exceptionsAmong } from './exceptions.js';
import { fixMutants } from './fixes.js';
import { mechanicalMutants } from './mechanical.js';
import { loadProgram, passes } from './program.js';

test('all mutants compile, and a seed that passes without one finds a missing fsync', async () => {
  const mutants = [...mechanicalMutants(), ...fixMutants()];
  const { runSeed } = await loadProgram(mutants);
  const number = mutants.findIndex(({ title }) => /node-file\.ts.* file\.sync\(\)/.test(title));
  const control = await runSeed(1);
  assert.equal(control.violation, undefined);
  assert.ok(control.reached.has(number));
  assert.equal((await runSeed(1, number)).violation?.invariant, 'durable promises');
});

test('a failure is shrunk to the one fault that it needs', async () => {
  const mutants = fixMutants().filter(({ title }) => title.includes('fail their checksums'));
  const { shrinkScenario } = await loadProgram(mutants);
  const names = ['restart', 'flipped bit in a committed block', 'pause', 'full disk'];
  const faults = names.map((name, n) => ({ name, atMs: 2000 + 300 * n, seed: n }));
  const shape = { founders: 1, joiners: 0, durationMs: 5000, startFaults: [], faults };
  // Shrinking keeps the invariant, and a gateway's read would violate another one than a client's.
  // So no key is read or deleted until the end of the run, when the store's client reads them all.
  const given = { ...drawScenario(1), ...shape, largePercent: 100, operations: ['put'] };
  const { scenario, result } = await shrinkScenario(given, 0);
  assert.deepEqual(
    scenario.faults.map(({ name }) => name),
    ['flipped bit in a committed block'],
  );
  assert.ok(scenario.durationMs < given.durationMs);
  assert.ok(result.violation);
  assert.ok(describeTimeline(result).split('\n').length < 15);
});

test('the test that an exception names runs with its mutant and without', async () => {
  const exceptions = [...exceptionsAmong([...mechanicalMutants(), ...fixMutants()])];
  const [mutant, { test: named }] = exceptions.find(([{ title }]) => title.includes('tombstone'))!;
  assert.deepEqual([await passes(named!), await passes(named!, mutant)], [true, false]);
});
