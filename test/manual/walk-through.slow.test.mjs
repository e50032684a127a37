import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runPage } from './lib/page.mjs';

test('the walk-through does what it says, from its own text', async (t) => {
  const output = await runPage(t, '../contributing/walk-through.md', 'walk.mjs');
  t.diagnostic(output.trim());
  assert.match(output, /^five members: n1 n2 n3 n4 n5$/m);
  assert.match(output, /^\d+ writes, none failed, none twice$/m);
});
