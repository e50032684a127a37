import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { NULL_LOGGER, nodeRuntime, RaftGroupId } from 'kontiki';
import type { BlockRef, Pipeline } from '../model/blocks.js';
import { chunkOf } from '../model/checksums.js';
import { frameRequest } from '../proto/datanode-request.js';
import { Command, createRequest } from '../proto/datanode-types.js';
import { type BlockClientOptions, createBlockClient } from '../rpc/datanode/index.js';
import { Datanodes, KIB, MIB, type TestNode, until } from './datanodes.test-support.js';

const CONTAINER = 1;

/** The client of a node's own process. */
function clientAt(cluster: Datanodes, node: TestNode, more: Partial<BlockClientOptions> = {}) {
  const localWrites = () => node.role?.writes;
  const basics = { tls: undefined, runtime: nodeRuntime(), logger: NULL_LOGGER };
  const client = createBlockClient({ ...basics, localWrites, ...more });
  return {
    async write(pipeline: Pipeline, length: number) {
      const block = { containerId: CONTAINER, localId: cluster.newLocalId(), pipeline };
      const bytes = randomBytes(length);
      const parts = [bytes.subarray(0, 99), bytes.subarray(99)];
      return { bytes, ref: await client.writeBlock(block, parts, { packedBytes: 2 * MIB }) };
    },
    /** Resolves to undefined if the block must go through Raft instead. */
    stream(pipeline: Pipeline, length: number) {
      const block = { containerId: CONTAINER, localId: cluster.newLocalId(), pipeline };
      const data = Readable.from([randomBytes(length)]);
      return client.streamBlock(block, data, new AbortController().signal, length);
    },
    [Symbol.asyncDispose]: () => client.close(),
  };
}

async function assertHeld(cluster: Datanodes, written: { bytes: Buffer; ref: BlockRef }[]) {
  for (const node of cluster.nodes) {
    for (const { bytes, ref } of written) {
      const applied = () => node.replicas.get(CONTAINER)?.commitSequenceId ?? -1;
      await until('the block is applied', () => applied() >= ref.commitSequenceId);
      assert.ok((await cluster.read(node, ref)).equals(bytes));
    }
  }
}

test('a node writes to its own pipeline without a socket', async () => {
  await using cluster = await Datanodes.start(1);
  const [node, pipeline] = [cluster.node(0), await cluster.pipeline()];
  const unused = () => assert.fail('a connection is opened');
  const transport = { createChannel: unused, createServer: unused };
  await using client = clientAt(cluster, node, { runtime: { ...nodeRuntime(), transport } });
  const sizes = [4 * KIB, MIB, 3 * MIB + 1];
  const written = await Promise.all(
    sizes.map((size) => client.write({ ...pipeline, level: 2 }, size)),
  );
  await assertHeld(cluster, written);
  assert.deepEqual(node.filesOf(CONTAINER), ['1.pack', '3.block']);
});

test('a block above 256 KiB goes into a pack only on a pipeline of level 2', async () => {
  await using cluster = await Datanodes.start(1);
  const [node, pipeline] = [cluster.node(0), await cluster.pipeline()];
  await using client = clientAt(cluster, node);
  await client.write(pipeline, 256 * KIB + 1);
  assert.deepEqual(node.filesOf(CONTAINER), ['1.block']);
  await client.write({ ...pipeline, level: 2 }, 2 * MIB);
  assert.deepEqual(node.filesOf(CONTAINER), ['1.block', '1.pack']);
});

test('the blocks of a leader and of a follower reach all members without a fetch', async () => {
  await using cluster = await Datanodes.start(3);
  const pipeline = { ...(await cluster.pipeline()), level: 2 };
  for (const node of [cluster.node(0), cluster.node(2)]) {
    await using client = clientAt(cluster, node);
    await assertHeld(cluster, [
      await client.write(pipeline, MIB),
      await client.write(pipeline, 5 * MIB),
    ]);
  }
  assert.deepEqual(
    cluster.nodes.map((node) => node.metric('fetched')),
    [0, 0, 0],
  );
});

test('only the bytes that a socket has carried are verified again', async () => {
  const verifiers = new Set<TestNode>();
  // A datanode with threads offers them all the bytes that it verifies.
  const checksumPlatform = (node: TestNode) => ({
    suits: () => !verifiers.add(node),
    start: () => assert.fail('a thread is started'),
  });
  await using cluster = await Datanodes.start(3, {
    settings: { portThreads: 1 },
    checksumPlatform,
  });
  const pipeline = { ...(await cluster.pipeline()), level: 2 };
  const group = RaftGroupId.parse(pipeline.id);
  await cluster.write(pipeline, CONTAINER, 4 * KIB);
  await until('all have verified a remote write', () => verifiers.size === 3);
  const leaderId = await cluster.node(0).role?.writes.leaderOf(group);
  const leader = cluster.nodes.find(({ ref }) => ref.id === leaderId) as TestNode;
  verifiers.clear();
  await using client = clientAt(cluster, leader);
  const written = await client.write(pipeline, 4 * KIB);
  await until('the followers have verified it', () => verifiers.size >= 2);
  assert.equal(verifiers.has(leader), false);
  await assertHeld(cluster, [written]);
});

test('a write in process is refused if it lacks bytes of its chunk', async () => {
  await using cluster = await Datanodes.start(1);
  const [node, pipeline] = [cluster.node(0), await cluster.pipeline()];
  await cluster.write(pipeline, CONTAINER, KIB);
  const bytes = randomBytes(KIB);
  const request = createRequest(Command.PutSmallFile, CONTAINER, cluster.newLocalId());
  request.chunk = chunkOf(0, bytes);
  request.chunks = [request.chunk];
  const frame = frameRequest(request, [bytes.subarray(1)]);
  const reply = await node.role?.writes.submit(RaftGroupId.parse(pipeline.id), frame);
  assert.match(`${reply?.exception?.message}`, /does not match its length/);
});

test('a write in process gives up on a datanode that hangs', async () => {
  await using cluster = await Datanodes.start(1);
  const [node, pipeline] = [cluster.node(0), await cluster.pipeline()];
  const never = () => new Promise<never>(() => undefined);
  const localWrites = () => ({ nodeId: node.ref.id, submit: never, openStream: never });
  for (const size of [4 * KIB, 3 * MIB]) {
    await using client = clientAt(cluster, node, { localWrites, settings: { writeTimeoutMs: 50 } });
    await assert.rejects(client.write(pipeline, size), {
      reason: 'Unavailable',
      message: /no reply within 50 ms/,
    });
  }
});

for (const members of [1, 3]) {
  test(`a block for a closed container of ${members} is not sent again through Raft`, async () => {
    await using cluster = await Datanodes.start(members);
    const pipeline = await cluster.pipeline();
    await cluster.write(pipeline, CONTAINER, KIB);
    await cluster.closeContainer(pipeline, CONTAINER);
    for (const localWrites of [() => cluster.node(0).role?.writes, undefined]) {
      await using client = clientAt(cluster, cluster.node(0), { localWrites });
      await assert.rejects(client.stream(pipeline, 3 * MIB), {
        reason: 'ContainerClosed',
        message: /container 1 is closed/,
      });
    }
  });
}
