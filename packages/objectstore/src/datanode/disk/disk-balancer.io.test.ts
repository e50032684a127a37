import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { cpSync, existsSync, readdirSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import type { BlockRef } from '../../model/blocks.js';
import { Datanodes, KIB, MIB, type TestNode, until } from '../datanodes.test-support.js';

const settings = { diskCheckMs: 20, packBytes: 4 * KIB };

/** A node with closed containers on its first disk, and a new second disk. */
async function withNewDisk(cluster: Datanodes, containers: number) {
  const node = cluster.node(0);
  const pipeline = await cluster.pipeline();
  const blocks: BlockRef[] = [];
  for (let id = 1; id <= containers; id++) {
    for (const length of [KIB, 300 * KIB]) blocks.push(await cluster.write(pipeline, id, length));
    await cluster.closeContainer(pipeline, id);
  }
  await node.closePipeline(pipeline);
  await node.stop();
  node.disks.push(`${node.directory}/disk1`);
  return { node, blocks, first: node.disks[0]! };
}

const countsOf = ({ disks }: TestNode): number[] =>
  disks.map((disk) => readdirSync(`${disk}/containers`).length);
const untilCounts = (node: TestNode, counts: number[]) =>
  until(`${counts} containers`, () => `${countsOf(node)}` === `${counts}`);

async function someChecks(node: TestNode): Promise<void> {
  const count = node.heartbeats.length;
  await until('some heartbeats', () => node.heartbeats.length > count + 10);
}

test('a new disk gets its share, unless the store is frozen (O-42)', async () => {
  await using cluster = await Datanodes.start(1, {
    settings: { ...settings, diskCapacityBytes: 2 * MIB },
  });
  const { node, blocks } = await withNewDisk(cluster, 4);
  node.isFrozen = true;
  await node.start();
  await someChecks(node);
  deepEqual(countsOf(node), [4, 0]);
  node.isFrozen = false;
  await untilCounts(node, [2, 2]);
  await someChecks(node);
  equal(node.metric('moved'), 2 * 301 * KIB);
  await cluster.assertStored(blocks);
});

test('a power failure at any fsync of a move leaves the container on one disk (O-42)', async () => {
  await using cluster = await Datanodes.start(1, { settings });
  const { node, blocks } = await withNewDisk(cluster, 1);
  await node.start();
  let steps = 0;
  for (let isDone = false; !isDone; steps++) {
    const [from, to] = countsOf(node)[0] === 1 ? node.disks : node.disks.toReversed();
    let restore: (() => Promise<void>) | undefined;
    let left = steps;
    node.lossy.intercept = (operation, path) => {
      const isOfMove = operation === 'sync' && /\/(incoming|containers)/.test(path);
      if (isOfMove && left-- === 0) restore = node.cutPower();
    };
    node.isFrozen = false;
    await node.role!.setDiskEmptying(to!, false);
    await node.role!.setDiskEmptying(from!, true);
    await until('the move', () => node.metric('moved') > 0 && !existsSync(`${from}/containers/1`));
    await someChecks(node);
    node.lossy.intercept = () => undefined;
    isDone = restore === undefined;
    await (restore ?? node.cutPower())();
    node.isFrozen = true;
    await node.start();
    await cluster.assertStored(blocks);
    await until(
      'the former folder is gone',
      async () => (await node.role!.unaccounted()).length === 0,
    );
    const holding = node.disks.filter((disk) => existsSync(`${disk}/containers/1/1.pack`));
    equal(holding.length, 1, `step ${steps}`);
    for (const disk of node.disks.filter((one) => one !== holding[0])) {
      // The simulated power failure leaves empty folders.
      rmSync(`${disk}/containers/1`, { recursive: true, force: true });
    }
  }
  ok(steps > 5, `${steps} steps`);
});

test('a corrupt container stays where it is, and is reported', async () => {
  // A failed move is a finding for 15 checks of the disks.
  await using cluster = await Datanodes.start(1, { settings: { ...settings, diskCheckMs: 500 } });
  const { node, first } = await withNewDisk(cluster, 2);
  node.flipBit(1, '2.block', 5);
  await node.start();
  await node.role!.setDiskEmptying(first, true);
  await untilCounts(node, [1, 1]);
  await until('the report', () => node.replicas.get(1)?.isCorrupt);
  equal(node.role!.describeDisk(first).containersLeft, 1);
  // The move fails only after it has removed its copy, which may be later than the report.
  const failure = async () =>
    (await node.role!.findings()).find(({ code }) => code === 'DiskMoveFailed');
  await until('the failure', failure);
  const { what, fields } = (await failure())!;
  match(what, /cannot move container 1 .* fails its checksum/);
  equal(fields?.containerId, 1);
  await rejects(node.role!.setDiskEmptying(node.disks[1]!, true), /no working disk besides/);
  await rejects(node.role!.setDiskEmptying('/none', true), /has no disk at \/none/);
});

test('an index from before a move finds the container on its new disk', async () => {
  await using cluster = await Datanodes.start(1, { settings });
  const { node, blocks, first } = await withNewDisk(cluster, 1);
  const index = `${node.directory}/index`;
  cpSync(index, `${index}-old`, { recursive: true });
  await node.start();
  await node.role!.setDiskEmptying(first, true);
  await untilCounts(node, [0, 1]);
  await node.stop();
  rmSync(index, { recursive: true });
  cpSync(`${index}-old`, index, { recursive: true });
  await node.start();
  await cluster.assertStored(blocks);
  deepEqual(await node.role!.unaccounted(), []);
});

test('a scrub on demand finds bit rot, goes on after a restart, and can be cancelled', async () => {
  await using cluster = await Datanodes.start(1, { settings });
  const { node } = await withNewDisk(cluster, 3);
  node.settings = { ...node.settings, syncBytesPerSecond: KIB };
  await node.start();
  await node.role!.scrubber.request();
  await node.role!.scrubber.cancel();
  deepEqual(Object.keys(node.role!.scrubber.status), ['verifiedSinceMs']);
  await node.role!.scrubber.request();
  const { startedMs, totalBytes } = node.role!.scrubber.status.running!;
  equal(totalBytes, 3 * 301 * KIB);
  await node.cutPower()();
  node.flipBit(2, '4.block', 5);
  node.settings = { ...node.settings, syncBytesPerSecond: 64 * MIB };
  await node.start();
  await until('the end of the scrub', () => node.role!.scrubber.status.last);
  const { last, running, verifiedSinceMs } = node.role!.scrubber.status;
  deepEqual([last?.startedMs, last?.corrupt, last?.absent, running], [startedMs, 1, 0, undefined]);
  ok(verifiedSinceMs! >= startedMs);
  await until('the report', () => node.replicas.get(2)?.isCorrupt);
});
