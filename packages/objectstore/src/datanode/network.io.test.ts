import { deepEqual, ok, rejects } from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { RoutingTable } from 'kontiki';
import { Datanodes, KIB, logged, MIB, until } from './datanodes.test-support.js';
import { chunkInfo, OzoneClient, putBlock, streamInit } from './ozone-client.test-support.js';

const streamWarnings = (): string[] => logged.filter((line) => /^warn .*data stream/.test(line));

test('the read port refuses a request that is meant for another node', async () => {
  await using cluster = await Datanodes.start(1);
  const block = await cluster.write(await cluster.pipeline(), 1, KIB);
  await cluster.assertStored([block]);
  const other = { ...cluster.node(0).ref, id: randomUUID() };
  const parts = cluster.client.readBlock(other, block, { start: 0, end: KIB });
  await rejects(parts[Symbol.asyncIterator]().next(), /misrouted/);
});

test('a write to a pipeline that was removed does not wait for a member that is down', async () => {
  await using cluster = await Datanodes.start(3);
  const pipeline = await cluster.pipeline();
  await cluster.write(pipeline, 1, KIB);
  await cluster.node(2).stop();
  for (const n of [0, 1]) await cluster.node(n).closePipeline(pipeline, [1]);
  await rejects(cluster.write(pipeline, 1, KIB), /until the pipeline is removed/);
});

test('a member whose stream the commit overtakes has the block, and does not warn', async () => {
  await using cluster = await Datanodes.start(3);
  const pipeline = await cluster.pipeline();
  await using client = new OzoneClient(pipeline);
  const streamTo = (n: number) => {
    const routingTable = RoutingTable.chain([cluster.node(n).ref.id]);
    const output = client.raft.dataStream().stream(streamInit(1), { routingTable, commit: false });
    return output.on('error', () => undefined);
  };
  const data = randomBytes(MIB);
  const lagging = streamTo(1);
  await lagging.writePacket(data.subarray(0, KIB));
  await streamTo(0).end(data).close();
  // Once a block's last commit is applied, further packets are dropped instead of refused.
  const { logIndex } = await client.send(putBlock(1, [chunkInfo(0, data)], false));
  await until('the fetches', () => [1, 2].every((n) => cluster.node(n).metric('fetched') === MIB));
  await rejects(streamTo(2).end(data).close(), /was written or deleted before/);
  await rejects(lagging.writePacket(data.subarray(KIB)), /no longer takes this data stream/);
  const block = { containerId: 1, localId: 1, length: MIB, commitSequenceId: logIndex };
  for (const node of cluster.nodes) {
    await until('the commit', () => node.replicas.get(1)?.commitSequenceId === logIndex);
    ok(data.equals(await cluster.read(node, block)));
  }
  deepEqual(streamWarnings(), []);
});

test('a member does not warn if the next in a chain has just closed the pipeline', async () => {
  await using cluster = await Datanodes.start(2);
  const pipeline = await cluster.pipeline();
  await using client = new OzoneClient(pipeline);
  await cluster.node(1).closePipeline(pipeline);
  const routingTable = RoutingTable.chain(cluster.nodes.map(({ ref }) => ref.id));
  const output = client.raft.dataStream().stream(streamInit(1), { routingTable, commit: false });
  await rejects(output.end(randomBytes(KIB)).close(), /not found/);
  deepEqual(streamWarnings(), []);
});
