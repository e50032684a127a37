import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findDisks } from './sources.js';

const failingWith = (code: string) => ({
  readFile: () => Promise.reject(Object.assign(new Error(`${code}: read`), { code })),
});
const disks = { named: ['/mnt/a'], directory: '/data', record: undefined, mayDeclareLost: false };

test('a restore names a disk whose identity cannot be read, and says how to go on', async () => {
  await assert.rejects(findDisks(failingWith('EIO') as never, disks, assert.fail), {
    reason: 'Unavailable',
    message: /mnt.a cannot be read: EIO.* without the --disk of that drive/,
  });
});

test('a denied access does not pass for a damaged disk', async () => {
  await assert.rejects(findDisks(failingWith('EACCES') as never, disks, assert.fail), {
    code: 'EACCES',
  });
});
