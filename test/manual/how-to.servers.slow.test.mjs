import { test } from 'node:test';
import { followPage } from './lib/shell-page.mjs';

for (const page of [
  'command.md',
  'membership.md',
  'tls.md',
  'backup.md',
  'lost-majority.md',
  'large-values.md',
  'data-streams.md',
  'storage.md',
  'recipes.md',
  'compatibility.md',
  'state-machines.md',
  'differing-states.md',
]) {
  test(`${page} does what it says, typed by a reader`, (t) => followPage(t, page));
}

test('console.md does what it says, typed by a reader', (t) =>
  // The default port has to be named, so that the test can move it.
  followPage(t, 'console.md', [
    ['npx kontiki-console', 'node_modules/.bin/kontiki-console --port 9870'],
  ]));

test('sqlite.md does what it says, typed by a reader', (t) => followPage(t, 'sqlite.md'));
