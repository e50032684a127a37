import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { Semaphore } from 'kontiki/internal';
import { ChecksumType, chunkOf } from '../../model/checksums.js';
import { Checksums } from '../threads/checksums.js';
import { OpenBlock } from './open-block.js';

const bytes = Buffer.from('the bytes of a chunk');
const chunk = chunkOf(0, bytes);

/** A block whose file has the chunk, and what is done to that file. */
function blockWithFile() {
  const steps: string[] = [];
  const file = {
    writev: async () => void steps.push('write'),
    datasync: async () => void steps.push('fsync'),
  };
  const environment = {
    runtime: nodeRuntime(),
    settings: { syncWrites: true },
    checksums: new Checksums({ lend: () => undefined }),
    fs: { syncDirectory() {} },
    files: {
      read: async (_path: string, into: Buffer) => bytes.copy(into),
      use: (_path: string, _mode: string, action: (one: object) => unknown) => action(file),
    },
  };
  const owner = { directory: '/container', ready: Promise.resolve(), syncLater() {} };
  const block = new OpenBlock(environment as never, owner, 1);
  const supply = { turns: new Semaphore(1), fetch: async () => undefined };
  const commit = (one = chunk) =>
    block.commit({ index: 1, chunks: [one], isHeld: false }, [one], supply);
  return { block, steps, commit };
}

test('a follower writes the bytes that an earlier process has left again (O-3c)', async () => {
  const { steps, commit } = blockWithFile();
  await commit();
  deepEqual(steps, ['write', 'fsync']);
});

test('a leader writes the bytes that an earlier process has left again (O-3c)', async () => {
  const { block, steps, commit } = blockWithFile();
  await block.discover([chunk]);
  await commit();
  deepEqual(steps, ['write', 'fsync']);
});

test('the bytes of a data stream of this process are written only once', async () => {
  const { block, steps, commit } = blockWithFile();
  await block.openStream();
  await commit({ ...chunk, checksumType: ChecksumType.NONE, checksums: Buffer.alloc(0) });
  deepEqual(steps, ['fsync']);
});
