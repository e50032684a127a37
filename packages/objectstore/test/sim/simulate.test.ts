import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crowded, drawScenario, type Scenario } from './scenario.js';
import { simulate } from './simulate.js';
import { Worker } from './workers.js';
import { S3_OPERATIONS } from './world/gateway.js';

function scenarioWith(seed: number, founders: number, ...names: string[]): Scenario {
  const faults = names.map((name, n) => ({ name, atMs: 500 + 500 * n, seed: seed + n }));
  const shape = { founders, joiners: 0, syncWrites: true, isCareless: false };
  return { ...drawScenario(seed), ...shape, durationMs: 2500, startFaults: [], faults };
}

test('three nodes survive a crash and a partition, and free all space in the end', async () => {
  const { violation, reached, operations } = await simulate(
    scenarioWith(1, 3, 'crash', 'partition'),
  );
  assert.equal(violation, undefined);
  assert.ok(operations > 20, `${operations} requests`);
  const wanted = ['fault: crash', 'fault: partition', 'pack removed', 'all space freed'];
  assert.deepEqual(
    wanted.filter((name) => !reached.has(name)),
    [],
  );
});

test('a crowded run gets the replies that the model predicts, and leaks nothing', async () => {
  const { violation, reached, operations } = await simulate({
    ...crowded(scenarioWith(1, 1)),
    faults: [],
  });
  assert.equal(violation, undefined);
  assert.ok(operations > 2000, `${operations} requests`);
  // A single run may miss a few rare operations, and other ones for each seed.
  const missed = S3_OPERATIONS.filter((name) => !reached.has(`S3: ${name}`));
  assert.ok(missed.length <= 3, `it never sent ${missed}`);
  assert.ok(reached.has('all space freed'));
});

test('a scenario replays exactly, after other runs and in another process', async () => {
  const scenario = scenarioWith(2, 1, 'crash at a step', 'crash twice');
  const worker = new Worker();
  const [first, elsewhere] = [await simulate(scenario), await worker.run(scenario)];
  await worker.close();
  const other = await simulate({ ...scenario, seed: 3 });
  assert.deepEqual(await simulate(scenario), first);
  assert.equal(elsewhere.hash, first.hash);
  assert.notEqual(other.hash, first.hash);
  assert.deepEqual([first.violation, other.violation], [undefined, undefined]);
});
