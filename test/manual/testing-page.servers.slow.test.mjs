import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runPage } from './lib/page.mjs';

test('the page about tests does what it says, from its own text', async (t) => {
  const output = await runPage(t, 'testing.md', 'bookings.test.mjs');
  assert.match(output, /checked \d+ entries of 3 runs/);
  assert.match(output, /^(# |ℹ )pass 7$/m);
  assert.match(output, /^(# |ℹ )fail 0$/m);
});
