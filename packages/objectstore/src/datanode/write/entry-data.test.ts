import { deepEqual, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { nodeRuntime } from 'kontiki';
import { MessagePool, Semaphore } from 'kontiki/internal';
import { chunkOf } from '../../model/checksums.js';
import { StoreError } from '../../model/errors.js';
import { Command, createRequest } from '../../proto/datanode-types.js';
import { overwriteReturnedBuffers } from '../../rpc/loans.test-support.js';
import { OpenBlock } from '../storage/open-block.js';
import { Checksums } from '../threads/checksums.js';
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
      checksums: new Checksums({ lend: () => undefined }),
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

/** A member that finds twenty commits in its log, and lacks the four chunks of each block. */
function laggingMember(writev: () => Promise<void>, firstIsReady = Promise.resolve()) {
  const data = Buffer.alloc(100, 7);
  const events: string[] = [];
  const counter = { increment: () => undefined };
  const environment = {
    runtime: nodeRuntime(),
    settings: { fetchTimeoutMs: 1000, syncWrites: true },
    checksums: new Checksums({ lend: () => undefined }),
    metrics: { written: counter, fetched: counter },
    fs: { syncDirectory() {} },
    files: { read: async () => 0, use: (_path, _mode, use) => use({ writev, datasync() {} }) },
  };
  const owner = { directory: '/container', ready: Promise.resolve(), syncLater() {} };
  const container = {
    ...{ id: 1, row: { state: 'open' }, find: () => undefined, load: async () => undefined },
    openBlock(localId: number) {
      const ready = localId === 0 ? firstIsReady : owner.ready;
      return new OpenBlock(environment as never, { ...owner, ready }, localId);
    },
  };
  const call = async () => {
    await setImmediate();
    events.push('fetched');
    return { data };
  };
  const entries = new EntryData({
    ...{ environment, fetches: new Semaphore(4), peers: () => [{ id: 'leader' }] },
    containers: { ofPipeline: () => container },
    connections: { to: () => ({ call }) },
  } as never);
  const stored = Array.from({ length: 20 }, async (_, index) => {
    const request = createRequest(Command.PutBlock, 1, index);
    request.chunks = [0, 100, 200, 300].map((offset) => chunkOf(offset, data));
    await entries.write({ index } as never, request, false);
    events.push(`entry ${index}`);
  });
  return { events, stored };
}

test('a member that lacks many blocks completes the oldest before it fetches others', async () => {
  const { events, stored } = laggingMember(async () => undefined);
  await Promise.all(stored);
  // Three chunks of each of the first four blocks, and the last chunk of the oldest.
  deepEqual(events.indexOf('entry 0'), 13);
  deepEqual(events.length, 100);
});

test('a member whose drive is slow keeps only four fetched chunks in memory', async () => {
  const drive = Promise.withResolvers<void>();
  const { events, stored } = laggingMember(() => drive.promise);
  for (let tick = 0; tick < 100; tick++) await setImmediate();
  deepEqual(events, Array(4).fill('fetched'));
  drive.resolve();
  await Promise.all(stored);
});

test('a block that is busy with an earlier operation keeps its turn (O-172c)', async () => {
  const ready = Promise.withResolvers<void>();
  const { events, stored } = laggingMember(async () => undefined, ready.promise);
  await setImmediate();
  ready.resolve();
  await Promise.all(stored);
  const entries = events.filter((event) => event !== 'fetched');
  deepEqual(entries.slice(0, 4).toSorted(), ['entry 0', 'entry 1', 'entry 2', 'entry 3']);
});

test('bytes whose entry is truncated while they are verified are not stored', async () => {
  const data = Buffer.from('the bytes of a small block');
  const verifying = Promise.withResolvers<void>();
  const verdict = Promise.withResolvers<boolean>();
  const stored: number[] = [];
  const counter = { increment: () => undefined };
  const container = {
    ...{ id: 1, row: { state: 'open' }, find: () => undefined, load: async () => undefined },
    packs: { append: async ({ localId }) => void stored.push(localId) },
  };
  const matches = () => {
    verifying.resolve();
    return verdict.promise;
  };
  const entries = new EntryData({
    environment: {
      ...{ runtime: nodeRuntime(), settings: { fetchTimeoutMs: 1000 }, checksums: { matches } },
      metrics: { written: counter, fetched: counter },
    },
    containers: { ofPipeline: () => container, unclosed: () => [], onWriteError() {} },
    connections: { to: () => ({ call: async () => ({ data }) }) },
    ...{ fetches: new Semaphore(1), peers: () => [{ id: 'leader' }] },
  } as never);
  const request = createRequest(Command.PutSmallFile, 1, 1);
  request.chunk = chunkOf(0, data);
  const written = entries.write({ index: 5 } as never, request, false);
  await verifying.promise;
  await entries.truncate(5);
  verdict.resolve(true);
  await rejects(written, /the entry was truncated/);
  deepEqual(stored, []);
});

test('the buffer of a fetched small block is given back only after its append', async (t) => {
  const returned = overwriteReturnedBuffers(t);
  const expected = Buffer.alloc(100_000, 7);
  const data = new MessagePool(nodeRuntime().timers).lend(expected.length)!;
  data.set(expected);
  const intact: boolean[] = [];
  const append = async (record: { data: Uint8Array }) => {
    await setImmediate();
    intact.push(expected.equals(record.data));
  };
  const counter = { increment: () => undefined };
  const container = {
    ...{ id: 1, row: { state: 'open' }, find: () => undefined, load: async () => undefined },
    packs: { append },
  };
  const entries = new EntryData({
    environment: {
      ...{ runtime: nodeRuntime(), settings: { fetchTimeoutMs: 1000 } },
      checksums: new Checksums({ lend: () => undefined }),
      metrics: { written: counter, fetched: counter },
    },
    containers: { ofPipeline: () => container },
    connections: { to: () => ({ call: async () => ({ data }) }) },
    ...{ fetches: new Semaphore(1), peers: () => [{ id: 'leader' }] },
  } as never);
  const request = createRequest(Command.PutSmallFile, 1, 1);
  request.chunk = chunkOf(0, expected);
  await entries.write({ index: 1 } as never, request, false);
  deepEqual([intact, returned.count], [[true], 1]);
});
