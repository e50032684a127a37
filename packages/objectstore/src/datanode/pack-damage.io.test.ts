/** A single replica keeps every block whose bytes are still in one of its packs. */
import { deepEqual, ok, rejects } from 'node:assert/strict';
import { cpSync, existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { Database } from '../db/database.js';
import { Datanodes, KIB, logged, until } from './datanodes.test-support.js';
import { RECORD_HEADER_BYTES } from './storage/pack-records.js';

/** Three blocks that only the log and the pack know of, on a node that has lost its power. */
async function unapplied(settings = {}) {
  const cluster = await Datanodes.start(1, { settings });
  const [node, pipeline] = [cluster.node(0), await cluster.pipeline()];
  await cluster.write(pipeline, 1, KIB);
  await until('the report', () => node.replicas.get(1)?.blockCount === 1);
  const [index, earlier] = [`${node.directory}/index`, `${node.directory}/earlier`];
  cpSync(index, earlier, { recursive: true });
  const blocks = [];
  for (let n = 0; n < 3; n++) blocks.push(await cluster.write(pipeline, 1, KIB));
  await node.cutPower()();
  rmSync(index, { recursive: true });
  renameSync(earlier, index);
  const path = `${node.containerDirectory(1)}/1.pack`;
  const isCorrupt = () => until('the report', () => node.replicas.get(1)?.isCorrupt);
  const dispose = () => cluster[Symbol.asyncDispose]();
  return { cluster, node, pipeline, blocks, path, isCorrupt, [Symbol.asyncDispose]: dispose };
}

test('a broken header in a pack hides no later block from a restart', async () => {
  await using bed = await unapplied();
  const { cluster, node, blocks, path } = bed;
  const at = RECORD_HEADER_BYTES + KIB;
  writeFileSync(path, readFileSync(path).fill(0, at, at + RECORD_HEADER_BYTES));
  await node.start();
  await bed.isCorrupt();
  await until('the log is applied', () => node.replicas.get(1)?.blockCount === 4);
  await cluster.assertStored(blocks.slice(1));
});

for (const finder of ['a repair', 'a compaction']) {
  test(`${finder} finds the blocks of a pack that was away at a restart`, async () => {
    const compactionDelayMs = finder === 'a repair' ? 600_000 : 1;
    await using bed = await unapplied({ compactionDelayMs });
    const { cluster, node, pipeline, blocks, path } = bed;
    const pack = readFileSync(path);
    rmSync(path);
    await node.start();
    await bed.isCorrupt();
    await until('the log is applied', () => node.replicas.get(1)?.blockCount === 4);
    writeFileSync(path, pack);
    await cluster.closeContainer(pipeline, 1);
    if (finder === 'a repair') {
      const command = { kind: 'syncContainer', containerId: 1, sources: [node.ref] } as const;
      await node.command(command, () => node.replicas.get(1)?.isCorrupt !== true);
    } else await node.deleteBlocks(1, [99]);
    const isReadable = () => cluster.read(node, blocks[2]!).then(Boolean, () => false);
    await until('the blocks are found', isReadable);
    for (const block of blocks) deepEqual(await cluster.read(node, block), cluster.bytesOf(block));
  });
}

for (const finder of ['a repair', 'a compaction']) {
  test(`${finder} finds the block behind a broken header`, async () => {
    const compactionDelayMs = finder === 'a repair' ? 600_000 : 1;
    await using bed = await unapplied({ compactionDelayMs });
    const { cluster, node, pipeline, blocks, path } = bed;
    const at = RECORD_HEADER_BYTES + KIB;
    writeFileSync(path, readFileSync(path).fill(0, at, at + RECORD_HEADER_BYTES));
    await node.start();
    await until('the log is applied', () => node.replicas.get(1)?.blockCount === 4);
    await bed.isCorrupt();
    await cluster.closeContainer(pipeline, 1);
    if (finder === 'a repair') {
      const command = { kind: 'syncContainer', containerId: 1, sources: [node.ref] } as const;
      await node.command(command, () => node.replicas.get(1)?.isCorrupt !== true);
    } else await node.deleteBlocks(1, [1, 3, 4]);
    const isReadable = () => cluster.read(node, blocks[0]!).then(Boolean, () => false);
    await until('the block is found', isReadable);
    deepEqual(await cluster.read(node, blocks[0]!), cluster.bytesOf(blocks[0]!));
  });
}

test('a copy whose pack is removed meanwhile is made again', async () => {
  await using cluster = await Datanodes.start(2, { settings: { diskCheckMs: 600_000 } });
  const [source, node] = [cluster.node(0), cluster.node(1)];
  const pipeline = await cluster.pipeline([source]);
  const blocks = [];
  // More than are copied at a time.
  for (let n = 0; n < 20; n++) blocks.push(await cluster.write(pipeline, 1, KIB));
  await cluster.closeContainer(pipeline, 1);
  const { fs } = node.lossy;
  node.lossy.intercept = async (operation, path) => {
    const pack = `${path}/1.pack`;
    if (operation !== 'sync' || path !== node.containerDirectory(1) || !existsSync(pack)) return;
    node.lossy.intercept = () => undefined;
    await fs.unlink(pack);
  };
  const command = { kind: 'syncContainer', containerId: 1, sources: [source.ref] } as const;
  await node.command(command, () => node.replicas.get(1)?.state === 'closed');
  await node.stop();
  await node.start();
  for (const block of blocks) deepEqual(await cluster.read(node, block), cluster.bytesOf(block));
});

test('an fsync that fails after its disk has failed keeps the old pack at a restart', async () => {
  await using cluster = await Datanodes.start(1, { settings: { diskCheckMs: 20 } });
  const [node, pipeline] = [cluster.node(0), await cluster.pipeline()];
  for (let n = 0; n < 4; n++) await cluster.write(pipeline, 1, 4 * KIB);
  await cluster.closeContainer(pipeline, 1);
  const [disk = ''] = node.disks;
  node.lossy.intercept = async (operation, path) => {
    if (operation !== 'sync' || !path.endsWith('/2.pack')) return;
    node.lossy.intercept = () => undefined;
    renameSync(disk, `${disk}.away`);
    await until('the failure', () => logged.some((line) => line.includes(`${disk} is not used`)));
    throw Object.assign(new Error('EIO: i/o error'), { code: 'EIO' });
  };
  const deletions = [{ sequence: 1, localIds: [1, 2, 3] }];
  const hasFailed = () => node.heartbeats.at(-1)?.disks[0]?.failure;
  await node.command({ kind: 'deleteBlocks', containerId: 1, deletions }, hasFailed);
  await node.stop();
  renameSync(`${disk}.away`, disk);
  await node.start();
  // This starts another compaction.
  await node.command(
    { kind: 'deleteBlocks', containerId: 1, deletions: [{ sequence: 2, localIds: [99] }] },
    () => node.replicas.get(1)?.deletionSequence === 2,
  );
  const heard = node.heartbeats.length;
  await until('some heartbeats', () => node.heartbeats.length > heard + 10);
  deepEqual([node.replicas.get(1)?.isCorrupt, node.filesOf(1)], [true, ['1.pack', '2.pack']]);
});

test('a container takes no write after a failed fsync, also after a restart', async () => {
  await using cluster = await Datanodes.start(1);
  const [node, pipeline] = [cluster.node(0), await cluster.pipeline()];
  const stored = await cluster.write(pipeline, 1, KIB);
  node.lossy.intercept = (operation, path) => {
    if (operation !== 'sync' || !path.endsWith('.block')) return;
    throw Object.assign(new Error('EIO: i/o error'), { code: 'EIO' });
  };
  // The client repeats it until the node is back.
  const refused = rejects(cluster.write(pipeline, 1, 600 * KIB), /an fsync has failed/);
  await until('the failure', () => node.heartbeats.at(-1)?.disks[0]?.failure);
  await node.stop();
  node.lossy.intercept = () => undefined;
  await node.start();
  await refused;
  await cluster.assertStored([stored]);
});

test('a crash in a repair does not make the node forget the corruption that it found', async () => {
  await using cluster = await Datanodes.start(2);
  const [source, node] = [cluster.node(0), cluster.node(1)];
  const pipeline = await cluster.pipeline([source]);
  await cluster.write(pipeline, 1, KIB);
  await cluster.closeContainer(pipeline, 1);
  const command = { kind: 'syncContainer', containerId: 1, sources: [source.ref] } as const;
  await node.command(command, () => node.replicas.get(1)?.state === 'closed');
  node.flipBit(1, '1.pack', 100);
  let restore: (() => Promise<void>) | undefined;
  node.lossy.intercept = (operation, path) => {
    if (operation === 'write' && path.endsWith('.pack')) restore ??= node.cutPower();
  };
  await node.command(command, () => restore);
  await restore?.();
  node.lossy.intercept = () => undefined;
  const heard = node.heartbeats.length;
  await node.start();
  await until('some heartbeats', () => node.heartbeats.length > heard + 3);
  deepEqual(node.replicas.get(1)?.isCorrupt, true);
});

for (const [name, size] of [
  ['1.pack', KIB],
  ['2.block', 600 * KIB],
] as const) {
  test(`a start rewrites the logged bytes of ${name}, whose fsync may have failed`, async (t) => {
    await using cluster = await Datanodes.start(1);
    const [node, pipeline] = [cluster.node(0), await cluster.pipeline()];
    await cluster.write(pipeline, 1, KIB);
    // The log has the entry, and the index lacks its row.
    const flush = t.mock.method(Database.prototype, 'flush', async () => undefined);
    const block = await cluster.write(pipeline, 1, size);
    await node.cutPower()();
    flush.mock.restore();
    const written: string[] = [];
    node.lossy.intercept = (operation, path) => void (operation === 'write' && written.push(path));
    await node.start();
    await cluster.assertStored([block]);
    ok(written.includes(`${node.containerDirectory(1)}/${name}`));
  });
}
