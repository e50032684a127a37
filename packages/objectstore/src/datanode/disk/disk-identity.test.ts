import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readDiskIdentity } from './disk-identity.js';

const IDENTITY = { id: 'disk', clusterId: 'cluster', nodeId: 'node', indexId: 'index' };

function read(version: unknown) {
  const readFile = async () => Buffer.from(JSON.stringify({ version, ...IDENTITY }));
  return readDiskIdentity({ readFile } as never, '/disk');
}

test('only the number 1 is the version of a disk that this release reads', async () => {
  assert.equal((await read(1))?.id, 'disk');
  await assert.rejects(read(2), { reason: 'UnsupportedFormat' });
  for (const version of ['1', '2', null, undefined]) {
    await assert.rejects(read(version), { reason: 'Corrupt' });
  }
});
