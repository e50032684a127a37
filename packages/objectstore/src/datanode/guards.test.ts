/** What the simulator does not show; `test/mutants/exceptions.ts` says why. */
import { deepEqual, equal } from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { ChecksumType } from '../proto/gen/datanode_pb.js';
import { Datanodes, KIB, until } from './datanodes.test-support.js';
import { chunkInfo, OzoneClient, writeChunk } from './ozone-client.test-support.js';

test('a pack that is mostly live is not compacted', async () => {
  await using cluster = await Datanodes.start(1, { settings: { packBytes: 16 * KIB } });
  const node = cluster.node(0);
  const pipeline = await cluster.pipeline();
  for (let n = 0; n < 5; n++) await cluster.write(pipeline, 1, 4 * KIB);
  deepEqual(node.filesOf(1), ['1.pack', '2.pack']);
  await node.deleteBlocks(1, [1, 5]);
  await until('compaction', () => !node.filesOf(1).includes('2.pack'));
  deepEqual(node.filesOf(1), ['1.pack']);
});

test('a chunk without a checksum is durable when it is acknowledged', async () => {
  await using cluster = await Datanodes.start(1);
  const node = cluster.node(0);
  await using client = new OzoneClient(await cluster.pipeline());
  const data = randomBytes(KIB);
  await client.send(writeChunk(1, chunkInfo(0, data, ChecksumType.NONE)), data);
  await node.cutPower()();
  deepEqual(readFileSync(`${node.containerDirectory(1)}/1.block`), data);
});

test('the deletion of a container spares a replica of another origin (O-18)', async () => {
  await using cluster = await Datanodes.start(1);
  const node = cluster.node(0);
  const pipeline = await cluster.pipeline();
  const block = await cluster.write(pipeline, 1, KIB);
  await cluster.closeContainer(pipeline, 1);
  const first = node.heartbeats.length;
  const command = { kind: 'deleteContainer', containerId: 1, origin: randomUUID() } as const;
  await node.command(command, () => node.heartbeats.length > first + 5);
  equal(node.replicas.get(1)?.blockCount, 1);
  deepEqual(await cluster.read(node, block), cluster.bytesOf(block));
});

test('a copy whose fsync has failed is made again', async () => {
  await using cluster = await Datanodes.start(2);
  const [source, node] = [cluster.node(0), cluster.node(1)];
  const pipeline = await cluster.pipeline([source]);
  const block = await cluster.write(pipeline, 1, KIB);
  await cluster.closeContainer(pipeline, 1);
  node.lossy.intercept = (operation, path) => {
    if (operation !== 'sync' || !path.endsWith('.pack')) return;
    node.lossy.intercept = () => undefined;
    throw Object.assign(new Error('the server of the disk does not answer'), { code: 'ETIMEDOUT' });
  };
  const command = { kind: 'syncContainer', containerId: 1, sources: [source.ref] } as const;
  await node.command(command, () => node.replicas.get(1)?.state === 'closed');
  await node.cutPower()();
  await node.start();
  deepEqual(await cluster.read(node, block), cluster.bytesOf(block));
});
