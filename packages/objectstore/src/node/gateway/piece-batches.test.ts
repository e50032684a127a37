import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { ManualRuntime } from '../../db/manual-runtime.test-support.js';
import { chunkOf } from '../../model/checksums.js';
import { StoreError } from '../../model/errors.js';
import { Command, createRequest, type DatanodeRequest } from '../../proto/datanode-types.js';
import { Channel } from '../../rpc/channel.js';
import { DatanodeHost, type LocalDatanode } from './datanode-host.js';
import { PieceBatches } from './piece-batches.js';
import type { DatanodeApi } from './protocol.js';

const TIMEOUT_MS = 1000;

/** A thread, and a datanode that finishes each batch when the test says so. */
function setUp() {
  const runtime = new ManualRuntime();
  const calls: { pieces: DatanodeRequest[]; finish(failures: unknown[]): void }[] = [];
  const writePieces = (pieces: DatanodeRequest[]) =>
    new Promise((finish) => calls.push({ pieces, finish }));
  const { handlers } = new DatanodeHost(
    () => ({ reads: { writePieces } }) as LocalDatanode,
    assert.fail,
  );
  const common = { timers: runtime.timers, onFailure: assert.ifError };
  const main = new Channel({ ...common, handlers, post: (batch) => channel.receive(batch) });
  const post = main.receive.bind(main);
  const channel: Channel<unknown, DatanodeApi> = new Channel({ ...common, handlers: {}, post });
  const batches = new PieceBatches({ channel, runtime, timeoutMs: TIMEOUT_MS });
  const write = (shardId: number, localId: number, data = randomBytes(5000)): Promise<string> => {
    const request = createRequest(Command.WriteChunk, shardId, localId);
    return batches.write({ ...request, chunk: chunkOf(0, data), data }).then(
      () => 'stored',
      ({ reason }) => reason,
    );
  };
  return { runtime, calls, write };
}

test('the pieces of one turn share a call for each shard, and have their own results', async () => {
  const { runtime, calls, write } = setUp();
  const bytes = [randomBytes(3), randomBytes(70_001), randomBytes(5)];
  const all = [write(7, 1, bytes[0]), write(8, 1, bytes[1]), write(7, 2, bytes[2])];
  await runtime.advance(0);
  assert.deepEqual(
    calls.map(({ pieces }) => pieces.map(({ localId, data }) => [localId, Buffer.from(data!)])),
    [
      [
        [1, bytes[0]],
        [2, bytes[2]],
      ],
      [[1, bytes[1]]],
    ],
  );
  calls[1]!.finish([undefined]);
  assert.equal(await all[1], 'stored');
  calls[0]!.finish([new StoreError('ContainerClosed', 'refused'), undefined]);
  assert.deepEqual(await Promise.all(all), ['ContainerClosed', 'stored', 'stored']);
});

test('a buffer is used again after a success, and not after a timeout or a failure', async () => {
  const { runtime, calls, write } = setUp();
  const outcomes: string[] = [];
  for (const failures of [
    undefined,
    [new StoreError('Unavailable', 'hung')],
    [undefined],
    [undefined],
  ]) {
    const written = write(7, calls.length + 1);
    await runtime.advance(failures === undefined ? 2 * TIMEOUT_MS : 0);
    if (failures === undefined) await runtime.advance(TIMEOUT_MS);
    else calls.at(-1)!.finish(failures);
    outcomes.push(await written);
  }
  assert.deepEqual(outcomes, ['Unavailable', 'Unavailable', 'stored', 'stored']);
  const buffers = calls.map(({ pieces }) => pieces[0]!.data!.buffer);
  assert.deepEqual(
    buffers.map((buffer) => buffers.indexOf(buffer)),
    [0, 1, 2, 2],
  );
});
