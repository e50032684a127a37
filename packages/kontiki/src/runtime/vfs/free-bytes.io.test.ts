import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { nodeFileSystem } from '../index.js';
import { readDiskSpace } from './disk-space.js';

const { freeBytes, availableBytes } = await readDiskSpace(tmpdir());
const reservedBytes = freeBytes - availableBytes;
const skip = reservedBytes < 2 ** 30 && 'the file system reserves too little for root';

test('blocks that are reserved for root count as free only on request', { skip }, async () => {
  const fs = nodeFileSystem();
  const [all, own] = await Promise.all([fs.freeBytes(tmpdir()), fs.freeBytes(tmpdir(), true)]);
  assert.equal(Math.round((all - own) / reservedBytes), 1);
});
