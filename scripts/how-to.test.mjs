import { test } from 'node:test';
import { followPage } from './lib/shell-page.mjs';

for (const page of [
  'membership.md',
  'tls.md',
  'backup.md',
  'lost-majority.md',
  'large-values.md',
  'data-streams.md',
]) {
  test(`${page} does what it says, typed by a reader`, (t) => followPage(t, page));
}
