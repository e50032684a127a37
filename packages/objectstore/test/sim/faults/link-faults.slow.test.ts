import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scenarioWith } from '../short-scenario.test-support.js';
import { simulate } from '../simulate.js';

/** This seed draws a cluster of three nodes with clients. */
const SEED = 4;

for (const name of ['far node alone', 'lossy links alone']) {
  test(`the sound nodes keep serving under the fault "${name}"`, async () => {
    const { violation, reached } = await simulate(scenarioWith(SEED, 3, name));
    assert.equal(violation, undefined);
    assert.ok(reached.has(`fault: ${name}`), 'the fault has not begun');
    assert.ok(reached.has('service beside a faulty node'), 'the service was not checked');
  });
}
