import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crowded } from './scenario.js';
import { scenarioWith } from './short-scenario.test-support.js';
import { simulate } from './simulate.js';
import { Worker } from './workers.js';
import { S3_OPERATIONS } from './world/gateway.js';

test('a crowded run gets the replies that the model predicts, and leaks nothing', async () => {
  const { violation, reached, operations } = await simulate({
    ...crowded(scenarioWith(1, 1)),
    durationMs: 10_000,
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
