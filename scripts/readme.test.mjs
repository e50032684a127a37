import { test } from 'node:test';
import { findFreePorts } from 'kontiki/testing';
import { followPage } from './lib/shell-page.mjs';

test('the README does what it says, typed by a reader', async (t) => {
  const ports = await findFreePorts(3);
  await followPage(t, '../README.md', [
    // Whoever runs this test does the one, and the test of the demo the other.
    ['npm ci && npm run demo', 'true'],
    ['npm ci && npm test', 'true'],
    ['npx kontiki', 'kontiki'],
    // The declarations may not be built; the test of the package checks the types.
    ['npx tsc', 'node_modules/.bin/tsc --noCheck --noResolve'],
    ...ports.map((port, i) => [`:600${i}`, `:${port}`]),
  ]);
});
