import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runPage } from './lib/page.mjs';

test('the page about recipes does what it says, from its own text', async (t) => {
  const output = await runPage(t, 'recipes.md', 'recipes.mjs');
  assert.match(output, /^blue since \d+$/m);
  for (const line of [
    'both were as expected: true',
    'config/color = green',
    'config/size = 7',
    'watching 2 items',
    'delete config/size',
    'host-1 leaves',
    'members: 0',
    'locked: true others get it: false',
    'the scheduler is at host-1:8080',
    'attempt 1 of to: ada',
    'session of ada',
    'no route to grace',
    'gave up on {"to":"grace"}',
  ]) {
    assert.ok(output.split('\n').includes(line), `${line} is not in:\n${output}`);
  }
});
