import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { NULL_LOGGER, nodeRuntime } from 'kontiki';
import { Datanodes, MIB, until } from '../../datanode/datanodes.test-support.js';
import { storedSizeOf } from '../../model/segments.js';
import type { OmClient } from '../../rpc/api/om-api.js';
import { createBlockClient } from '../../rpc/datanode/index.js';
import { transferSettingsOf } from '../settings.js';
import { DataWriter } from './data-writer.js';

const CONTAINER = 1;
const BYTES = randomBytes(5 * MIB + 3);

/** A writer in the process of the first node. Its clock stands still, so every source is fast. */
async function setUp(size: number, bytes = BYTES) {
  const cluster = await Datanodes.start(size);
  const pipeline = { ...(await cluster.pipeline()), level: 2 };
  const basics = { tls: undefined, runtime: nodeRuntime(), logger: NULL_LOGGER };
  const blocks = createBlockClient({ ...basics, localWrites: () => cluster.node(0).role?.writes });
  let leaseId = 0;
  const call = async () => ({
    leaseId: ++leaseId,
    containerId: CONTAINER,
    pipeline,
    firstLocalId: leaseId,
    count: 1,
    validMs: 60_000,
  });
  const pauses: (() => void)[] = [];
  const schedule = (_delayMs: number, callback: () => void) => {
    pauses.push(callback);
    return { cancel: () => undefined };
  };
  const { runtime } = basics;
  const writer = new DataWriter({
    blocks,
    logger: NULL_LOGGER,
    settings: transferSettingsOf(),
    om: { call } as OmClient,
    runtime: {
      ...runtime,
      clock: { ...runtime.clock, nowMs: () => 0 },
      timers: { ...runtime.timers, schedule },
    },
  });
  const hasFile = (localId: number) =>
    cluster.nodes.map((node) =>
      existsSync(`${node.containerDirectory(CONTAINER)}/${localId}.block`),
    );
  return {
    /** `midway` runs when every node has begun to store the first half. */
    write(midway: () => unknown) {
      async function* source() {
        yield bytes.subarray(0, 3 * MIB);
        await until('all nodes have bytes', () => !hasFile(1).includes(false));
        await midway();
        yield bytes.subarray(3 * MIB);
      }
      return writer.write(source(), { expectedBytes: bytes.length });
    },
    untilRemoved: () => until('the first block is gone', () => !hasFile(1).includes(true)),
    timeOut: () => pauses.shift()!(),
    cluster,
    async [Symbol.asyncDispose]() {
      await blocks.close();
      await cluster[Symbol.asyncDispose]();
    },
  };
}

test('an encrypted part of the size of a block is one block, stored while it arrives', async () => {
  const bytes = randomBytes(storedSizeOf(transferSettingsOf().blockBytes));
  await using bed = await setUp(1, bytes);
  const { blocks } = await bed.write(() => undefined);
  assert.equal(blocks.length, 1);
  assert.ok(bytes.equals(await bed.cluster.read(bed.cluster.node(0), blocks[0]!)));
});

for (const size of [1, 3]) {
  test(`${size} datanodes get a block while it still arrives`, async () => {
    await using bed = await setUp(size);
    const { blocks, leaseId } = await bed.write(() => undefined);
    assert.deepEqual([leaseId, blocks.length, blocks[0]!.localId], [1, 1, 1]);
    assert.ok(BYTES.equals(await bed.cluster.read(bed.cluster.node(0), blocks[0]!)));
  });

  test(`after a pause, ${size} datanodes get the whole in another block`, async () => {
    await using bed = await setUp(size);
    const { blocks, leaseId } = await bed.write(async () => {
      bed.timeOut();
      await bed.untilRemoved();
    });
    assert.deepEqual([leaseId, blocks.length, blocks[0]!.localId], [2, 1, 2]);
    assert.ok(BYTES.equals(await bed.cluster.read(bed.cluster.node(0), blocks[0]!)));
  });

  test(`a source that fails leaves no block on ${size} datanodes`, async () => {
    await using bed = await setUp(size);
    await assert.rejects(
      bed.write(() => Promise.reject(new Error('the client is gone'))),
      /the client is gone/,
    );
    await bed.untilRemoved();
  });
}
