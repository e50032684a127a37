import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { Gate } from 'kontiki/testing';
import type { BlockRef, Pipeline } from '../model/blocks.js';
import { Datanodes, KIB, MIB, type TestNode, until } from './datanodes.test-support.js';

async function writeEachKind(cluster: Datanodes, pipeline: Pipeline): Promise<BlockRef[]> {
  return [
    await cluster.write(pipeline, 1, 4 * KIB),
    await cluster.write(pipeline, 1, MIB + 5, 'raft'),
    await cluster.write(pipeline, 1, MIB + 5, 'stream'),
    await cluster.write(pipeline, 1, 4 * KIB),
  ];
}

/** Heartbeats flush the index. Without them it is behind the log, for up to a second. */
async function silenceScm(nodes: readonly TestNode[]): Promise<void> {
  for (const node of nodes) node.intervalMs = 600_000;
  await until('the last heartbeats', () => nodes.every((node) => node.isSilenced));
}

test('every acknowledged block survives a power failure of all members', async () => {
  await using cluster = await Datanodes.start(3);
  const pipeline = await cluster.pipeline();
  const blocks = [await cluster.write(pipeline, 1, KIB)];
  for (const [length, path] of [
    [4 * KIB, 'raft'],
    [MIB + 5, 'raft'],
    [MIB + 5, 'stream'],
  ] as const) {
    await until('a leader', () => cluster.nodes.some((n) => n.pipeline(pipeline.id)?.isLeader));
    await silenceScm(cluster.nodes);
    blocks.push(await cluster.write(pipeline, 1, length, path));
    await Promise.all(cluster.nodes.map((node) => node.cutPower()).map((finish) => finish()));
    for (const node of cluster.nodes.toReversed()) await node.start();
    await cluster.assertStored(blocks);
  }
  for (const node of cluster.nodes) equal(node.replicas.get(1)?.isCorrupt, undefined);
});

test('without syncWrites, a snapshot is durable and lost bytes are reported', async () => {
  await using cluster = await Datanodes.start(1, { settings: { syncWrites: false } });
  const node = cluster.node(0);
  const pipeline = await cluster.pipeline();
  const kept = await writeEachKind(cluster, pipeline);
  await node.divisionOf(pipeline)?.takeSnapshot(1, 0);
  const gate = new Gate();
  gate.close();
  node.lossy.intercept = (operation, path) =>
    operation === 'sync' && /\.(pack|block)$/.test(path) ? gate.pass() : undefined;
  const lost = await writeEachKind(cluster, pipeline);
  const finish = node.cutPower();
  gate.open();
  await finish();
  await node.start();
  await cluster.assertStored(kept);
  await until('the replay', () => node.replicas.get(1)?.blockCount === 8);
  equal(node.replicas.get(1)?.isCorrupt, true);
  for (const block of lost) await rejects(cluster.read(node, block), { reason: 'Corrupt' });
});

test('a deleted block is revived neither by a replay nor by a late write', async () => {
  await using cluster = await Datanodes.start(2);
  const [leader, follower] = [cluster.node(0), cluster.node(1)];
  const pipeline = await cluster.pipeline();
  await follower.deleteBlocks(1, [1, 2, 3], pipeline);
  const blocks = await writeEachKind(cluster, pipeline);
  await leader.deleteBlocks(1, [1, 2, 3], pipeline);
  await Promise.all(cluster.nodes.map((node) => node.cutPower()).map((finish) => finish()));
  for (const node of [follower, leader]) await node.start();
  await cluster.assertStored(blocks.slice(3));
  for (const block of blocks.slice(0, 3)) {
    const late = cluster.client.writeBlock({ ...block, pipeline }, [cluster.bytesOf(block)]);
    await rejects(late, { reason: 'ContainerClosed', message: /is deleted/ });
    for (const node of cluster.nodes) {
      await rejects(cluster.read(node, block), { reason: 'NoSuchBlock' });
    }
  }
  for (const node of cluster.nodes) {
    equal(node.replicas.get(1)?.blockCount, 1);
    await until('no block files', () => node.filesOf(1).every((name) => name.endsWith('.pack')));
  }
});

test('a new leader truncates a write that only the old one has stored', async () => {
  await using cluster = await Datanodes.start(3, { client: { writeTimeoutMs: 600_000 } });
  const old = cluster.node(0);
  const others = cluster.nodes.slice(1);
  const pipeline = await cluster.pipeline();
  const blocks = [await cluster.write(pipeline, 1, KIB)];
  await cluster.assertStored(blocks);
  // The disks of the others hang. If they were stopped first, the leader could step down before
  // the writes arrive.
  const gate = new Gate();
  gate.close();
  for (const { lossy } of others) lossy.intercept = () => gate.pass();
  const controller = new AbortController();
  const { signal } = controller;
  const doomed = [KIB, 300 * KIB].map((length, n) => {
    const block = { containerId: 1, localId: 100 + n, pipeline };
    return rejects(cluster.client.writeBlock(block, [Buffer.alloc(length)], { signal }));
  });
  await until('both writes', () => (old.last?.bytesWritten ?? 0) === 302 * KIB);
  controller.abort();
  await Promise.all(doomed);
  await old.stop();
  const finishes = others.map((node) => node.cutPower());
  gate.open();
  await Promise.all(finishes.map((finish) => finish()));
  for (const node of others) await node.start();
  for (let n = 0; n < 4; n++) blocks.push(await cluster.write(pipeline, 1, KIB));
  await old.start();
  await cluster.assertStored(blocks);
  await cluster.closeContainer(pipeline, 1);
  equal(old.replicas.get(1)?.blockCount, 5);
  await until('no block file', () => !old.filesOf(1).includes('101.block'));
});

test('sealing applies entries that were not known to be committed', async () => {
  await using cluster = await Datanodes.start(2);
  const [leader, follower] = [cluster.node(0), cluster.node(1)];
  const pipeline = await cluster.pipeline();
  await cluster.assertStored([await cluster.write(pipeline, 1, KIB)]);
  await silenceScm([follower]);
  const blocks = await writeEachKind(cluster, pipeline);
  const finish = follower.cutPower();
  const term = leader.divisionOf(pipeline)?.currentTerm;
  await leader.stop();
  await finish();
  await follower.start();
  await follower.closePipeline(pipeline, [1, 2]);
  const logEnd = { term, index: blocks.at(-1)?.commitSequenceId };
  for (const containerId of [1, 2]) {
    equal(follower.replicas.get(containerId)?.state, 'sealed');
    deepEqual(follower.replicas.get(containerId)?.logEnd, logEnd);
  }
  await cluster.assertStored(blocks, [follower]);
  equal(existsSync(`${follower.directory}/raft/${pipeline.id}`), false);
  const isClosed = () => follower.replicas.get(1)?.state === 'closed';
  await follower.command({ kind: 'finalizeContainer', containerId: 1 }, isClosed);
});

for (const fault of ['removed', 'corrupt']) {
  test(`a member whose log is ${fault} reports it, and claims no complete replica`, async () => {
    const raft = { 'raft.server.log.segment.size.max': '200' };
    await using cluster = await Datanodes.start(1, { raft });
    const node = cluster.node(0);
    const [broken, intact] = [await cluster.pipeline(), await cluster.pipeline()];
    const blocks = await writeEachKind(cluster, broken);
    await node.stop();
    const directory = `${node.directory}/raft/${broken.id}`;
    if (fault === 'removed') rmSync(directory, { recursive: true });
    for (const name of fault === 'corrupt' ? readdirSync(`${directory}/current`) : []) {
      const path = `${directory}/current/${name}`;
      if (name.startsWith('log_')) writeFileSync(path, readFileSync(path).fill(7, 0, 20));
    }
    await node.start();
    match(node.pipeline(broken.id)?.failure ?? '', /its log/);
    await node.closePipeline(broken, [1, 2]);
    equal(node.replicas.get(1)?.state, 'sealed');
    equal(node.replicas.get(1)?.logEnd, undefined);
    equal(node.replicas.has(2), false);
    await cluster.assertStored([...blocks, await cluster.write(intact, 3, KIB)]);
  });
}

test('a container whose directory is gone is not created again', async () => {
  await using cluster = await Datanodes.start(1);
  const node = cluster.node(0);
  const pipeline = await cluster.pipeline();
  await writeEachKind(cluster, pipeline);
  await node.stop();
  rmSync(node.containerDirectory(1), { recursive: true });
  await node.start();
  match(node.pipeline(pipeline.id)?.failure ?? '', /container 1/);
  await rejects(cluster.write(pipeline, 1, KIB), { reason: 'Unavailable' });
  await node.closeAndWriteOff(pipeline, [1], node.disks[0]!);
  equal(node.replicas.size, 0);
});

test('a follower that needs bytes which are gone fails its pipeline', async () => {
  const settings = { followerCacheBytes: 0, fetchTimeoutMs: 100 };
  await using cluster = await Datanodes.start(3, { settings });
  const late = cluster.node(2);
  const pipeline = await cluster.pipeline();
  await cluster.assertStored([await cluster.write(pipeline, 1, KIB)]);
  await late.stop();
  const gone = await cluster.write(pipeline, 1, MIB, 'raft');
  for (const node of cluster.nodes.slice(0, 2)) await node.deleteBlocks(1, [gone.localId]);
  await late.start();
  await until('the failure', () => late.pipeline(pipeline.id)?.failure?.includes('no other'));
  await late.closePipeline(pipeline, [1]);
  const replica = late.replicas.get(1);
  equal(replica?.blockCount, 1);
  ok((replica?.logEnd?.index ?? Infinity) < gone.commitSequenceId);
});

test('the log is purged, and a restart needs only its tail', async () => {
  const raft = {
    'raft.server.log.segment.size.max': '1KB',
    'raft.server.log.purge.gap': '1',
    'raft.server.snapshot.auto.trigger.threshold': '20',
  };
  await using cluster = await Datanodes.start(1, { raft, settings: { packBytes: 8 * KIB } });
  const node = cluster.node(0);
  const pipeline = await cluster.pipeline();
  await silenceScm([node]);
  const blocks: BlockRef[] = [];
  for (let n = 0; n < 50; n++) blocks.push(await cluster.write(pipeline, 1, KIB));
  await until('a purge', async () => (await node.divisionOf(pipeline)?.readLog())?.[0]?.index);
  await node.cutPower()();
  await node.start();
  await cluster.assertStored(blocks);
  equal(node.replicas.get(1)?.blockCount, 50);
});
