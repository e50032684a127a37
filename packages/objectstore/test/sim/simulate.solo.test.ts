import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scenarioWith } from './short-scenario.test-support.js';
import { simulate } from './simulate.js';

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
