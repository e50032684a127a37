/** The pieces of blocks of up to 1 MiB, and small pieces of wide codes, share packs (O-52f). */
import { deepEqual } from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { test } from 'node:test';
import { Database } from '../../db/database.js';
import { Datanodes, KIB, MIB, until } from '../datanodes.test-support.js';
import { assertReadable, RS_2_1, TestShardSet } from './shards.test-support.js';

const settings = { packBytes: 16 * MIB };

function filesOf(set: TestShardSet): string[] {
  const folders = set.nodeOf(0).disks.map((disk) => `${disk}/containers/${set.idOf(0)}`);
  return readdirSync(folders.find(existsSync)!).filter((name) => /\.(pack|block)$/.test(name));
}

for (const [title, options, length, files, k = 2] of [
  ['of 1 MiB go into a pack', { settings }, MIB, ['1.pack']],
  ['of a larger block get files', { settings }, MIB + 64 * KIB, ['1.block']],
  ['of 512 KiB of a wide code go into a pack', { settings }, 3 * MIB, ['1.pack'], 6],
  ['above 512 KiB of a wide code get files', { settings }, 3 * MIB + 1, ['1.block'], 6],
  ['of 512 KiB of a narrow code get files', { settings }, 1536 * KIB, ['1.block'], 3],
  ['of 1 MiB get files before level 5', { settings, level: 4 }, MIB, ['1.block']],
  ['of 1 MiB get files if packs are small', { settings: { packBytes: MIB } }, MIB, ['1.block']],
] as const) {
  test(`the pieces ${title}`, async () => {
    await using cluster = await Datanodes.start(1, options);
    const set = new TestShardSet(cluster, { k, m: 1 }, 1);
    const block = await cluster.write(await set.open(), 1, length);
    deepEqual(filesOf(set), files);
    await assertReadable(cluster, set, [block]);
  });
}

test('such pieces survive a power failure before their rows, and a compaction', async (t) => {
  await using cluster = await Datanodes.start(1, { settings });
  const node = cluster.node(0);
  const set = new TestShardSet(cluster, RS_2_1, 1);
  const pipeline = await set.open();
  const write = () => cluster.write(pipeline, 1, MIB);
  const first = await write();
  const { promise: held, resolve: release } = gate();
  const flush = t.mock.method(Database.prototype, 'flush', () => held);
  const later = [await write(), await write()];
  const restore = node.cutPower();
  flush.mock.restore();
  release();
  await restore();
  await node.start();
  await assertReadable(cluster, set, [first, ...later]);
  await node.deleteBlocks(set.idOf(0), [first.localId, later[0]!.localId]);
  await until('the pack is compacted', () => `${filesOf(set)}` === '2.pack');
  await assertReadable(cluster, set, later.slice(1));
});

function gate() {
  let resolve!: () => void;
  const promise = new Promise<void>((done) => {
    resolve = done;
  });
  return { promise, resolve };
}
