import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { Datanodes, KIB, type TestNode, until } from '../datanodes.test-support.js';

/** The disk of a replica is away, a copy is made on its mount point, and the disk is back. */
async function hideCopy(cluster: Datanodes) {
  const [node, source] = [cluster.node(0), cluster.node(1)];
  const [disk = ''] = node.disks;
  const pipeline = await cluster.pipeline([node]);
  // The copy lacks the first record, so its others are at other places.
  await cluster.write(pipeline, 1, KIB);
  const blocks = [];
  for (const size of [4 * KIB, 8 * KIB, KIB * KIB]) {
    blocks.push(await cluster.write(pipeline, 1, size));
  }
  await cluster.closeContainer(pipeline, 1);
  await node.deleteBlocks(1, [1]);
  const copy = async (from: typeof node, to: typeof node) => {
    const command = { kind: 'syncContainer', containerId: 1, sources: [from.ref] } as const;
    await to.command(command, () => to.replicas.get(1)?.state === 'closed');
  };
  await copy(node, source);
  const mount = async (name: string, former: string) => {
    await node.stop();
    await node.lossy.fs.rename(disk, `${disk}.${former}`);
    await node.lossy.fs.rename(`${disk}.${name}`, disk);
    await node.start();
  };
  mkdirSync(`${disk}.point`);
  await mount('point', 'first');
  await copy(source, node);
  return { node, disk, blocks, mount };
}

test('a write-off takes the folder that the lost copy had replaced (O-13)', async () => {
  await using cluster = await Datanodes.start(2);
  const { node, disk, blocks, mount } = await hideCopy(cluster);
  await mount('first', 'point');
  deepEqual(await node.role?.unaccounted(), [node.containerDirectory(1)]);
  equal(await node.role?.writeOffDisk(disk), 1);
  deepEqual(await node.role?.unaccounted(), []);
  await node.cutPower()();
  await node.start();
  for (const block of blocks) deepEqual(await cluster.read(node, block), cluster.bytesOf(block));
  equal(node.replicas.get(1)?.isCorrupt, undefined);
});

test('an adopted folder is made durable, and a block that is cut short is lacking', async () => {
  await using cluster = await Datanodes.start(2);
  const { node, disk, blocks, mount } = await hideCopy(cluster);
  await mount('first', 'point');
  const { fs } = node.lossy;
  for (const name of node.filesOf(1)) {
    const path = `${node.containerDirectory(1)}/${name}`;
    const bytes = readFileSync(path).subarray(0, 100 * KIB);
    await fs.unlink(path);
    await fs.syncDirectory(node.containerDirectory(1));
    const file = await fs.open(path, 'w');
    await file.writev([bytes], 0).finally(() => file.close());
  }
  await node.role?.writeOffDisk(disk);
  await until('the report', () => node.replicas.has(1));
  const reports = node.heartbeats.flatMap(({ replicas }) => replicas);
  equal(reports[0]?.isCorrupt, true);
  await node.cutPower()();
  await node.start();
  deepEqual(await cluster.read(node, blocks[0]!), cluster.bytesOf(blocks[0]!));
});

test('a start takes the folder of a container that is written off (O-13)', async () => {
  await using cluster = await Datanodes.start(2);
  const { node, disk, blocks, mount } = await hideCopy(cluster);
  mkdirSync(`${disk}.new`);
  await mount('new', 'point');
  equal(await node.role?.writeOffDisk(disk), 1);
  await mount('first', 'new');
  for (const block of blocks) deepEqual(await cluster.read(node, block), cluster.bytesOf(block));
});

test('a block that the earlier folder lacks is restored when the copy returns', async () => {
  await using cluster = await Datanodes.start(2);
  const { node, disk, blocks, mount } = await hideCopy(cluster);
  rmSync(`${disk}.first/containers/1/1.pack`);
  await mount('first', 'point');
  await node.role?.writeOffDisk(disk);
  await until('the report', () => node.replicas.get(1)?.isCorrupt);
  await node.stop();
  node.disks.push(`${disk}.point`);
  await node.start();
  await node.role?.restoreBlocks(1);
  await node.role?.removeUnaccounted(`${disk}.point/containers/1`);
  await node.cutPower()();
  await node.start();
  for (const block of blocks) deepEqual(await cluster.read(node, block), cluster.bytesOf(block));
});

for (const [fault, inject] of Object.entries({
  'a lost file': (node: TestNode) => rmSync(`${node.containerDirectory(1)}/1.pack`),
  'a flipped bit': (node: TestNode) => node.flipBit(1, '4.block', 500 * KIB),
})) {
  test(`a replaced folder stays until it has repaired ${fault} of its copy (O-13)`, async () => {
    await using cluster = await Datanodes.start(2);
    const { node, disk, blocks } = await hideCopy(cluster);
    const former = `${disk}.first/containers/1`;
    await node.stop();
    inject(node);
    node.disks.push(`${disk}.first`);
    await node.start();
    await until('the report', () => node.replicas.get(1)?.isCorrupt);
    deepEqual(await node.role?.unaccounted(), [former]);
    const command = { kind: 'syncContainer', containerId: 1, sources: [node.ref] } as const;
    await node.command(command, () => !existsSync(former));
    for (const block of blocks) deepEqual(await cluster.read(node, block), cluster.bytesOf(block));
  });
}

test('a repair takes an earlier folder that was away during the write-off (O-29)', async () => {
  await using cluster = await Datanodes.start(2);
  const { node, disk, blocks, mount } = await hideCopy(cluster);
  await mount('first', 'point');
  const folder = node.containerDirectory(1);
  renameSync(folder, `${disk}.moved`);
  await node.role?.writeOffDisk(disk);
  renameSync(`${disk}.moved`, folder);
  await node.role?.restoreBlocks(1);
  for (const block of blocks) deepEqual(await cluster.read(node, block), cluster.bytesOf(block));
});

test('a folder without any block of a container does not take its place', async () => {
  await using cluster = await Datanodes.start(2);
  const { node, disk, blocks, mount } = await hideCopy(cluster);
  const folder = `${disk}.first/containers/1`;
  rmSync(`${folder}/4.block`);
  writeFileSync(`${folder}/1.pack`, 'of another history');
  await mount('first', 'point');
  await node.role?.writeOffDisk(disk);
  ok((await node.role?.unaccounted())?.includes(node.containerDirectory(1)));
  await mount('point', 'first');
  for (const block of blocks) deepEqual(await cluster.read(node, block), cluster.bytesOf(block));
});

test('a write-off does without an earlier folder that was moved away', async () => {
  await using cluster = await Datanodes.start(2);
  const { node, disk, mount } = await hideCopy(cluster);
  await mount('first', 'point');
  renameSync(node.containerDirectory(1), `${disk}.moved`);
  equal(await node.role?.writeOffDisk(disk), 1);
  equal(await node.role?.writeOffDisk(disk), 0);
});

test('a write-off names an earlier folder that it cannot read, and can be repeated', async () => {
  await using cluster = await Datanodes.start(2);
  const { node, disk, blocks, mount } = await hideCopy(cluster);
  await mount('first', 'point');
  mkdirSync(`${node.containerDirectory(1)}/7.pack`);
  await rejects(node.role!.writeOffDisk(disk), {
    reason: 'PreconditionFailed',
    message: /containers\/1 may have blocks of a lost disk, and cannot be used: EISDIR.*repeat/,
  });
  rmSync(`${node.containerDirectory(1)}/7.pack`, { recursive: true });
  equal(await node.role?.writeOffDisk(disk), 1);
  for (const block of blocks) deepEqual(await cluster.read(node, block), cluster.bytesOf(block));
});

for (const [which, name, offset] of [
  ['another start', '4.block', 0],
  ['another end', '4.block', KIB * KIB - 1],
  ['the id of a packed block', '2.block', 0],
] as const) {
  test(`an orphan with ${which} is set aside, and outlives its block (O-13)`, async () => {
    await using cluster = await Datanodes.start(2);
    const { node, disk, mount } = await hideCopy(cluster);
    const other = readFileSync(`${disk}.first/containers/1/4.block`);
    other[offset]! ^= 1;
    writeFileSync(`${disk}.first/containers/1/${name}`, other);
    await mount('first', 'point');
    await node.role?.writeOffDisk(disk);
    await node.deleteBlocks(1, [2, 4]);
    ok(other.equals(readFileSync(`${disk}/set-aside/1/${name}`)));
  });
}
