import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';

test('the library refuses to load on a Node that is too old', () => {
  const library = new URL('../index.js', import.meta.url).href;
  const program = `delete Promise.withResolvers; import('${library}');`;
  const { stderr } = spawnSync(process.execPath, ['--eval', program], { encoding: 'utf8' });
  assert.match(stderr, /needs Node 26 or newer, and this is v\d+/);
});
