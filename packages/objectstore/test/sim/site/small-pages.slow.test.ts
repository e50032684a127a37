import assert from 'node:assert/strict';
import { test } from 'node:test';
import { passes } from '../../mutants/program.js';

test('the stories of two sites also pass with tiny packs, pages and steps', async () => {
  assert.ok(await passes(['../test/sim/site/two-sites.slow.test.ts', '.', 'small pages']));
});
