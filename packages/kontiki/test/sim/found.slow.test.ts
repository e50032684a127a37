import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import type { Scenario } from '#src/testing/sim/scenario.js';
import { simulate } from '#src/testing/sim/simulate.js';

/** Each file describes a bug that the simulator found, with the scenario that exposed it. */
const FOLDER = new URL('./testdata/found/', import.meta.url);

for (const name of readdirSync(FOLDER)) {
  const { found, scenario } = JSON.parse(readFileSync(new URL(name, FOLDER), 'utf8')) as {
    readonly found: string;
    readonly scenario: Scenario;
  };
  test(`regression: ${found}`, async () => {
    const { failure } = await simulate(scenario);
    assert.equal(failure, undefined);
  });
}
