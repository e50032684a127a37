import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { Semaphore } from 'kontiki/internal';
import { chunkOf } from '../../model/checksums.js';
import { StoreError } from '../../model/errors.js';
import { Command, createRequest } from '../../proto/datanode-types.js';
import { EntryData } from './entry-data.js';

test('a member that has supplied a chunk is asked before a leader that has not', async () => {
  const data = Buffer.from('the bytes of a small block');
  const asked: string[] = [];
  const stored: number[] = [];
  const counter = { increment: () => undefined };
  const container = {
    id: 1,
    row: { state: 'open' },
    find: () => undefined,
    load: async () => undefined,
    packs: { append: async ({ localId }) => void stored.push(localId) },
  };
  const call = async (id: string) => {
    asked.push(id);
    if (id === 'leader') throw new StoreError('Unavailable', 'it is cut off');
    return { data };
  };
  const entries = new EntryData({
    environment: {
      runtime: nodeRuntime(),
      settings: { fetchTimeoutMs: 1000 },
      metrics: { written: counter, fetched: counter },
    },
    containers: { ofPipeline: () => container },
    connections: { to: ({ id }) => ({ call: () => call(id) }) },
    fetches: new Semaphore(1),
    pipelineId: 'pipeline',
    peers: () => [{ id: 'leader' }, { id: 'follower' }],
  } as never);
  for (const index of [1, 2]) {
    const request = createRequest(Command.PutSmallFile, 1, index);
    request.chunk = chunkOf(0, data);
    await entries.write({ index } as never, request, false);
  }
  deepEqual(asked, ['leader', 'follower', 'follower']);
  deepEqual(stored, [1, 2]);
});
