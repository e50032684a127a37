import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { appendFileSync, cpSync, existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { MessagePool } from 'kontiki/internal';
import { GrowingBlock } from '../../client/data/growing-block.js';
import type { BlockRef, Pipeline } from '../../model/blocks.js';
import { type Chunk, chunkOf } from '../../model/checksums.js';
import { shardIndexOf } from '../../model/pieces.js';
import { Command, createRequest } from '../../proto/datanode-types.js';
import { gather, readCoded } from '../../rpc/datanode/coded-reads.js';
import { matchesWriter } from '../../rpc/datanode/decoded-reads.js';
import { overwriteReturnedBuffers } from '../../rpc/loans.test-support.js';
import { Datanodes, KIB, MIB, until } from '../datanodes.test-support.js';
import {
  assertReadable,
  failuresOf,
  RS_2_1,
  replicated,
  TestShardSet,
} from './shards.test-support.js';

test('blocks around each boundary read back after any losses that the code allows', async () => {
  await using cluster = await Datanodes.start(3);
  const layout = new TestShardSet(cluster, { k: 3, m: 2 }, 1);
  const pipeline = await layout.open();
  const edges = [16 * KIB, 64 * KIB, 192 * KIB, 240 * KIB].flatMap((n) => [n - 1, n, n + 1]);
  const losses = layout.indexes.flatMap((a) => layout.indexes.slice(a).map((b) => [a, b]));
  for (const length of [1, ...edges, 7 * MIB + 5]) {
    const block = await cluster.write(pipeline, 1, length);
    const bytes = cluster.bytesOf(block);
    for (const lost of [[], ...losses]) {
      const [start, end] = length > MIB ? [2 * MIB + 7, 3 * MIB] : [0, length];
      const read = await layout.read(block, lost, start, end);
      ok(read.equals(bytes.subarray(start, end)), `${length} bytes without the shards ${lost}`);
    }
    if (length <= 128 * KIB) continue;
    await rejects(layout.read(block, [0, 1, 2]), { reason: 'Unavailable', message: /rs-3-2/ });
  }
});

test('a reader that assumes another layout for the same ids gets no bytes (O-51)', async () => {
  await using cluster = await Datanodes.start(1);
  const layout = new TestShardSet(cluster, RS_2_1, 1);
  const pipeline = await layout.open();
  const own = layout.located();
  const access = { connect: cluster.client.connect.bind(cluster.client) };
  const others = [
    { ...own, firstId: own.firstId + 1 },
    { ...own, m: 2, holders: [...own.holders, []] },
  ];
  for (const length of [KIB, KIB, KIB, MIB, MIB, MIB]) {
    const block = await cluster.write(pipeline, 1, length);
    for (const other of others) {
      const parts = readCoded(access, other, block, { start: 0, end: length });
      await rejects(gather(parts, length), /not the shard that the reader assumes/);
    }
  }
});

test('pieces that arrive side by side in reused buffers are stored as they were sent', async () => {
  await using cluster = await Datanodes.start(3);
  const layout = new TestShardSet(cluster, RS_2_1, 1);
  const pipeline = await layout.open();
  const lengths = [9 * MIB, 9 * MIB, 8 * MIB, 8 * MIB, 200 * KIB, 200 * KIB];
  const blocks = await Promise.all(lengths.map((length) => cluster.write(pipeline, 1, length)));
  await assertReadable(cluster, layout, blocks);
});

test('a replaced disk is missed only for the shards that had pieces', async () => {
  await using cluster = await Datanodes.start(3);
  const [used, empty] = [
    new TestShardSet(cluster, RS_2_1, 1),
    new TestShardSet(cluster, RS_2_1, 100),
  ];
  await cluster.write(await used.open(), 1, MIB);
  await empty.open();
  const node = cluster.node(0);
  await node.stop();
  rmSync(node.disks[0]!, { recursive: true });
  mkdirSync(node.disks[0]!);
  await node.start();
  const [finding] = await node.role!.findings();
  ok(finding?.what.includes('lacks 1 container of'), finding?.what);
  ok(finding.next.endsWith('The disk now at that path stays in use'));
});

test('a key that uses the start of a block reads it, and one of another block fails', async () => {
  await using cluster = await Datanodes.start(3);
  const layout = new TestShardSet(cluster, RS_2_1, 1);
  const block = await cluster.write(await layout.open(), 1, 900 * KIB);
  const start = { ...block, length: 600 * KIB };
  for (const lost of [[], [0], [1], [2]]) {
    ok((await layout.read(start, lost)).equals(cluster.bytesOf(block).subarray(0, 600 * KIB)));
  }
  await rejects(layout.read({ ...block, digest: 5 }), { reason: 'Corrupt' });
  await rejects(layout.read({ ...block, length: 901 * KIB }), { reason: 'NoSuchBlock' });
  const asBlock = { ...block, containerId: layout.idOf(0), length: 10 };
  await rejects(cluster.read(layout.nodeOf(0), asBlock), { reason: 'NoSuchBlock' });
});

test('acknowledged pieces survive a power failure, which closes their shards', async () => {
  await using cluster = await Datanodes.start(3);
  const layout = new TestShardSet(cluster, RS_2_1, 1);
  const pipeline = await layout.open();
  const blocks = [await cluster.write(pipeline, 1, MIB), await cluster.write(pipeline, 1, 300)];
  for (const finish of cluster.nodes.map((node) => node.cutPower())) await finish();
  for (const node of cluster.nodes) await node.start();
  await assertReadable(cluster, layout, blocks);
  await rejects(cluster.write(pipeline, 1, 300), { reason: 'ContainerClosed' });
});

test('a write fails if one shard refuses it, and a shard refuses a wrong piece', async () => {
  await using cluster = await Datanodes.start(3);
  const layout = new TestShardSet(cluster, RS_2_1, 1);
  const pipeline = await layout.open();
  const data = Buffer.from('piece');
  const chunk = chunkOf(0, data);
  const send = (change: object) => {
    const request = createRequest(Command.WriteChunk, layout.idOf(0), 300);
    Object.assign(
      request,
      { chunk, data, chunks: [chunk], whole: { length: 5, digest: 1 } },
      change,
    );
    return cluster.client.connect(layout.nodeOf(0).ref).call(request, undefined);
  };
  await rejects(send({ data: Buffer.from('peace') }), /fails its checksums/);
  await rejects(send({ whole: { length: 6, digest: 1 } }), /has the wrong length/);
  await rejects(send({}), /lacks its block's checksums/);
  await layout.nodeOf(1).deleteBlocks(layout.idOf(1), [1]);
  await rejects(cluster.write(pipeline, 1, 100), /has committed or deleted the block 1/);
  await layout.close([2]);
  await rejects(cluster.write(pipeline, 1, 100), { reason: 'ContainerClosed' });
});

test('a replica becomes shards, is retired, and is built again from two of them', async () => {
  await using cluster = await Datanodes.start(3);
  const { blocks, layout, sources } = await replicated(cluster);
  for (const index of layout.indexes) await layout.build(index, sources);
  await assertReadable(cluster, layout, blocks);
  const [first, { origin }] = [cluster.node(0), layout];
  const retire = {
    kind: 'retireContainer',
    containerId: 1,
    origin,
    kept: layout.holdings,
  } as const;
  await first.command(retire, () => !first.replicas.has(1));
  const from = { replicas: [], layouts: [layout.located([1])] };
  const build = {
    kind: 'buildContainer',
    containerId: 1,
    origin,
    sources: from,
    stamp: 1,
  } as const;
  await first.command(build, () => first.replicas.has(1));
  await cluster.assertStored(blocks, [first]);
});

test('a build gives back the buffers that it was lent, and none too early', async (t) => {
  await using cluster = await Datanodes.start(1);
  const { blocks, layout, sources } = await replicated(cluster);
  const returned = overwriteReturnedBuffers(t);
  const { mock } = t.mock.method(MessagePool.prototype, 'lend');
  for (const index of [0, 1]) await layout.build(index, sources);
  await layout.build(2, { replicas: [], layouts: [layout.located([2])] });
  ok(mock.callCount() > 10);
  ok(returned.count >= mock.callCount(), `${returned.count} of ${mock.callCount()} came back`);
  await assertReadable(cluster, layout, blocks);
});

test('a shard is durable before its manifest names its blocks', async () => {
  await using cluster = await Datanodes.start(3);
  const pipeline = await cluster.pipeline([cluster.node(0)]);
  await cluster.write(pipeline, 1, 200 * KIB);
  await cluster.closeContainer(pipeline, 1);
  const layout = new TestShardSet(cluster, RS_2_1, 1, pipeline.id);
  const steps: string[] = [];
  layout.nodeOf(1).lossy.intercept = (operation, path) => {
    if (path.includes('/manifest')) steps.push('manifest');
    else if (path.endsWith('.pack')) steps.push(operation);
  };
  await layout.build(1, { replicas: [cluster.node(0).ref], layouts: [] });
  deepEqual([...new Set(steps)], ['write', 'sync', 'manifest']);
});

test('a replica is not retired for a shard that is corrupt, or that lacks a block', async () => {
  await using cluster = await Datanodes.start(3);
  const { blocks, layout, sources } = await replicated(cluster);
  for (const index of layout.indexes) await layout.build(index, sources);
  const [first, { origin }] = [cluster.node(0), layout];
  const retire = {
    kind: 'retireContainer',
    containerId: 1,
    origin,
    kept: layout.holdings,
  } as const;
  layout.nodeOf(1).flipBit(layout.idOf(1), `${blocks[3]!.localId}.block`, 9);
  await first.command(retire, () => layout.reportOf(1)?.isCorrupt);
  await layout.build(1, sources);
  equal(layout.reportOf(1)?.isCorrupt, undefined);
  await layout.nodeOf(2).deleteBlocks(layout.idOf(2), [blocks[0]!.localId]);
  await first.deleteBlocks(1, [999]);
  const count = first.heartbeats.length;
  await first.command(
    retire,
    () => first.heartbeats.length > count + 150 || !first.replicas.has(1),
  );
  equal(first.replicas.get(1)?.blockCount, 4);
});

test('two shards with different bad blocks repair each other', async () => {
  await using cluster = await Datanodes.start(3);
  const layout = new TestShardSet(cluster, RS_2_1, 1);
  const pipeline = await layout.open();
  const blocks = [await cluster.write(pipeline, 1, MIB), await cluster.write(pipeline, 1, MIB)];
  await layout.close();
  for (const [n, { localId }] of blocks.entries()) {
    const [node, containerId] = [layout.nodeOf(n), layout.idOf(n)];
    node.flipBit(containerId, `${localId}.block`, 70_000);
    await cluster.client.listBlocks(node.ref, { containerId, localId }, { limit: 9, verify: true });
    await until('the corruption is reported', () => layout.reportOf(n)?.isCorrupt);
  }
  for (const n of [0, 1]) await layout.build(n, { replicas: [], layouts: [layout.located()] });
  deepEqual([layout.reportOf(0)?.isCorrupt, layout.reportOf(1)?.isCorrupt], [undefined, undefined]);
  await assertReadable(cluster, layout, blocks);
});

test('too few answers build nothing, and an undecodable block leaves a corrupt shard', async () => {
  await using cluster = await Datanodes.start(3);
  const { blocks, layout, sources } = await replicated(cluster);
  for (const index of [0, 1]) await layout.build(index, sources);
  const target = layout.nodeOf(2);
  const from = (without: number[]) => ({ replicas: [], layouts: [layout.located(without)] });
  await layout.build(2, from([1]), () => failuresOf(target).length > 0);
  ok(/too few sources answer/.test(failuresOf(target)[0]!));
  equal(layout.reportOf(2), undefined);
  const bad = blocks.pop()!;
  layout.nodeOf(0).flipBit(layout.idOf(0), `${bad.localId}.block`, 1);
  await layout.build(2, from([2]), () => layout.reportOf(2));
  deepEqual([layout.reportOf(2)?.isCorrupt, layout.reportOf(2)?.blockCount], [true, 4]);
  await assertReadable(cluster, layout, blocks);
  equal(shardIndexOf(layout.shard, bad.localId, 2), 0);
  await rejects(layout.read(bad), { reason: 'Corrupt' });
});

test('a build takes a piece that no shard has from what its node has set aside', async () => {
  await using cluster = await Datanodes.start(3);
  const layout = new TestShardSet(cluster, RS_2_1, 1);
  const pipeline = await layout.open();
  const blocks: BlockRef[] = [];
  for (const _ of layout.indexes) blocks.push(await cluster.write(pipeline, 1, 700 * KIB));
  await layout.close();
  const [node, id] = [layout.nodeOf(0), layout.idOf(0)];
  const [own, aside] = ['containers', 'set-aside'].map((name) => `${node.disks[0]}/${name}/${id}`);
  cpSync(own!, aside!, { recursive: true });
  for (const { localId } of blocks) {
    for (const n of [0, 1]) layout.nodeOf(n).flipBit(layout.idOf(n), `${localId}.block`, 70_000);
    renameSync(`${aside}/${localId}.block`, `${aside}/${localId}.block.2`);
    cpSync(`${own}/${localId}.block`, `${aside}/${localId}.block`);
  }
  for (const n of [0, 1]) {
    const from = { containerId: layout.idOf(n), localId: 0 };
    await cluster.client.listBlocks(layout.nodeOf(n).ref, from, { limit: 9, verify: true });
    await until('the corruption is reported', () => layout.reportOf(n)?.isCorrupt);
  }
  for (const n of [0, 1]) await layout.build(n, { replicas: [], layouts: [layout.located()] });
  deepEqual([layout.reportOf(0)?.isCorrupt, layout.reportOf(1)?.isCorrupt], [undefined, undefined]);
  await assertReadable(cluster, layout, blocks);
});

test('a shard that gets a block goes back to the deletions of its sources', async () => {
  await using cluster = await Datanodes.start(3);
  const { blocks, layout, sources } = await replicated(cluster);
  await layout.build(1, sources);
  await layout.nodeOf(1).deleteBlocks(layout.idOf(1), [blocks[0]!.localId]);
  await layout.build(1, sources);
  deepEqual([layout.reportOf(1)?.blockCount, layout.reportOf(1)?.deletionSequence], [4, 0]);
});

test('an index from before a conversion adopts the shards by their manifests (O-57)', async () => {
  await using cluster = await Datanodes.start(3);
  const { blocks, layout, sources } = await replicated(cluster);
  const others = [cluster.node(1), cluster.node(2)];
  for (const node of others) {
    await node.stop();
    cpSync(`${node.directory}/index`, `${node.directory}/old`, { recursive: true });
    await node.start();
  }
  for (const index of layout.indexes) await layout.build(index, sources);
  for (const node of others) {
    await node.stop();
    rmSync(`${node.directory}/index`, { recursive: true });
    cpSync(`${node.directory}/old`, `${node.directory}/index`, { recursive: true });
  }
  const damaged = cluster.node(2).containerDirectory(layout.idOf(2));
  appendFileSync(`${damaged}/manifest`, '7\n');
  for (const node of others) await node.start();
  deepEqual([layout.reportOf(1)?.blockCount, layout.reportOf(2)], [4, undefined]);
  for (const block of blocks) ok((await layout.read(block, [2])).equals(cluster.bytesOf(block)));
  ok(existsSync(damaged));
  deepEqual(await cluster.node(2).role?.unaccounted(), [damaged]);
});

test("a range is checked against the writer's checksums that lie within it", () => {
  const bytes = Buffer.from(Array.from({ length: 50_000 }, (_, n) => n % 251));
  // The second chunk starts at no multiple of what a checksum covers.
  const chunks: Chunk[] = [chunkOf(0, bytes.subarray(0, 100)), chunkOf(100, bytes.subarray(100))];
  const check = (start: number, end: number, flipped?: number): boolean => {
    const copy = Buffer.from(bytes);
    if (flipped !== undefined) copy[flipped]! ^= 1;
    return matchesWriter(chunks, start, copy.subarray(start, end));
  };
  deepEqual([check(0, 50_000), check(50, 40_000), check(49_990, 50_000)], [true, true, true]);
  deepEqual(
    [check(0, 100, 99), check(50, 20_000, 100), check(40_000, 50_000, 49_999)],
    [false, false, false],
  );
});

/** Gives the next part only when the test says so. */
function arriving(cluster: Datanodes, pipeline: Pipeline, localId: number, length: number) {
  const [growing, bytes] = [new GrowingBlock(), randomBytes(length)];
  const block = { containerId: 1, localId, pipeline };
  const written = cluster.client.streamBlock(block, growing, growing.signal, length);
  let sent = 0;
  const sendUpTo = async (end: number) => {
    for (; sent < end; sent = Math.min(end, sent + 700 * KIB + 1)) {
      growing.add(bytes.subarray(sent, Math.min(end, sent + 700 * KIB + 1)));
      await setTimeout(1);
    }
  };
  return { growing, bytes, written, sendUpTo };
}

test('a block is coded while it arrives, at any length', async () => {
  await using cluster = await Datanodes.start(3);
  for (const [n, code] of [RS_2_1, { k: 3, m: 2 }, { k: 1, m: 1 }].entries()) {
    const layout = new TestShardSet(cluster, code, 1);
    const pipeline = await layout.open();
    const lengths = [100, 2 * MIB, 4 * MIB + 1, 6 * MIB + 5, 8 * MIB, 13 * MIB - 1];
    for (const [localId, length] of lengths.entries()) {
      const one = arriving(cluster, pipeline, 10 * n + localId + 1, length);
      await one.sendUpTo(length);
      one.growing.end();
      const block = (await one.written)!;
      for (const lost of layout.indexes) {
        ok((await layout.read(block, [lost])).equals(one.bytes), `${length} without ${lost}`);
      }
    }
  }
});

test('pieces are written before their source ends, but committed only if it is whole', async () => {
  await using cluster = await Datanodes.start(3);
  const layout = new TestShardSet(cluster, RS_2_1, 1);
  const pipeline = await layout.open();
  const hasFile = (localId: number, piece: number) => {
    const index = shardIndexOf(RS_2_1, localId, piece);
    const folder = `${layout.nodeOf(index).disks[0]}/containers/${layout.idOf(index)}`;
    return existsSync(`${folder}/${localId}.block`);
  };
  const failed = arriving(cluster, pipeline, 1, 12 * MIB);
  await failed.sendUpTo(3 * MIB);
  await until('the first piece', () => hasFile(1, 0));
  await failed.sendUpTo(12 * MIB);
  await until('the parity', () => hasFile(1, 2));
  await setTimeout(200);
  failed.growing.abandon();
  await rejects(failed.written, { reason: 'Unavailable' });

  const short = arriving(cluster, pipeline, 2, 12 * MIB);
  await short.sendUpTo(12 * MIB - 1);
  short.growing.end();
  equal(await short.written, undefined);
  for (const index of layout.indexes) {
    const from = { containerId: layout.idOf(index), localId: 0 };
    const options = { limit: 10, verify: false };
    deepEqual(await cluster.client.listBlocks(layout.nodeOf(index).ref, from, options), []);
  }
});
