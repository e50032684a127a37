import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_DATANODE_SETTINGS as settings } from '../settings.js';
import { Disk } from './disk.js';

test('a disk is full at its reserve of inodes, and exhausted a tenth below', async () => {
  const states = [];
  for (const free of [20_000, 19_999, 17_999]) {
    const space = async () => ({
      totalBytes: 1e12,
      availableBytes: 1e12,
      inodes: { total: 1e6, free: free + 1 },
    });
    const disk = new Disk('id', '/disk', { settings, queues: { at() {} } }, { fs: { space } });
    await disk.measure();
    disk.consume(1);
    states.push(disk.isExhausted ? 'exhausted' : disk.freeBytes === 0 ? 'full' : 'free');
  }
  assert.deepEqual(states, ['free', 'full', 'exhausted']);
});
