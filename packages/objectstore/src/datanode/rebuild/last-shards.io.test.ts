/** Rebuilds from fewer than `k` shards, which still have the whole of some small blocks. */
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { cpSync, renameSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import type { BlockRef } from '../../model/blocks.js';
import { shardIndexOf } from '../../model/pieces.js';
import {
  assertReadable,
  failuresOf,
  RS_2_1,
  replicated,
  TestShardSet,
} from '../coding/shards.test-support.js';
import { Datanodes, KIB, until } from '../datanodes.test-support.js';
import { RECORD_HEADER_BYTES } from '../storage/pack-records.js';

test('small blocks outlast their shards, and the others stay lost (O-54b, O-55e)', async () => {
  await using cluster = await Datanodes.start(3);
  const pipeline = await cluster.pipeline([cluster.node(0)]);
  const blocks: BlockRef[] = [];
  for (const length of [100, 100, 100, 300 * KIB, 300 * KIB, 300 * KIB]) {
    blocks.push(await cluster.write(pipeline, 1, length));
  }
  await cluster.closeContainer(pipeline, 1);
  const set = new TestShardSet(cluster, RS_2_1, 1, pipeline.id);
  const replicas = [cluster.node(0).ref];
  await set.build(0, { replicas, layouts: [] });
  await set.build(1, { replicas: [], layouts: [set.located([1, 2])] });
  await set.build(2, { replicas: [], layouts: [set.located([2])] });
  for (const index of [1, 2]) {
    deepEqual([set.reportOf(index)?.isCorrupt, set.reportOf(index)?.blockCount], [true, 6]);
  }
  // Piece 1 of a small block is empty, so the shard that has it has nothing of the block.
  const saved = blocks.filter(
    ({ localId, length }) => length === 100 && shardIndexOf(RS_2_1, localId, 1) !== 0,
  );
  equal(saved.length, 2);
  await assertReadable(cluster, set, saved);
  for (const block of blocks.filter((one) => !saved.includes(one))) {
    await rejects(set.read(block), { reason: 'Corrupt' });
  }
  for (const index of [1, 2]) await set.build(index, { replicas, layouts: [set.located()] });
  await assertReadable(cluster, set, blocks);
});

test('a shard that is away is not replaced while the others lack its pieces (O-54c)', async () => {
  await using cluster = await Datanodes.start(3);
  const { blocks, layout: set, sources } = await replicated(cluster);
  for (const index of [0, 1]) await set.build(index, sources);
  const node = set.nodeOf(1);
  const folder = node.containerDirectory(set.idOf(1));
  const restartAfterMove = async (from: string, to: string): Promise<void> => {
    await node.stop();
    renameSync(from, to);
    await node.start();
  };
  await restartAfterMove(folder, `${node.directory}/away`);
  await set.build(2, { replicas: [], layouts: [set.located([1, 2])] });
  const others = { replicas: [], layouts: [set.located([1])] };
  await set.build(1, others, () => failuresOf(node).length > 0);
  equal(failuresOf(node)[0], 'its missing disk may have pieces that the other shards lack');
  await restartAfterMove(`${node.directory}/away`, folder);
  await set.build(2, { replicas: [], layouts: [set.located()] });
  await assertReadable(cluster, set, blocks);
});

test('the folder of an abandoned rebuild supplies the pieces that the others lack', async () => {
  await using cluster = await Datanodes.start(3);
  const { blocks, layout: set, sources } = await replicated(cluster);
  const node = set.nodeOf(1);
  const [index, earlier] = [`${node.directory}/index`, `${node.directory}/earlier`];
  await node.stop();
  cpSync(index, earlier, { recursive: true });
  await node.start();
  for (const n of [0, 1]) await set.build(n, sources);
  await node.stop();
  // Such a folder has no manifest, and the block index has no row for it.
  rmSync(`${node.containerDirectory(set.idOf(1))}/manifest`);
  rmSync(index, { recursive: true });
  renameSync(earlier, index);
  await node.start();
  await set.build(1, { replicas: [], layouts: [set.located([1, 2])] });
  await set.build(2, { replicas: [], layouts: [set.located([2])] });
  await assertReadable(cluster, set, blocks);
});

test('a corrupt replica gets a small block back from one former shard (O-55b)', async () => {
  await using cluster = await Datanodes.start(3);
  const { blocks, layout: set, sources } = await replicated(cluster);
  const node = cluster.node(0);
  const parity = shardIndexOf(RS_2_1, blocks[0]!.localId, 2);
  await set.build(parity, sources);
  node.flipBit(1, '1.pack', RECORD_HEADER_BYTES + 10);
  await rejects(cluster.read(node, blocks[0]!), { reason: 'Corrupt' });
  await until('the corruption is reported', () => node.replicas.get(1)?.isCorrupt);
  const layouts = [set.located(set.indexes.filter((index) => index !== parity))];
  await node.command(
    { kind: 'syncContainer', containerId: 1, sources: [node.ref], layouts },
    () => node.replicas.get(1)?.isCorrupt !== true,
  );
  await cluster.assertStored(blocks, [node]);
});
