import { rejects } from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { Datanodes, KIB } from './datanodes.test-support.js';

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
