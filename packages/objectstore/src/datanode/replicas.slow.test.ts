import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import {
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { test } from 'node:test';
import type { BlockRef } from '../model/blocks.js';
import { Datanodes, KIB, MIB, type TestNode, until } from './datanodes.test-support.js';

function bytesIn(node: TestNode, containerId: number): number {
  const sizeOf = (name: string): number =>
    statSync(`${node.containerDirectory(containerId)}/${name}`, { throwIfNoEntry: false })?.size ??
    0;
  return node.filesOf(containerId).reduce((sum, name) => sum + sizeOf(name), 0);
}

function repair(
  node: TestNode,
  sources: readonly TestNode[],
  isDone: () => unknown,
): Promise<void> {
  const refs = sources.map(({ ref }) => ref);
  return node.command({ kind: 'syncContainer', containerId: 1, sources: refs }, isDone);
}

const isHealthy = (node: TestNode) => () =>
  node.replicas.get(1)?.state === 'closed' && node.replicas.get(1)?.isCorrupt === undefined;

/** Container 1, closed, with the small blocks 1 and 2 and the large blocks 3 and 4. */
async function fill(cluster: Datanodes, members: TestNode[]): Promise<BlockRef[]> {
  const pipeline = await cluster.pipeline(members);
  const blocks: BlockRef[] = [];
  for (const length of [KIB, KIB, MIB, 2 * MIB + 1]) {
    blocks.push(await cluster.write(pipeline, 1, length));
  }
  await cluster.closeContainer(pipeline, 1);
  return blocks;
}

test('deletion frees files and compacts packs, also across a power failure', async () => {
  await using cluster = await Datanodes.start(1, { settings: { packBytes: 32 * KIB } });
  const node = cluster.node(0);
  const pipeline = await cluster.pipeline();
  const blocks = [await cluster.write(pipeline, 1, MIB)];
  for (let n = 0; n < 40; n++) blocks.push(await cluster.write(pipeline, 1, 4 * KIB));
  const kept = blocks.filter(({ localId }) => localId % 4 === 0);
  const idsOf = (some: BlockRef[]) => some.map(({ localId }) => localId);
  await node.deleteBlocks(1, idsOf(blocks.filter((block) => !kept.includes(block))));
  await until('compaction', () => bytesIn(node, 1) === kept.length * (4 * KIB + 32));
  // The removals of the old packs are durable, as a file system may make them at any time.
  await node.lossy.fs.syncDirectory(node.containerDirectory(1));
  await node.cutPower()();
  await node.start();
  kept.push(await cluster.write(pipeline, 1, KIB));
  await cluster.assertStored(kept);
  await cluster.closeContainer(pipeline, 1);
  await node.deleteBlocks(1, idsOf(kept));
  await until('no files', () => node.filesOf(1).length === 0);
  deepEqual([node.replicas.get(1)?.usedBytes, node.last?.disks[0]?.usedBytes], [0, 0]);
  await node.command({ kind: 'deleteContainer', containerId: 1 }, () => !node.replicas.has(1));
  await until('no directory', () => !existsSync(node.containerDirectory(1)));
  await node.closePipeline(pipeline, [1]);
  equal(node.replicas.size, 0);
});

test('deletions apply only in order, and only from the current SCM leader', async () => {
  await using cluster = await Datanodes.start(1);
  const node = cluster.node(0);
  const blocks = await fill(cluster, [node]);
  const offer = (sequence: number): Promise<void> => {
    const count = node.heartbeats.length;
    const deletions = [{ sequence, localIds: [1] }];
    const command = { kind: 'deleteBlocks', containerId: 1, deletions } as const;
    return node.command(command, () => node.heartbeats.length > count + 3);
  };
  await offer(2);
  node.term = 0;
  await offer(1);
  equal(node.last?.isFullReport, true);
  await cluster.assertStored(blocks);
});

test('a read finds flipped bits, and a repair copies only the bad bytes', async () => {
  await using cluster = await Datanodes.start(2);
  const [bad, good] = [cluster.node(0), cluster.node(1)];
  const blocks = await fill(cluster, cluster.nodes);
  bad.flipBit(1, '1.pack', 100);
  bad.flipBit(1, '4.block', MIB + 5);
  rmSync(`${bad.containerDirectory(1)}/3.block`);
  await rejects(cluster.read(bad, blocks[0] as BlockRef), { reason: 'Corrupt' });
  await until('the report', () => bad.replicas.get(1)?.isCorrupt);
  const from = { containerId: 1, localId: 0 };
  const listed = await cluster.client.listBlocks(bad.ref, from, { limit: 9, verify: true });
  deepEqual(
    listed.map(({ corruption }) => corruption !== undefined),
    [true, false, true, true],
  );
  await repair(bad, [bad, good], isHealthy(bad));
  await cluster.assertStored(blocks);
  equal(bad.metric('copied'), KIB + 2 * MIB);
});

test('the scrubber finds a flipped bit, and asks to close the container', async () => {
  await using cluster = await Datanodes.start(1, { settings: { scrubIntervalMs: 20 } });
  const node = cluster.node(0);
  await cluster.write(await cluster.pipeline(), 1, KIB);
  await until('a scrub', () => node.metric('scrubbed') > 0);
  equal(node.replicas.get(1)?.isCorrupt, undefined);
  node.flipBit(1, '1.pack', 40);
  await until('the report', () => node.replicas.get(1)?.isCorrupt);
  deepEqual(node.last?.closeContainerIds, [1]);
});

test('a repair builds a missing replica from two corrupt ones, and updates another', async () => {
  await using cluster = await Datanodes.start(3);
  const [a, b, fresh] = [cluster.node(0), cluster.node(1), cluster.node(2)];
  const blocks = await fill(cluster, [a, b]);
  a.flipBit(1, '3.block', 0);
  b.flipBit(1, '4.block', 0);
  await repair(fresh, [a, b], isHealthy(fresh));
  await fresh.cutPower()();
  await fresh.start();
  await cluster.assertStored(blocks, [fresh]);
  await fresh.deleteBlocks(1, [1, 3]);
  // A source that has yet to delete blocks does not bring them back.
  await until('the report', () => a.replicas.get(1)?.isCorrupt);
  fresh.flipBit(1, '4.block', 0);
  await rejects(cluster.read(fresh, blocks[3] as BlockRef), { reason: 'Corrupt' });
  await until('the report', () => fresh.replicas.get(1)?.isCorrupt);
  await repair(fresh, [a], isHealthy(fresh));
  equal(fresh.replicas.get(1)?.blockCount, 2);
  await repair(a, [fresh], isHealthy(a));
  // This copy was ordered as the first release does, without an origin.
  const { origin: _, ...content } = a.replicas.get(1)!;
  deepEqual(content, fresh.replicas.get(1));
  equal(a.filesOf(1).includes('3.block'), false);
});

test('a block that no source has stays missing, and the replica corrupt', async () => {
  await using cluster = await Datanodes.start(2);
  const [source, fresh] = [cluster.node(0), cluster.node(1)];
  const [lost, ...others] = await fill(cluster, [source]);
  source.flipBit(1, '1.pack', 40);
  const failure = () => fresh.heartbeats.flatMap(({ failedSyncs }) => failedSyncs)[0];
  await repair(fresh, [source], failure);
  match(failure()?.message ?? '', /no source has an intact copy of block 1 /);
  equal(fresh.replicas.get(1)?.isCorrupt, true);
  await rejects(cluster.read(fresh, lost as BlockRef), { reason: 'Corrupt' });
  await cluster.assertStored(others, [fresh]);
});

test('a full disk refuses writes, and still reads, closes and deletes', async () => {
  await using cluster = await Datanodes.start(1, { settings: { diskCapacityBytes: MIB } });
  const node = cluster.node(0);
  const pipeline = await cluster.pipeline();
  const block = await cluster.write(pipeline, 1, MIB);
  for (const containerId of [1, 2]) {
    const write = cluster.write(pipeline, containerId, KIB);
    await rejects(write, { reason: 'ContainerClosed', message: /is full/ });
  }
  await until('the request to close', () => node.last?.closeContainerIds.includes(1));
  equal(node.last?.disks[0]?.freeBytes, 0);
  await cluster.closeContainer(pipeline, 1);
  await cluster.assertStored([block]);
  await node.deleteBlocks(1, [block.localId]);
  await cluster.assertStored([await cluster.write(pipeline, 2, KIB)]);
});

for (const code of ['ENOSPC', 'EIO']) {
  test(`a write that fails with ${code} is not acknowledged`, async () => {
    await using cluster = await Datanodes.start(1, { client: { writeTimeoutMs: 600_000 } });
    const node = cluster.node(0);
    const pipeline = await cluster.pipeline();
    const block = await cluster.write(pipeline, 1, KIB);
    node.lossy.intercept = (_operation, path) => {
      if (path.endsWith('.pack')) throw Object.assign(new Error(code), { code });
    };
    const write = rejects(cluster.write(pipeline, 1, KIB), { reason: 'Unavailable' });
    await until('the failure', () => node.pipeline(pipeline.id)?.failure);
    node.lossy.intercept = () => undefined;
    if (code === 'EIO') await node.closeAndWriteOff(pipeline, [1], node.disks[0]!);
    else await node.closePipeline(pipeline, [1]);
    await write;
    equal(node.last?.disks[0]?.failure, code === 'EIO' ? code : undefined);
    equal(node.replicas.get(1)?.logEnd?.index, code === 'EIO' ? undefined : block.commitSequenceId);
  });
}

test('containers are spread over the disks, and a wiped disk is replaced', async () => {
  await using cluster = await Datanodes.start(1, { disks: 2, settings: { diskCheckMs: 20 } });
  const node = cluster.node(0);
  const pipeline = await cluster.pipeline();
  const blocks = [await cluster.write(pipeline, 1, KIB), await cluster.write(pipeline, 2, KIB)];
  await node.stop();
  node.disks.reverse();
  await node.start();
  await cluster.assertStored(blocks);
  const [wiped] = node.last?.disks ?? [];
  deepEqual(
    node.last?.disks.map(({ usedBytes }) => usedBytes),
    [KIB, KIB],
  );
  // A removal would fail if the node wrote its mark meanwhile.
  renameSync(wiped!.path, `${wiped!.path}.away`);
  await until('the failure', () => node.last?.disks[0]?.failure);
  equal(node.replicas.size, 1);
  ok(node.pipeline(pipeline.id)?.failure);
  mkdirSync(wiped?.path ?? '');
  await until('a new disk', () => node.last?.disks[0]?.id !== wiped?.id);
  equal(node.last?.disks[0]?.failure, undefined);
  await node.closeAndWriteOff(pipeline, [1, 2], wiped!.path);
  equal(node.replicas.size, 1);
});

test('missing, foreign, repeated and unknown disks are reported and left alone', async () => {
  await using cluster = await Datanodes.start(2, { disks: 3 });
  const [node, other] = [cluster.node(0), cluster.node(1)];
  await node.stop();
  const [good = '', missing = '', newer = ''] = node.disks;
  rmSync(missing, { recursive: true });
  const identity = readFileSync(`${newer}/disk.json`, 'utf8');
  writeFileSync(`${newer}/disk.json`, identity.replace('"version":1', '"version":2'));
  symlinkSync(good, `${good}-link`);
  node.disks = [good, missing, newer, other.disks[0] ?? '', `${good}-link`, other.directory];
  await node.start();
  const failures = [/^$/, /missing/, /version 2/, /belongs to the node/, /same disk/, /not empty/];
  for (const [n, pattern] of failures.entries()) match(node.last?.disks[n]?.failure ?? '', pattern);
  equal(existsSync(missing), false);
});

test('a replica whose directory could not be made is repaired once that is possible', async () => {
  await using cluster = await Datanodes.start(2);
  const [source, node] = [cluster.node(0), cluster.node(1)];
  const blocks = await fill(cluster, [source]);
  node.lossy.intercept = (_operation, path) => {
    if (path.endsWith('/containers')) throw Object.assign(new Error('full'), { code: 'ENOSPC' });
  };
  const pipeline = await cluster.pipeline([node]);
  await node.closePipeline(pipeline, [1]);
  equal(node.replicas.get(1)?.state, 'sealed');
  node.lossy.intercept = () => undefined;
  await repair(node, [source], isHealthy(node));
  await cluster.assertStored(blocks, [node]);
});

test('a replica that is copied back right after its deletion stays', async () => {
  await using cluster = await Datanodes.start(2, { settings: { compactionDelayMs: 1000 } });
  const [source, node] = [cluster.node(0), cluster.node(1)];
  const blocks = await fill(cluster, [source]);
  await repair(node, [source], isHealthy(node));
  await node.command({ kind: 'deleteContainer', containerId: 1 }, () => !node.replicas.has(1));
  await until('no directory', () => !existsSync(node.containerDirectory(1)));
  await repair(node, [source], isHealthy(node));
  await node.deleteBlocks(1, [1, 2]);
  await until('compaction', () => node.metric('compactions') > 0);
  await cluster.assertStored(blocks.slice(2), [node]);
});
