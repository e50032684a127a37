import { test } from 'node:test';
import { followPage } from './lib/shell-page.mjs';

test('the README does what it says, typed by a reader', (t) =>
  followPage(t, '../README.md', [
    // Whoever runs this test does the one, and the test of the demo the other.
    ['npm ci && npm run demo', 'true'],
    ['npm ci && npm test', 'true'],
    // The script builds first, which would replace the files of the running tests.
    ['npm run objectstore --', 'kontiki-objectstore start'],
    // The declarations may not be built; the test of the package checks the types.
    ['npx tsc', 'node_modules/.bin/tsc --noCheck --noResolve'],
  ]));
