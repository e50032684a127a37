import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requireDisk, requireTmpfs } from './disk.js';

test('a tmpfs is not accepted as a disk', { skip: process.platform !== 'linux' }, () => {
  assert.throws(() => requireDisk('/dev/shm', '--disk'), /is in memory.*--disk/);
  assert.throws(() => requireTmpfs('/proc', '--tmpfs'), /is not in memory.*--tmpfs/);
  requireTmpfs('/dev/shm', '--tmpfs');
});
