/** Follows the store's guides for one machine. The pages check their own output. */
import { test } from 'node:test';
import { followPage } from './lib/shell-page.mjs';

const GUIDES = [
  'objectstore/one-machine.md',
  'objectstore/monitoring.md',
  'objectstore/failed-disk.md',
  'objectstore/deleted-objects.md',
  'objectstore/erasure-coding.md',
];

test('one machine is watched, loses a drive, gets objects back, and changes its code', (t) => {
  // The rollback takes the oldest backup. On a slow machine, one could precede the first upload.
  const start = 'kontiki-objectstore start ';
  return followPage(t, GUIDES, [[start, `${start}--set om.backupIntervalMs=0 `]]);
});

const RARE_CASES = [
  'objectstore/waiting-for-drives.md',
  'objectstore/late-mounts.md',
  'objectstore/split-brain.md',
  'objectstore/differing-copies.md',
];
for (const page of RARE_CASES) {
  test(`${page} brings the store back`, (t) => followPage(t, ['objectstore/one-machine.md', page]));
}

for (const page of ['objectstore/server.md', 'objectstore/ozone.md', 'objectstore/helm.md']) {
  test(`${page} works as far as it can run here`, (t) => followPage(t, page));
}
