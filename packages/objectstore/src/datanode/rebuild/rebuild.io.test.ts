/** What the two commands of a rebuild have in common, on real datanodes. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { cpSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import type { BlockRef } from '../../model/blocks.js';
import type { DatanodeCommand } from '../../rpc/api/heartbeat-api.js';
import { TestShardSet } from '../coding/shards.test-support.js';
import { Datanodes, KIB, MIB, type TestNode, until } from '../datanodes.test-support.js';

/** Container 1, closed on one node, with block 1 in a pack and block 2 in a file. */
async function closedOn(cluster: Datanodes, node: TestNode) {
  const pipeline = await cluster.pipeline([node]);
  const blocks = [await cluster.write(pipeline, 1, KIB), await cluster.write(pipeline, 1, 3 * MIB)];
  await cluster.closeContainer(pipeline, 1);
  return { blocks, origin: pipeline.id };
}

async function corrupt(cluster: Datanodes, node: TestNode, block: BlockRef, offset = 100) {
  node.flipBit(1, block.length > MIB ? `${block.localId}.block` : '1.pack', offset);
  await rejects(cluster.read(node, block), { reason: 'Corrupt' });
  await until('the report', () => node.replicas.get(1)?.isCorrupt);
}

const ORDERS = {
  syncContainer: (origin: string, from: TestNode[]) =>
    ({
      kind: 'syncContainer',
      containerId: 1,
      origin,
      sources: from.map(({ ref }) => ref),
      keptAfter: 0,
      isForced: true,
    }) as const,
  buildContainer: (origin: string, from: TestNode[]) =>
    ({
      kind: 'buildContainer',
      containerId: 1,
      origin,
      sources: { replicas: from.map(({ ref }) => ref), layouts: [] },
      stamp: 1,
    }) as const,
};

/** Also waits for the end of a run that a heartbeat in flight has begun after the effect showed. */
async function rebuild(node: TestNode, order: DatanodeCommand, isDone?: () => unknown) {
  const report = () => node.replicas.get(1);
  await node.command(order, isDone ?? (() => report()?.state === 'closed' && !report()?.isCorrupt));
  const count = node.heartbeats.length;
  await until('the end', () => node.heartbeats.length > count + 2 && !node.last?.syncs[0]);
}

test('a sync takes what no replica has from the shards that it names (O-7c)', async () => {
  await using cluster = await Datanodes.start(2);
  const node = cluster.node(0);
  const { blocks, origin } = await closedOn(cluster, node);
  const set = new TestShardSet(cluster, { k: 2, m: 1 }, 1, origin);
  for (const index of [1, 2]) await set.build(index, { replicas: [node.ref], layouts: [] });
  for (const block of blocks) await corrupt(cluster, node, block);
  const layouts = [set.located([0])];
  await rebuild(node, { ...ORDERS.syncContainer(origin, [node]), layouts });
  await cluster.assertStored(blocks, [node]);
});

test('a rebuild joins a slice from the ranges that its sources have intact (O-7c)', async () => {
  await using cluster = await Datanodes.start(2);
  const [source, node] = [cluster.node(0), cluster.node(1)];
  const { blocks, origin } = await closedOn(cluster, source);
  await rebuild(node, ORDERS.syncContainer(origin, [source]));
  await corrupt(cluster, source, blocks[1]!, 16 * KIB - 1);
  await corrupt(cluster, node, blocks[1]!, 16 * KIB);
  await rebuild(node, ORDERS.syncContainer(origin, [source]));
  await cluster.assertStored(blocks, [node]);
});

test('a rebuild calls no block lost while a shard does not answer (O-7d)', async () => {
  await using cluster = await Datanodes.start(3);
  const [source, node] = [cluster.node(0), cluster.node(2)];
  const { blocks, origin } = await closedOn(cluster, source);
  const set = new TestShardSet(cluster, { k: 2, m: 1 }, 1, origin);
  for (const index of [0, 1]) await set.build(index, { replicas: [source.ref], layouts: [] });
  await corrupt(cluster, source, blocks[1]!);
  await cluster.node(1).stop();
  const failure = () => node.heartbeats.flatMap(({ failedSyncs }) => failedSyncs)[0];
  const layouts = [set.located([2])];
  await node.command({ ...ORDERS.syncContainer(origin, [source]), layouts }, failure);
  match(failure()!.message, /too few pieces of block 2 .*cannot read from/);
  equal(node.replicas.get(1), undefined);
});

for (const [kind, orderOf] of Object.entries(ORDERS)) {
  test(`${kind} joins a block from the intact slices of two replicas (O-7c)`, async () => {
    await using cluster = await Datanodes.start(2);
    const [source, node] = [cluster.node(0), cluster.node(1)];
    const { blocks, origin } = await closedOn(cluster, source);
    await rebuild(node, orderOf(origin, [source]));
    await corrupt(cluster, source, blocks[1]!, 100);
    await corrupt(cluster, node, blocks[1]!, 2 * MIB + 100);
    const before = node.metric('copied');
    await rebuild(node, orderOf(origin, [source]));
    equal(node.metric('copied') - before, MIB);
    await cluster.assertStored(blocks, [node]);
  });

  test(`${kind} restores from orphans, also a block that its source lacks (O-7c)`, async () => {
    await using cluster = await Datanodes.start(2);
    const [source, node] = [cluster.node(0), cluster.node(1)];
    const { blocks, origin } = await closedOn(cluster, source);
    await rebuild(node, orderOf(origin, [source]));
    cpSync(node.containerDirectory(1), `${node.disks[0]}/set-aside/1`, { recursive: true });
    await source.deleteBlocks(1, [blocks[0]!.localId]);
    await corrupt(cluster, source, blocks[1]!);
    for (const block of blocks) await corrupt(cluster, node, block);
    await rebuild(node, orderOf(origin, [source]));
    await cluster.assertStored(blocks, [node]);
  });

  test(`${kind} writes an unlisted block again after a failed fsync (O-3b)`, async () => {
    await using cluster = await Datanodes.start(2);
    const [source, node] = [cluster.node(0), cluster.node(1)];
    const { blocks, origin } = await closedOn(cluster, source);
    await rebuild(node, orderOf(origin, [source]));
    await corrupt(cluster, node, blocks[0]!);
    // The good copy can be read from now on, and is not durable.
    let hasFailed = false;
    node.lossy.intercept = (operation, path) => {
      if (operation !== 'sync' || !path.endsWith('.pack')) return;
      hasFailed = true;
      throw Object.assign(new Error('the disk does not answer'), { code: 'ETIMEDOUT' });
    };
    await rebuild(node, orderOf(origin, [source]), () => hasFailed);
    await source.deleteBlocks(1, [blocks[0]!.localId]);
    node.lossy.intercept = () => undefined;
    await rebuild(node, orderOf(origin, [source]));
    await node.cutPower()();
    await node.start();
    await cluster.assertStored(blocks, [node]);
  });

  test(`${kind} sets aside a block of another history with the same id (O-13e)`, async () => {
    await using cluster = await Datanodes.start(2);
    await using other = await Datanodes.start(1);
    const node = other.node(0);
    const { blocks } = await closedOn(cluster, cluster.node(0));
    const pipeline = await other.pipeline();
    other.newLocalId();
    const namesake = await other.write(pipeline, 1, 2 * MIB);
    await other.closeContainer(pipeline, 1);
    await node.command(
      orderOf(pipeline.id, [cluster.node(0)]),
      () => node.replicas.get(1)?.usedBytes === KIB + 3 * MIB,
    );
    deepEqual(await cluster.read(node, blocks[1]!), cluster.bytesOf(blocks[1]!));
    ok(readFileSync(`${node.disks[0]}/set-aside/1/2.block`).equals(other.bytesOf(namesake)));
  });
}

test('a node removes no path that is not among its orphans (O-13c)', async () => {
  await using cluster = await Datanodes.start(1);
  const node = cluster.node(0);
  const { blocks } = await closedOn(cluster, node);
  await node.role?.removeUnaccounted(`${node.containerDirectory(1)}/2.block`);
  deepEqual(node.filesOf(1), ['1.pack', '2.block']);
  await cluster.assertStored(blocks);
});

test('the start of a block does not replace a longer one that cannot be read (O-29g)', async () => {
  await using cluster = await Datanodes.start(1);
  await using other = await Datanodes.start(1);
  const node = cluster.node(0);
  const [own, pipeline] = [await cluster.pipeline(), await other.pipeline()];
  const block = await cluster.write(own, 1, 3 * MIB, 'raft');
  await cluster.closeContainer(own, 1);
  const start = cluster.bytesOf(block).subarray(0, 2 * MIB);
  await other.client.writeBlock({ containerId: 1, localId: 1, pipeline }, [start], {
    path: 'raft',
  });
  await other.closeContainer(pipeline, 1);
  node.lossy.badSectors.set(`${node.containerDirectory(1)}/1.block`, 2 * MIB + 100);
  const failure = () => node.heartbeats.flatMap(({ failedSyncs }) => failedSyncs)[0];
  await rebuild(node, ORDERS.syncContainer(own.id, [other.node(0)]), failure);
  node.lossy.badSectors.clear();
  ok((await cluster.read(node, block)).equals(cluster.bytesOf(block)));
});

test('an unlisted block that cannot be read is set aside, and not removed (O-29g)', async () => {
  await using cluster = await Datanodes.start(2);
  const [source, node] = [cluster.node(0), cluster.node(1)];
  const { blocks, origin } = await closedOn(cluster, source);
  await rebuild(node, ORDERS.syncContainer(origin, [source]));
  await source.deleteBlocks(1, [blocks[1]!.localId]);
  const path = `${node.containerDirectory(1)}/2.block`;
  const bytes = readFileSync(path);
  node.lossy.badSectors.set(path, 100);
  const order = { ...ORDERS.syncContainer(origin, [source]), isForced: false };
  await rebuild(node, order, () => !node.filesOf(1).includes('2.block'));
  ok(readFileSync(`${node.disks[0]}/set-aside/1/2.block`).equals(bytes));
});
