import assert from 'node:assert/strict';
import { it } from 'node:test';
import { NULL_LOGGER, nodeRuntime } from 'kontiki';
import type { ScmClient } from '../../rpc/api/scm-api.js';
import { transferSettingsOf } from '../settings.js';
import { DataReader } from './data-reader.js';

const MIB = 1024 * 1024;

it('reads ahead within its memory, and beyond it fetches a range when it is asked', async () => {
  const located = { locations: [{ containerId: 1, replicas: [{ id: 'a', address: 'a:1' }] }] };
  const requested: number[][] = [];
  const reader = new DataReader({
    scm: { call: async () => located } as ScmClient,
    blocks: {
      async *readBlock(_node, _block, { start, end }) {
        requested.push([start, end]);
        yield new Uint8Array(end - start);
      },
    },
    settings: transferSettingsOf({ downloadMemoryBytes: 4 * MIB }),
    runtime: nodeRuntime(),
    logger: NULL_LOGGER,
  });
  const blocks = [{ containerId: 1, localId: 1, length: 3 * MIB, commitSequenceId: 1 }];
  const open = () => reader.read(blocks, { start: 5, end: 3 * MIB - 5 })[Symbol.asyncIterator]();
  const whole = [5, 3 * MIB - 5];
  const [first, second, third] = [open(), open(), open()];
  await first.next();
  await second.next();
  assert.deepEqual(requested.splice(0), [whole, [5, MIB]]);
  while (!(await second.next()).done);
  assert.deepEqual(requested.splice(0), [
    [MIB, 2 * MIB],
    [2 * MIB, 3 * MIB - 5],
  ]);
  await first.return?.();
  await third.next();
  assert.deepEqual(requested, [whole]);
});
