import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runPage } from './lib/page.mjs';

test('the page about the simulator finds the bug that it plants, from its own text', async (t) => {
  const output = await runPage(t, 'testing.md', 'tickets.test.mjs');
  assert.match(output, /seed \d+: I-/);
  assert.match(output, /<- from \w+ \(sent [\d.]+\): write request \d+/);
  assert.doesNotMatch(output, /KontikiWarning/);
  assert.match(output, /^(# |ℹ )pass 3$/m);
  assert.match(output, /^(# |ℹ )fail 0$/m);
});
