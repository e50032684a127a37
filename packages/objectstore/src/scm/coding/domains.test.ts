import assert from 'node:assert/strict';
import { test } from 'node:test';
import { countDisks } from './domains.js';

test('a disk takes shards if it works, is not being emptied, and has the space', () => {
  const disks = [{}, { failure: 'EIO' }, { isEmptying: true }, { freeBytes: 99 }];
  const counts = disks.map((disk) =>
    countDisks({ disks: [{ freeBytes: 100, ...disk }] } as never, 100),
  );
  assert.deepEqual(counts, [1, 0, 0, 0]);
});
