/** Pieces that were acknowledged before their rows were durable (O-52, O-52d, O-52e). */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, renameSync, rmdirSync, statSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Database } from '../../db/database.js';
import { chunkOf, digestOf } from '../../model/checksums.js';
import { assertReadable, RS_2_1, TestShardSet } from '../coding/shards.test-support.js';
import { Datanodes, KIB, MIB, type TestOptions, until } from '../datanodes.test-support.js';

/** With an empty piece, in packs with and without a trailer that its row names, and in files. */
const LENGTHS = [100, 100 * KIB, 300 * KIB, 5 * MIB];

/** One node with an open shard set, whose first block has its rows. */
async function opened(t: TestContext, options: TestOptions = {}) {
  const cluster = await Datanodes.start(1, options);
  const node = cluster.node(0);
  const set = new TestShardSet(cluster, RS_2_1, 1);
  const pipeline = await set.open();
  const blocks = [await cluster.write(pipeline, 1, 200 * KIB)];
  const write = async (lengths = LENGTHS) => {
    for (const length of lengths) blocks.push(await cluster.write(pipeline, 1, length));
  };
  return {
    ...{ cluster, node, set, blocks, write },
    /** The power fails after some work, during which no flush begins or ends. */
    async crashAfter(work: () => Promise<unknown> = write) {
      let release: () => void;
      const held = new Promise<void>((resolve) => {
        release = resolve;
      });
      const flush = t.mock.method(Database.prototype, 'flush', () => held);
      const restore = await work().then(() => node.cutPower());
      flush.mock.restore();
      release();
      await restore();
    },
    counts: () => set.indexes.map((index) => set.reportOf(index)?.blockCount),
    folderOf: (index: number) =>
      node.disks.map((disk) => `${disk}/containers/${set.idOf(index)}`).find(existsSync),
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

for (const syncWrites of [true, false]) {
  test(`a start finds the pieces that lack their rows, syncWrites ${syncWrites}`, async (t) => {
    await using one = await opened(t, { settings: { syncWrites, packBytes: KIB } });
    await one.crashAfter();
    await one.node.start();
    deepEqual(one.counts(), [5, 5, 5]);
    deepEqual([one.set.reportOf(0).state, one.set.reportOf(0).commitSequenceId], ['closed', 5]);
    await assertReadable(one.cluster, one.set, one.blocks);
    equal(one.node.metric('corruptions'), 0);
  });
}

test('a piece that another thread has written is found too', async (t) => {
  await using one = await opened(t);
  const bytes = randomBytes(40 * KIB);
  const chunks = [chunkOf(0, bytes)];
  const whole = { length: bytes.length, digest: digestOf(chunks), chunks };
  await one.crashAfter(async () => {
    const draft = await one.node.role.drafts.openPiece(one.set.idOf(0), 3);
    writeFileSync(draft.file.path, bytes, { flag: 'r+' });
    await draft.finish({ chunks, whole });
  });
  await one.node.start();
  ok(
    bytes.equals(await one.set.read({ containerId: 1, localId: 3, commitSequenceId: 1, ...whole })),
  );
});

test('a piece whose file goes on after its trailer waits for its row', async (t) => {
  await using one = await opened(t);
  one.node.intervalMs = 60_000;
  await until('the heartbeats pause', () => one.node.isSilenced);
  writeFileSync(`${one.folderOf(0)}/2.block`, Buffer.alloc(MIB));
  await one.write([MIB]);
  await one.node.cutPower()();
  await one.node.start();
  deepEqual(one.counts(), [2, 2, 2]);
});

test('a deleted piece stays deleted, and a torn one gets no row', async (t) => {
  await using one = await opened(t, { settings: { compactionDelayMs: 600_000, packBytes: KIB } });
  const { node, set } = one;
  await one.write([100 * KIB]);
  await node.deleteBlocks(set.idOf(0), [2]);
  await one.crashAfter(() => one.write([100 * KIB, MIB]));
  node.flipBit(set.idOf(1), '3.pack', 100);
  node.flipBit(set.idOf(2), '4.block', 100);
  await node.start();
  deepEqual(one.counts(), [3, 3, 3]);
});

test('a flipped bit in a trailer costs no piece its row', async (t) => {
  await using one = await opened(t);
  const { node, set } = one;
  await one.crashAfter(() => one.write([300 * KIB, MIB]));
  for (const index of set.indexes) {
    const { size } = statSync(`${one.folderOf(index)}/1.pack`);
    node.flipBit(set.idOf(index), '1.pack', size - 1 - 20 * index);
    node.flipBit(set.idOf(index), '3.block', MIB / 2 + 21 * index);
  }
  await node.start();
  deepEqual(one.counts(), [3, 3, 3]);
  await assertReadable(one.cluster, set, one.blocks);
  await node.role.scrubber.request();
  await until('the scrub', () => node.role.scrubber.status.last);
  equal(node.metric('corruptions'), 0);
});

test('the pieces are written again and fsynced before their rows (O-3c)', async (t) => {
  await using one = await opened(t);
  await one.crashAfter(() => one.write([100 * KIB, MIB]));
  const steps = [];
  one.node.lossy.intercept = (operation, path) => {
    if (path.startsWith(one.folderOf(0))) steps.push(`${operation} ${basename(path)}`);
    const failing = one.folderOf(operation === 'write' ? 1 : 2);
    if (path.startsWith(`${failing}/`)) throw Object.assign(new Error('full'), { code: 'ENOSPC' });
  };
  await one.node.start();
  deepEqual(steps.slice(0, 3), ['write 3.block', 'write 3.block', 'write 1.pack']);
  deepEqual(steps.slice(3, 6).sort(), ['sync 1.pack', `sync ${one.set.idOf(0)}`, 'sync 3.block']);
  deepEqual(one.counts(), [3, 3, 3]);
  const marks = one.set.indexes.map((index) => one.set.reportOf(index).isCorrupt);
  deepEqual(marks, [undefined, true, true]);
});

test('a disk that returns after further starts recovers its pieces', async (t) => {
  await using one = await opened(t, { disks: 3, settings: { diskCheckMs: 50 } });
  const { node } = one;
  await one.crashAfter();
  renameSync(node.disks[1], `${node.directory}/away`);
  await node.start();
  await node.stop();
  await node.start();
  deepEqual(one.counts().sort(), [5, 5, undefined]);
  renameSync(`${node.directory}/away`, node.disks[1]);
  await until('the disk is back', () => !one.counts().includes(undefined));
  deepEqual(one.counts(), [5, 5, 5]);
  await assertReadable(one.cluster, one.set, one.blocks);
});

for (const end of ['crash', 'stop']) {
  test(`a returning folder is used again only if its rows were complete: a ${end}`, async (t) => {
    await using one = await opened(t, { disks: 4, settings: { diskCheckMs: 50 } });
    const { node, set } = one;
    const folder = one.folderOf(0);
    const disk = node.disks.find((path) => folder.startsWith(path));
    await (end === 'crash' ? one.crashAfter() : node.stop());
    renameSync(disk, `${node.directory}/away`);
    await node.start();
    await set.build(0, { replicas: [], layouts: [set.located([0])] });
    const rebuilt = one.folderOf(0);
    ok(rebuilt !== folder && existsSync(rebuilt));
    await node.stop();
    renameSync(`${node.directory}/away`, disk);
    await node.start();
    if (end === 'stop') {
      await until('the rebuilt folder is removed', () => !existsSync(rebuilt));
      deepEqual([one.folderOf(0), one.counts()], [folder, [1, 1, 1]]);
      await assertReadable(one.cluster, set, one.blocks);
      return deepEqual(await node.role.unaccounted(), []);
    }
    await until('some disk checks', () => node.heartbeats.length > 50);
    deepEqual(await node.role.unaccounted(), [folder]);
  });
}

test('a bad sector costs only the piece in it, and no file is removed', async (t) => {
  await using one = await opened(t);
  const { node, set } = one;
  await one.crashAfter(() => one.write([100 * KIB, 100 * KIB, MIB]));
  const pack = `${one.folderOf(0)}/1.pack`;
  node.lossy.badSectors.set(pack, statSync(pack).size - 10 * KIB);
  node.lossy.badSectors.set(`${one.folderOf(1)}/4.block`, 100 * KIB);
  await node.start();
  deepEqual(one.counts(), [3, 3, 4]);
  const marks = set.indexes.map((index) => set.reportOf(index).isCorrupt);
  deepEqual(marks, [true, true, undefined]);
  for (const block of one.blocks) await set.read(block);
  const kept = [one.folderOf(1), `${node.disks[0]}/set-aside/${set.idOf(1)}`];
  ok(kept.some((folder) => existsSync(`${folder}/4.block`)));
});

test('a shard with an unreadable pack stays absent, and a later start recovers it', async (t) => {
  await using one = await opened(t);
  const { node } = one;
  await one.crashAfter();
  const [unreadable, unknown] = ['9.pack', '99.block'].map((name) => `${one.folderOf(0)}/${name}`);
  mkdirSync(unreadable);
  writeFileSync(unknown, 'of another time');
  writeFileSync(`${node.disks[0]}/mark`, 'of another time');
  await node.start();
  deepEqual(one.counts(), [undefined, 5, 5]);
  deepEqual(await node.role.unaccounted(), [one.folderOf(0)]);
  rmdirSync(unreadable);
  await node.role.writeOffDisk(node.disks[0]);
  await node.stop();
  await node.start();
  deepEqual(one.counts(), [5, 5, 5]);
  await until('the sweep', () => !existsSync(unknown));
  ok(existsSync(`${node.disks[0]}/set-aside/${one.set.idOf(0)}/99.block`));
});
