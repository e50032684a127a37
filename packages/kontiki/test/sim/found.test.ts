import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import type { Scenario } from '#src/testing/sim/scenario.js';
import { simulate } from '#src/testing/sim/simulate.js';

/** Each file is a bug that the simulator found: what it was, and the scenario that showed it. */
const FOLDER = new URL('./testdata/found/', import.meta.url);

for (const name of readdirSync(FOLDER)) {
  const { found, scenario } = JSON.parse(readFileSync(new URL(name, FOLDER), 'utf8')) as {
    readonly found: string;
    readonly scenario: Scenario;
  };
  test(`no more: ${found}`, async () => {
    const { failure } = await simulate(scenario);
    assert.equal(failure, undefined);
  });
}
