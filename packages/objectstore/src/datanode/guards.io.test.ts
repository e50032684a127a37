/** Guards and flushes, each by itself. `test/mutants/exceptions.ts` relies on some of these. */
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import {
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { BackupReader, pagesOf } from '../db/backup-file.js';
import { ChecksumType } from '../proto/gen/datanode_pb.js';
import { machineFileSystem } from '../rpc/file-system.js';
import { Datanodes, KIB, logged, type TestNode, until } from './datanodes.test-support.js';
import { chunkInfo, OzoneClient, writeChunk } from './ozone-client.test-support.js';
import { BLOCKS } from './storage/rows.js';

test('a pack that is mostly live is not compacted', async () => {
  await using cluster = await Datanodes.start(1, { settings: { packBytes: 16 * KIB } });
  const node = cluster.node(0);
  const pipeline = await cluster.pipeline();
  for (let n = 0; n < 5; n++) await cluster.write(pipeline, 1, 4 * KIB);
  deepEqual(node.filesOf(1), ['1.pack', '2.pack']);
  await node.deleteBlocks(1, [1, 5]);
  await until('compaction', () => !node.filesOf(1).includes('2.pack'));
  deepEqual(node.filesOf(1), ['1.pack']);
});

test('a pack from an old copy of the disk keeps a block that is nowhere else', async () => {
  await using cluster = await Datanodes.start(1);
  const [node, pipeline] = [cluster.node(0), await cluster.pipeline()];
  const blocks = [];
  for (let n = 0; n < 4; n++) blocks.push(await cluster.write(pipeline, 1, 4 * KIB));
  const pathOf = (name: string) => `${node.containerDirectory(1)}/${name}`;
  const old = readFileSync(pathOf('1.pack'));
  await node.deleteBlocks(1, [1, 2, 3]);
  await until('compaction', () => `${node.filesOf(1)}` === '2.pack');
  await node.stop();
  rmSync(pathOf('2.pack'));
  writeFileSync(pathOf('1.pack'), old);
  await node.start();
  await node.deleteBlocks(1, [99]);
  const isReadable = () => cluster.read(node, blocks[3]!).then(Boolean, () => false);
  await until('the block is found', isReadable);
  await cluster.assertStored(blocks.slice(3));
});

test('a block is not written to a pack that was removed while it is open (O-3)', async () => {
  await using cluster = await Datanodes.start(1, { settings: { diskCheckMs: 600_000 } });
  const [node, pipeline] = [cluster.node(0), await cluster.pipeline()];
  await cluster.write(pipeline, 1, KIB);
  rmSync(`${node.containerDirectory(1)}/1.pack`);
  const block = await cluster.write(pipeline, 1, KIB);
  deepEqual(node.filesOf(1), ['2.pack']);
  await until('the report', () => node.replicas.get(1)?.isCorrupt);
  await cluster.assertStored([block]);
});

test('compaction keeps a pack if the one that took its blocks was removed', async () => {
  await using cluster = await Datanodes.start(1, { settings: { diskCheckMs: 600_000 } });
  const [node, pipeline] = [cluster.node(0), await cluster.pipeline()];
  const blocks = [];
  for (let n = 0; n < 4; n++) blocks.push(await cluster.write(pipeline, 1, 4 * KIB));
  node.lossy.intercept = (operation, path) => {
    if (operation === 'sync' && path.endsWith('/2.pack')) rmSync(path, { force: true });
  };
  await node.deleteBlocks(1, [1, 2, 3]);
  await until('the report', () => node.replicas.get(1)?.isCorrupt);
  const isReadable = () => cluster.read(node, blocks[3]!).then(Boolean, () => false);
  await until('the block is found', isReadable);
  deepEqual(node.filesOf(1), ['1.pack']);
});

test('an open container whose log is gone is not compacted (O-13)', async () => {
  await using cluster = await Datanodes.start(1, { settings: { compactionDelayMs: 600_000 } });
  const [node, pipeline] = [cluster.node(0), await cluster.pipeline()];
  await cluster.write(pipeline, 1, 4 * KIB);
  await node.deleteBlocks(1, [1]);
  const block = await cluster.write(pipeline, 1, KIB);
  await node.cutPower()();
  rmSync(`${node.directory}/raft`, { recursive: true });
  node.settings = { ...node.settings, compactionDelayMs: 1 };
  await node.start();
  await until('some heartbeats', () => node.heartbeats.length > 10);
  ok(readFileSync(`${node.containerDirectory(1)}/1.pack`).includes(cluster.bytesOf(block)));
});

test('a repair takes a block that no replica has from the files that were set aside', async () => {
  await using cluster = await Datanodes.start(2);
  const [source, node] = [cluster.node(0), cluster.node(1)];
  const pipeline = await cluster.pipeline([source]);
  const blocks = [
    await cluster.write(pipeline, 1, KIB),
    await cluster.write(pipeline, 1, KIB * KIB),
  ];
  await cluster.closeContainer(pipeline, 1);
  const folder = `${node.disks[0]}/set-aside/1`;
  // Two of the files cannot be read.
  for (const name of ['0.pack', '2.block.1']) mkdirSync(`${folder}/${name}`, { recursive: true });
  deepEqual(source.filesOf(1), ['1.pack', '2.block']);
  for (const name of source.filesOf(1)) {
    const path = `${source.containerDirectory(1)}/${name}`;
    copyFileSync(path, `${folder}/${name}.2`);
    source.flipBit(1, name, 100);
    copyFileSync(path, `${folder}/${name}`);
  }
  const command = { kind: 'syncContainer', containerId: 1, sources: [source.ref] } as const;
  await node.command(command, () => node.replicas.get(1)?.state === 'closed');
  for (const block of blocks) deepEqual(await cluster.read(node, block), cluster.bytesOf(block));
});

test('a repair goes on past a disk whose set-aside files cannot be listed', async () => {
  await using cluster = await Datanodes.start(2, { disks: 2 });
  const [source, node] = [cluster.node(0), cluster.node(1)];
  const pipeline = await cluster.pipeline([source]);
  const block = await cluster.write(pipeline, 1, KIB);
  await cluster.closeContainer(pipeline, 1);
  const pack = `${source.disks.find(holds)}/containers/1/1.pack`;
  const [unreadable, folder] = node.disks.map((disk) => `${disk}/set-aside/1`) as [string, string];
  mkdirSync(dirname(unreadable));
  writeFileSync(unreadable, 'not a folder');
  cpSync(pack, `${folder}/1.pack`);
  writeFileSync(pack, readFileSync(pack).fill(0));
  const command = { kind: 'syncContainer', containerId: 1, sources: [source.ref] } as const;
  await node.command(command, () => node.replicas.get(1)?.state === 'closed');
  deepEqual(await cluster.read(node, block), cluster.bytesOf(block));
});

test('a chunk without a checksum is durable when it is acknowledged', async () => {
  await using cluster = await Datanodes.start(1);
  const node = cluster.node(0);
  await using client = new OzoneClient(await cluster.pipeline());
  const data = randomBytes(KIB);
  await client.send(writeChunk(1, chunkInfo(0, data, ChecksumType.NONE)), data);
  await node.cutPower()();
  deepEqual(readFileSync(`${node.containerDirectory(1)}/1.block`), data);
});

test('the deletion of a container spares a replica of another origin (O-18)', async () => {
  await using cluster = await Datanodes.start(1);
  const node = cluster.node(0);
  const pipeline = await cluster.pipeline();
  const block = await cluster.write(pipeline, 1, KIB);
  await cluster.closeContainer(pipeline, 1);
  const first = node.heartbeats.length;
  const command = { kind: 'deleteContainer', containerId: 1, origin: randomUUID() } as const;
  await node.command(command, () => node.heartbeats.length > first + 5);
  equal(node.replicas.get(1)?.blockCount, 1);
  deepEqual(await cluster.read(node, block), cluster.bytesOf(block));
});

test('a copy whose fsync has failed is made again', async () => {
  await using cluster = await Datanodes.start(2);
  const [source, node] = [cluster.node(0), cluster.node(1)];
  const pipeline = await cluster.pipeline([source]);
  const block = await cluster.write(pipeline, 1, KIB);
  await cluster.closeContainer(pipeline, 1);
  node.lossy.intercept = (operation, path) => {
    if (operation !== 'sync' || !path.endsWith('.pack')) return;
    node.lossy.intercept = () => undefined;
    throw Object.assign(new Error('the server of the disk does not answer'), { code: 'ETIMEDOUT' });
  };
  const command = { kind: 'syncContainer', containerId: 1, sources: [source.ref] } as const;
  await node.command(command, () => node.replicas.get(1)?.state === 'closed');
  await node.cutPower()();
  await node.start();
  deepEqual(await cluster.read(node, block), cluster.bytesOf(block));
});

/** Ends the heartbeats, each of which flushes the index. */
function silence(node: TestNode): Promise<unknown> {
  node.intervalMs = 60_000;
  return until('the last heartbeat', () => node.isSilenced);
}

test('a backup of the index has the block that was just written', async () => {
  await using cluster = await Datanodes.start(1);
  const node = cluster.node(0);
  const pipeline = await cluster.pipeline();
  await cluster.write(pipeline, 1, KIB);
  await silence(node);
  await cluster.write(pipeline, 1, KIB);
  const founder = { ...node.ref, roles: [] };
  const description = { id: randomUUID(), founders: [founder], om: [], scm: [] };
  await node.role?.backups.storeIndex({
    header: { createdMs: 1, cluster: description, node: founder },
  });
  const [name] = readdirSync(`${node.disks[0]}/backups`);
  await using reader = await BackupReader.open(node.lossy.fs, `${node.disks[0]}/backups/${name}`);
  await reader.header();
  const rows = await pagesOf(reader, 'datanode')();
  equal(rows.filter(([key]) => key.startsWith(BLOCKS.prefix)).length, 2);
});

test('a repair spares an unknown folder that a new replica has just taken (O-29)', async (t) => {
  await using cluster = await Datanodes.start(1);
  const node = cluster.node(0);
  const [{ fs }, path] = [node.lossy, node.containerDirectory(1)];
  await node.stop();
  mkdirSync(path);
  writeFileSync(`${path}/7.block`, 'unknown');
  await node.start();
  const pipeline = await cluster.pipeline();
  deepEqual(await node.role?.unaccounted(), [path]);
  // The logs are listed after the folders, and before the removal.
  const list = fs.list.bind(fs);
  let written: Promise<unknown> | undefined;
  t.mock.method(fs, 'list', async (folder: string) => {
    if (written === undefined && folder.endsWith('/raft')) {
      written = cluster.write(pipeline, 1, KIB);
      await written;
    }
    return await list(folder);
  });
  await node.role?.removeUnaccounted(path);
  deepEqual(node.filesOf(1), ['1.pack', '7.block']);
});

test('a new replica waits while a repair removes the unknown folder with its name', async (t) => {
  await using cluster = await Datanodes.start(1);
  const node = cluster.node(0);
  const [{ fs }, path] = [node.lossy, node.containerDirectory(1)];
  await node.stop();
  mkdirSync(path);
  writeFileSync(`${path}/7.block`, 'unknown');
  await node.start();
  const pipeline = await cluster.pipeline();
  let written: Promise<unknown> | undefined;
  t.mock.method(fs, 'removeTree', async (folder: string) => {
    if (written === undefined && folder.startsWith(path)) {
      written = cluster.write(pipeline, 1, KIB);
      // The write must not end before the removal, so no event tells that it has had its time.
      await Promise.race([written, setTimeout(500)]);
    }
    await machineFileSystem().removeTree(folder);
  });
  await node.role?.removeUnaccounted(path);
  await written;
  deepEqual(node.filesOf(1), ['1.pack']);
});

test('the order to empty a disk survives a power failure', async () => {
  await using cluster = await Datanodes.start(1, { disks: 2 });
  const node = cluster.node(0);
  const [path = ''] = node.disks;
  await silence(node);
  await node.role?.setDiskEmptying(path, true);
  await node.cutPower()();
  await node.start();
  equal(node.role?.describeDisk(path).isEmptying, true);
});

const TWO_DISKS = { disks: 2, settings: { diskCheckMs: 20 } };

const holds = (disk: string): boolean => existsSync(`${disk}/containers/1`);

/** Writes and closes container 1. `from` is its disk, and `to` the other. */
async function movable(cluster: Datanodes) {
  const node = cluster.node(0);
  const pipeline = await cluster.pipeline();
  const block = await cluster.write(pipeline, 1, KIB);
  await cluster.closeContainer(pipeline, 1);
  const [from = '', to = ''] = node.disks.toSorted((a, b) => Number(holds(b)) - Number(holds(a)));
  return { node, block, from, to };
}

test('a move fsyncs both folders of its rename (O-42)', async () => {
  await using cluster = await Datanodes.start(1, TWO_DISKS);
  const { node, from, to } = await movable(cluster);
  const synced: string[] = [];
  node.lossy.intercept = (operation, path) => {
    if (operation === 'sync' && path.startsWith(to) && holds(to)) synced.push(path);
  };
  await node.role?.setDiskEmptying(from, true);
  await until('the move', () => !holds(from));
  const at = synced.indexOf(`${to}/containers`);
  deepEqual(synced.slice(at, at + 2), [`${to}/containers`, to]);
});

test('a container stays in use where it is if the target of its move fails (O-42)', async () => {
  await using cluster = await Datanodes.start(1, TWO_DISKS);
  const { node, block, from, to } = await movable(cluster);
  let failedAt = Number.POSITIVE_INFINITY;
  node.lossy.intercept = async (_operation, path) => {
    if (path !== `${to}/containers` || !holds(to)) return;
    rmSync(`${to}/disk.json`);
    await until('the failure', () => logged.some((line) => line.includes(`${to} is not used`)));
    failedAt = node.heartbeats.length;
  };
  await node.role?.setDiskEmptying(from, true);
  await until('the end of the move', () => node.heartbeats.length > failedAt + 5);
  deepEqual(await cluster.read(node, block), cluster.bytesOf(block));
});

test('a start removes only the very folder that an intact copy has replaced (O-42)', async () => {
  await using cluster = await Datanodes.start(1, TWO_DISKS);
  const { node, block, from, to } = await movable(cluster);
  const restartWithCopies = async (disk: string, copies: string[]) => {
    await node.stop();
    for (const copy of copies) cpSync(`${disk}/containers/1`, copy, { recursive: true });
    await node.start();
    const isWaiting = async () =>
      (await node.role!.findings()).some(({ what }) => /former/.test(what));
    await until('the verification', async () => !(await isWaiting()));
    return copies.filter((copy) => existsSync(copy));
  };
  const stranger = `${to}/containers/1`;
  deepEqual(await restartWithCopies(from, [stranger]), [stranger]);
  rmSync(stranger, { recursive: true });
  await restartWithCopies(from, []);

  // The last step of a move fails, so the row goes on naming the former disk.
  node.lossy.intercept = (operation, path) => {
    if (operation === 'sync' && path === `${from}/containers` && !holds(from)) {
      throw Object.assign(new Error('EIO'), { code: 'EIO' });
    }
  };
  await node.role?.setDiskEmptying(from, true);
  await until('the move', () => !holds(from));
  const [former, namesake] = [`${from}/containers/1`, `${from}/containers/01`];
  deepEqual(await restartWithCopies(to, [former, namesake]), [namesake]);

  const pack = `${to}/containers/1/1.pack`;
  writeFileSync(pack, readFileSync(pack).fill(0));
  await rejects(cluster.read(node, block));
  await until('the report', () => node.replicas.get(1)?.isCorrupt);
  deepEqual(await restartWithCopies(to, [former]), [former]);
});

test('the start and the end of a scrub survive a power failure', async () => {
  const settings = { scrubBytesPerSecond: KIB, syncBytesPerSecond: KIB };
  await using cluster = await Datanodes.start(1, { settings });
  const node = cluster.node(0);
  const pipeline = await cluster.pipeline();
  for (let n = 0; n < 4; n++) await cluster.write(pipeline, 1, 200 * KIB);
  await cluster.closeContainer(pipeline, 1);
  for (const action of ['request', 'cancel'] as const) {
    await silence(node);
    await node.role?.scrubber[action]();
    await node.cutPower()();
    await node.start();
    equal(node.role?.scrubber.status.running !== undefined, action === 'request');
  }
});
