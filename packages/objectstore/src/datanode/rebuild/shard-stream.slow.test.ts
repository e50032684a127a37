/** The rebuild of a shard from the other shards of its node (O-54d). */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { OpenFiles } from '../../drive/open-files.js';
import type { BlockRef } from '../../model/blocks.js';
import { shardIndexOf } from '../../model/pieces.js';
import type { Code } from '../../model/redundancy.js';
import { failuresOf, TestShardSet } from '../coding/shards.test-support.js';
import { Datanodes, KIB, MIB, until } from '../datanodes.test-support.js';
import { Refill } from './refill.js';
import { SourceLists } from './source-lists.js';

/** Each size comes once for each shard, so that a shard has every piece of it. */
const SIZES = [1, 70 * KIB, 256 * KIB + 1, 900 * KIB + 5];

/** Container 1 on one node, with all its shards but the first. */
async function allButFirst(cluster: Datanodes, code: Code, sizes: readonly number[]) {
  const node = cluster.node(0);
  const pipeline = await cluster.pipeline();
  const layout = new TestShardSet(cluster, code, 1, pipeline.id);
  const blocks: BlockRef[] = [];
  for (const size of sizes) {
    for (const _ of layout.indexes) blocks.push(await cluster.write(pipeline, 1, size));
  }
  await cluster.closeContainer(pipeline, 1);
  const replica = { replicas: [node.ref], layouts: [] };
  for (const index of layout.indexes.slice(1)) await layout.build(index, replica);
  const build = () => layout.build(0, { replicas: [], layouts: [layout.located([0])] });
  return { node, layout, blocks, build };
}

/** Reads each block from the first shard and `k - 1` others. */
async function assertWhole(cluster: Datanodes, layout: TestShardSet, blocks: readonly BlockRef[]) {
  const without = layout.indexes.slice(layout.shard.k);
  for (const block of blocks) {
    ok((await layout.read(block, without)).equals(cluster.bytesOf(block)), `${block.length} bytes`);
  }
  const from = { containerId: layout.idOf(0), localId: 0 };
  const { ref } = layout.nodeOf(0);
  const listed = await cluster.client.listBlocks(ref, from, { limit: 1000, verify: true });
  deepEqual(
    listed.map(({ localId, corruption }) => [localId, corruption]),
    blocks.map(({ localId }) => [localId, undefined]),
  );
}

const singleCopiesOf = (t: TestContext) => t.mock.method(Refill.prototype, 'copy').mock;

for (const [code, sizes] of [
  [{ k: 3, m: 2 }, SIZES],
  [{ k: 1, m: 1 }, [...SIZES, 9 * MIB + 1]],
  [{ k: 2, m: 1 }, [17 * MIB + 3]],
] as const) {
  test(`a shard of ${code.k} + ${code.m} is rebuilt in batches, and is durable`, async (t) => {
    await using cluster = await Datanodes.start(1);
    const { node, layout, blocks, build } = await allButFirst(cluster, code, sizes);
    const copies = singleCopiesOf(t);
    await build();
    equal(copies.callCount(), 0);
    await node.cutPower()();
    await node.start();
    await assertWhole(cluster, layout, blocks);
  });
}

test('the batches write the same files as the rebuild of single blocks', async () => {
  await using cluster = await Datanodes.start(1);
  const { node, layout, build } = await allButFirst(cluster, { k: 2, m: 2 }, [3 * MIB + 1]);
  const folder = node.containerDirectory(layout.idOf(0));
  const contents = () =>
    readdirSync(folder)
      .filter((name) => name.endsWith('.block'))
      .map((name) => readFileSync(`${folder}/${name}`));
  await build();
  const streamed = contents();
  const command = { kind: 'deleteContainer', containerId: layout.idOf(0) } as const;
  await node.command(command, () => layout.reportOf(0) === undefined);
  await layout.build(0, { replicas: [node.ref], layouts: [] });
  equal(streamed.length, 4);
  ok(contents().every((bytes, n) => bytes.equals(streamed[n]!)));
});

test('a batch puts pieces into a pack as an upload does, and they are durable', async () => {
  await using cluster = await Datanodes.start(1, { settings: { packBytes: 16 * MIB } });
  const { node, layout, blocks, build } = await allButFirst(cluster, { k: 6, m: 1 }, [1920 * KIB]);
  await build();
  deepEqual(readdirSync(node.containerDirectory(layout.idOf(0))).sort(), ['1.pack', 'manifest']);
  await node.cutPower()();
  await node.start();
  await assertWhole(cluster, layout, blocks);
});

test('the packs of `k` sources are each read whole, before any of their records', async (t) => {
  await using cluster = await Datanodes.start(1);
  const { node, layout, build } = await allButFirst(cluster, { k: 2, m: 2 }, [KIB, 200 * KIB]);
  const reads = t.mock.method(OpenFiles.prototype, 'read').mock;
  await build();
  const wholeReads = [1, 2, 3].flatMap((index) => {
    const pack = `${node.containerDirectory(layout.idOf(index))}/1.pack`;
    const own = reads.calls.map((call) => call.arguments).filter(([path]) => path === pack);
    const isWhole = own.map(([, buffer, at]) => at === 0 && buffer.length >= statSync(pack).size);
    return isWhole.flatMap((is, n) => (is ? [n] : []));
  });
  deepEqual(wholeReads, [0, 0]);
});

test('a bad sector in a part of a pack that no row names fails no rebuild', async () => {
  await using cluster = await Datanodes.start(1);
  const { node, layout, blocks, build } = await allButFirst(cluster, { k: 2, m: 1 }, [200 * KIB]);
  node.lossy.badSectors.set(`${node.containerDirectory(layout.idOf(1))}/1.pack`, 0);
  await build();
  await assertWhole(cluster, layout, blocks);
});

test('a missing shard needs no lists only if `k` others are intact (O-54c)', async (t) => {
  await using cluster = await Datanodes.start(1);
  const { node, layout, blocks, build } = await allButFirst(cluster, { k: 2, m: 1 }, [MIB]);
  const loseFirst = async (): Promise<void> => {
    const folder = node.containerDirectory(layout.idOf(0));
    await node.stop();
    rmSync(folder, { recursive: true });
    await node.start();
  };
  await build();
  await loseFirst();
  const listings = t.mock.method(SourceLists.prototype, 'hasLostBlock').mock;
  await build();
  equal(listings.callCount(), 0);
  await assertWhole(cluster, layout, blocks);

  await loseFirst();
  const command = { kind: 'deleteContainer', containerId: layout.idOf(2) } as const;
  await node.command(command, () => layout.reportOf(2) === undefined);
  // The third shard gets rows without bytes.
  await layout.build(2, { replicas: [], layouts: [layout.located([0, 2])] });
  const refusal = 'its missing disk may have pieces that the other shards lack';
  const others = { replicas: [], layouts: [layout.located([0])] };
  await layout.build(0, others, () => failuresOf(node).includes(refusal));
  equal(layout.reportOf(0), undefined);
});

for (const fault of ['a flipped bit', 'a bad sector']) {
  for (const [kind, piece] of [
    ['data', 0],
    ['parity', 2],
  ] as const) {
    test(`${fault} in a source gives no wrong ${kind}, and is reported`, async () => {
      await using cluster = await Datanodes.start(1);
      const code = { k: 2, m: 2 };
      const { node, layout, blocks, build } = await allButFirst(cluster, code, [KIB, MIB]);
      const { localId } = blocks.findLast((one) => shardIndexOf(code, one.localId, piece) === 0)!;
      // Each range is bad in one source, so that any choice of two meets a fault.
      for (const index of [1, 2, 3]) {
        const [id, name, offset] = [layout.idOf(index), `${localId}.block`, index * 100 * KIB];
        if (fault === 'a flipped bit') node.flipBit(id, name, offset);
        else node.lossy.badSectors.set(`${node.containerDirectory(id)}/${name}`, offset);
      }
      await build();
      await until('a report', () => [1, 2, 3].some((index) => layout.reportOf(index)?.isCorrupt));
      node.lossy.badSectors.clear();
      for (const index of fault === 'a flipped bit' ? [1, 2, 3] : []) {
        node.flipBit(layout.idOf(index), `${localId}.block`, index * 100 * KIB);
      }
      await assertWhole(cluster, layout, blocks);
    });
  }
}

test('a block that one source has deleted, and those after it, are still rebuilt', async () => {
  await using cluster = await Datanodes.start(1);
  const { node, layout, blocks, build } = await allButFirst(cluster, { k: 2, m: 2 }, [MIB]);
  await node.deleteBlocks(layout.idOf(3), [blocks[1]!.localId]);
  await build();
  await assertWhole(cluster, layout, blocks);
  equal(layout.reportOf(0)?.deletionSequence, 0);
});
