import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { findFreePorts } from 'kontiki/testing';
import { REPOSITORY } from '../../scripts/lib/files.mjs';
import { followPage } from './lib/shell-page.mjs';

/** Packs the package as published, but without the declarations, which are slow to build. */
function pack(folder) {
  const { status, stdout, stderr } = spawnSync(
    'npm',
    ['pack', '--json', '--ignore-scripts', '--pack-destination', folder],
    { cwd: join(REPOSITORY, 'packages/kontiki'), encoding: 'utf8' },
  );
  assert.equal(status, 0, stderr);
  return join(folder, JSON.parse(stdout)[0].filename);
}

test('the tutorial does what it says, typed by a reader', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-tutorial-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const ports = await findFreePorts(3);
  await followPage(t, 'tutorial.md', [
    [
      'npm install /path/to/clone/kontiki-0.5.0.tgz',
      `npm install --prefer-offline --no-audit --no-fund ${pack(folder)}`,
    ],
    // The compiler of this repository stands in. The test of the bank checks the types.
    ['npm install --save-dev typescript @types/node', 'true'],
    ['{ tsc ', `{ ${join(REPOSITORY, 'node_modules/.bin/tsc')} --noCheck --noResolve `],
    [' --types node', ''],
    ...ports.map((port, i) => [`:600${i}`, `:${port}`]),
    // All the page's hosts are this machine.
    ...[0, 1, 2].map((i) => [`host${i}:`, '127.0.0.1:']),
    ['/var/lib/shop', 'disks'],
  ]);
});
