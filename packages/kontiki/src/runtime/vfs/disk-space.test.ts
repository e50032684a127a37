import assert from 'node:assert/strict';
import { test } from 'node:test';
import { spaceOf } from './disk-space.js';

const [FUSE, NFS, EXT4] = [0x6573_5546, 0x6969, 0xef53];
const MIB = 2 ** 20;

for (const [what, stats, blockBytes] of [
  ['frsize where Node reports it', { type: FUSE, bsize: MIB, frsize: 512 }, 512],
  ['an ordinary bsize without frsize', { type: EXT4, bsize: 1_024 }, 1_024],
  ['4 KiB where virtiofs has a bsize of 1 MiB', { type: FUSE, bsize: MIB }, 4_096],
  ['the large blocks of NFS', { type: NFS, bsize: MIB }, MIB],
] as const) {
  test(`space is counted in ${what}`, () => {
    assert.deepEqual(spaceOf({ ...stats, blocks: 100, bfree: 10, bavail: 5 }), {
      totalBytes: 100 * blockBytes,
      freeBytes: 10 * blockBytes,
      availableBytes: 5 * blockBytes,
    });
  });
}
