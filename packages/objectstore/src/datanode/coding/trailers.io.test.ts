/** Pieces whose checksums are in their trailers (O-50c, O-50d). */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { cpSync, readFileSync, rmSync, statSync, truncateSync } from 'node:fs';
import { test } from 'node:test';
import { digestOf } from '../../model/checksums.js';
import { Command, createRequest } from '../../proto/datanode-types.js';
import { pieceRefOf } from '../../rpc/datanode/local-blocks.js';
import { Datanodes, KIB, MIB, type TestOptions, until } from '../datanodes.test-support.js';
import { assertReadable, RS_2_1, replicated, TestShardSet } from './shards.test-support.js';

/** The shards that have these pieces of block 1. */
const [PARITY, FIRST, SECOND] = [0, 1, 2];

/** One node with an open shard set that has blocks of these lengths. */
async function written(lengths: readonly number[], options: TestOptions = {}) {
  const cluster = await Datanodes.start(1, options);
  const node = cluster.node(0);
  const set = new TestShardSet(cluster, RS_2_1, 1);
  const pipeline = await set.open();
  const blocks = [];
  for (const length of lengths) blocks.push(await cluster.write(pipeline, 1, length));
  return {
    ...{ cluster, node, set, pipeline, blocks },
    pathOf: (index, name = '1.block') => `${node.containerDirectory(set.idOf(index))}/${name}`,
    list(index, verify, isBrief = false) {
      const from = { containerId: set.idOf(index), localId: 0 };
      return cluster.client.listBlocks(node.ref, from, { limit: 99, verify, isBrief });
    },
    rebuild: (index) => set.build(index, { replicas: [], layouts: [set.located([index])] }),
    untilCorrupt: (index) => until('a report', () => set.reportOf(index)?.isCorrupt),
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

test('trailers wait for the level, and a shard has pieces of both kinds', async () => {
  await using one = await written([MIB], { level: 3 });
  const { cluster, node, set, pipeline, blocks, pathOf } = one;
  node.role.raiseLevel(4);
  blocks.push(await cluster.write(pipeline, 1, MIB));
  equal(statSync(pathOf(0)).size, MIB / 2);
  ok(statSync(pathOf(0, '2.block')).size > MIB / 2);
  await node.stop();
  await node.start();
  await assertReadable(cluster, set, blocks);
});

test("lists and GetBlock have the writer's checksums, over several pages", async () => {
  await using one = await written([5 * MIB, ...Array(53).fill(257 * KIB)]);
  const listed = await one.list(PARITY, false);
  deepEqual(
    listed.map(({ whole }) => whole.chunks && digestOf(whole.chunks)),
    one.blocks.map(({ localId, digest }) => (localId % 3 === 2 ? undefined : digest)),
  );
  const request = createRequest(Command.GetBlock, one.set.idOf(PARITY), 1);
  const { block } = await one.node.role.reads.call(request, undefined);
  deepEqual(block.whole, listed[0].whole);
});

test('a brief list reads no trailer, unless it is to verify', async () => {
  await using one = await written([MIB]);
  one.node.flipBit(one.set.idOf(PARITY), '1.block', MIB / 2 + 50);
  const [{ whole }] = await one.list(PARITY, false, true);
  deepEqual([whole.length, whole.digest], [MIB, one.blocks[0].digest]);
  equal(one.node.metric('corruptions'), 0);
  ok((await one.list(PARITY, true, true))[0].corruption);
});

test('a short range is read by the trailer, and a whole piece without it', async () => {
  await using one = await written([5 * MIB]);
  const { cluster, node, set, blocks } = one;
  const lengthsOf = async (start, end) => {
    const block = pieceRefOf(set.shard, blocks[0], 0);
    return (await node.role.reads.place({ block, start, end })).slices.map((slice) => slice[1]);
  };
  deepEqual(await lengthsOf(MIB + 5, MIB + 9), [16 * KIB]);
  deepEqual(await lengthsOf(256 * KIB, MIB), [MIB]);
  deepEqual(await lengthsOf(256 * KIB + 1, MIB), [768 * KIB]);
  node.flipBit(set.idOf(FIRST), '1.block', 2.5 * MIB + 50);
  await assertReadable(cluster, set, blocks);
  equal(node.metric('corruptions'), 0);
  const range = await set.read(blocks[0], [PARITY], MIB - 5, MIB + 9);
  deepEqual(range, cluster.bytesOf(blocks[0]).subarray(MIB - 5, MIB + 9));
  await one.untilCorrupt(FIRST);
});

test('a scrub finds a broken trailer, and a rebuild writes the same one again', async () => {
  await using one = await written([5 * MIB + 1]);
  const before = readFileSync(one.pathOf(PARITY));
  await one.set.close();
  one.node.flipBit(one.set.idOf(PARITY), '1.block', before.length - 20);
  await one.node.role.scrubber.request();
  await one.untilCorrupt(PARITY);
  ok((await one.list(PARITY, true))[0].corruption);
  await one.rebuild(PARITY);
  ok(readFileSync(one.pathOf(PARITY)).equals(before));
  equal((await one.list(PARITY, true))[0].corruption, undefined);
});

test('the inventory finds a trailer that is cut off', async () => {
  await using one = await written([MIB]);
  await one.node.stop();
  truncateSync(one.pathOf(SECOND), statSync(one.pathOf(SECOND)).size - 1);
  await one.node.start();
  await one.untilCorrupt(SECOND);
});

test('compaction moves a piece with its trailer, and not without', async () => {
  await using one = await written([300 * KIB, 300 * KIB, 300 * KIB]);
  const { node, set } = one;
  await set.close();
  node.flipBit(set.idOf(PARITY), '1.pack', 160 * KIB + 80);
  for (const index of [PARITY, FIRST]) await node.deleteBlocks(set.idOf(index), [2, 3]);
  await until('the compaction', () => `${node.filesOf(set.idOf(FIRST))}` === '2.pack');
  equal((await one.list(FIRST, true))[0].corruption, undefined);
  deepEqual(node.filesOf(set.idOf(PARITY)), ['1.pack']);
});

test('pieces that are corrupt in different ranges of one slice repair each other', async () => {
  await using one = await written([512 * KIB + 1]);
  const { cluster, node, set, blocks } = one;
  await set.close();
  node.flipBit(set.idOf(FIRST), '1.block', 0);
  node.flipBit(set.idOf(PARITY), '1.block', 100 * KIB);
  for (const index of [FIRST, PARITY]) await one.list(index, true);
  for (const n of [FIRST, PARITY]) await set.build(n, { replicas: [], layouts: [set.located()] });
  await assertReadable(cluster, set, blocks);
});

test("an orphan's trailer has the checksums that the other pieces have lost", async () => {
  await using one = await written([MIB]);
  const { cluster, node, set, blocks, pathOf } = one;
  const containerId = set.idOf(FIRST);
  await set.close();
  cpSync(pathOf(FIRST), `${node.disks[0]}/set-aside/${containerId}/1.block`);
  await node.command({ kind: 'deleteContainer', containerId }, () => !set.reportOf(FIRST));
  truncateSync(pathOf(PARITY));
  for (const index of [FIRST, PARITY]) await one.rebuild(index);
  await assertReadable(cluster, set, blocks);
});

test('checksums that no trailer has any more are computed from the pieces', async () => {
  await using one = await written([3 * MIB]);
  const { cluster, node, set, blocks, pathOf } = one;
  const containerId = set.idOf(FIRST);
  await set.close();
  await node.command({ kind: 'deleteContainer', containerId }, () => !set.reportOf(FIRST));
  truncateSync(pathOf(PARITY), 1.5 * MIB);
  for (const index of [FIRST, PARITY]) await one.rebuild(index);
  for (const index of set.indexes) equal((await one.list(index, true))[0].corruption, undefined);
  await assertReadable(cluster, set, blocks);
});

test('a piece is restored from an orphan, and stays corrupt without its trailer', async () => {
  await using one = await written([MIB]);
  const { cluster, node, set, blocks, pathOf } = one;
  const orphanOf = (index) => `${node.disks[0]}/set-aside/${set.idOf(index)}/1.block`;
  await set.close();
  for (const index of [FIRST, SECOND]) cpSync(pathOf(index), orphanOf(index));
  truncateSync(orphanOf(SECOND), MIB / 2);
  for (const index of set.indexes) truncateSync(pathOf(index));
  for (const index of set.indexes) await one.list(index, true);
  for (const index of [SECOND, FIRST]) await one.rebuild(index);
  ok((await set.read(blocks[0])).equals(cluster.bytesOf(blocks[0])));
  deepEqual([set.reportOf(FIRST).isCorrupt, set.reportOf(SECOND).isCorrupt], [undefined, true]);
  equal((await one.list(FIRST, true))[0].corruption, undefined);
});

test('an index from before the upgrade gets the level with a manifest of version 2', async () => {
  await using cluster = await Datanodes.start(1, { level: 3 });
  const node = cluster.node(0);
  const { blocks, layout: set, sources } = await replicated(cluster);
  const [index, copy] = [`${node.directory}/index`, `${node.directory}/copy`];
  await set.build(0, sources);
  await node.stop();
  cpSync(index, copy, { recursive: true });
  await node.start();
  equal(node.role.level, 1);
  node.role.raiseLevel(4);
  for (const n of [1, 2]) await set.build(n, sources);
  const manifestOf = (n) => readFileSync(`${node.containerDirectory(set.idOf(n))}/manifest`);
  const versions = set.indexes.map((n) => /"formatVersion":(\d)/.exec(`${manifestOf(n)}`)[1]);
  deepEqual(versions, ['1', '2', '2']);
  await node.stop();
  rmSync(index, { recursive: true });
  cpSync(copy, index, { recursive: true });
  await node.start();
  equal(node.role.level, 4);
  await assertReadable(cluster, set, blocks);
});
