import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualRuntime } from '../../db/manual-runtime.test-support.js';
import { Channel } from '../../rpc/channel.js';
import type { BlockPlace, StoredRef } from '../../rpc/datanode/local-blocks.js';
import type { DatanodeApi } from './protocol.js';
import { KEPT_BLOCK_BYTES, ThreadReads } from './thread-reads.js';

const BLOCK = { containerId: 1, localId: 2, length: 100, commitSequenceId: 3, digest: 4 };

type Api = Pick<DatanodeApi, 'place' | 'read' | 'noteRead'>;

const placeAt = (offset: number): BlockPlace => ({
  disk: '/disk',
  diskTimeoutMs: 1000,
  path: '/disk/1.pack',
  offset,
  slices: [],
});

/** The datanode's first place has the offset 1, its second 2, and so on. */
function setUp() {
  const runtime = new ManualRuntime();
  const common = { timers: runtime.timers, onFailure: assert.ifError };
  let places = 0;
  const main = new Channel<Api, unknown>({
    ...common,
    post: (batch) => channel.receive(batch),
    handlers: {
      place: () => placeAt(++places),
      read: () => ({ attached: new Uint8Array(1) }),
      noteRead: () => undefined,
    },
  });
  const channel: Channel<unknown, Api> = new Channel<unknown, Api>({
    ...common,
    post: (batch) => main.receive(batch),
    handlers: {},
  });
  const promptDisks = ['/disk'];
  const reads = new ThreadReads({ channel, runtime, promptDisks: () => promptDisks });
  const offsetOf = async (block: StoredRef = BLOCK, start = 0, end = block.length) =>
    (await reads.place({ block, start, end }))?.offset;
  return { reads, promptDisks, offsetOf };
}

test('a place is used again only for all of the same small block (O-116)', async () => {
  const { reads, offsetOf } = setUp();
  reads.keep([[BLOCK, placeAt(0)]]);
  const others = [
    ...Object.keys(BLOCK).map((field) => ({ ...BLOCK, [field]: 99 })),
    { ...BLOCK, wholeLength: 200, shardPlace: 1 },
    { ...BLOCK, wholeLength: 200, shardPlace: 2 },
    { ...BLOCK, wholeLength: 199, shardPlace: 2 },
  ];
  for (let round = 0; round < 2; round++) {
    for (const [n, block] of [BLOCK, ...others].entries()) assert.equal(await offsetOf(block), n);
  }
  const large = { ...BLOCK, length: KEPT_BLOCK_BYTES + 1 };
  const asked = [offsetOf(BLOCK, 1), offsetOf(BLOCK, 0, 99), offsetOf(large)];
  assert.deepEqual([...(await Promise.all(asked)), await offsetOf(large)], [9, 10, 11, 12]);
});

test('no place is used again on a disk that has failed or is slow (O-116)', async () => {
  const { promptDisks, offsetOf } = setUp();
  await offsetOf();
  promptDisks.pop();
  assert.equal(await offsetOf(), 2);
});

test('a place that has failed is not used again (O-116)', async () => {
  const { reads, offsetOf } = setUp();
  await offsetOf();
  await reads.read({ block: BLOCK, start: 0, end: 1 });
  assert.equal(await offsetOf(), 2);
});

test('a place that is kept once serves one read, and only on a prompt disk (O-116)', async () => {
  const { reads, promptDisks, offsetOf } = setUp();
  reads.keepOnce([[BLOCK, placeAt(0)]]);
  assert.deepEqual([await offsetOf(), await offsetOf()], [0, 1]);
  reads.keepOnce([[BLOCK, placeAt(0)]]);
  promptDisks.pop();
  assert.equal(await offsetOf(), 2);
});

test('places that no read has taken do not pile up', async () => {
  const { reads, offsetOf } = setUp();
  for (let n = 0; n < 2000; n++) reads.keepOnce([[{ ...BLOCK, localId: 2 + n }, placeAt(0)]]);
  assert.equal(await offsetOf(), 1);
});
