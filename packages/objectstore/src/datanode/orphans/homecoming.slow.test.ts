import { deepEqual, equal, ok } from 'node:assert/strict';
import { readdirSync, renameSync } from 'node:fs';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { Database } from '../../db/database.js';
import { assertReadable, replicated, TestShardSet } from '../coding/shards.test-support.js';
import { Datanodes, logged, until } from '../datanodes.test-support.js';
import { Container } from '../storage/container.js';

/** The second node has two shards rebuilt on another disk. It is stopped, with the first back. */
async function rebuiltElsewhere(cluster: Datanodes) {
  const { blocks, layout, sources } = await replicated(cluster);
  const layouts = [layout, new TestShardSet(cluster, { k: 1, m: 1 }, 1, layout.origin)];
  for (const one of layouts) for (const index of one.indexes) await one.build(index, sources);
  const node = layout.nodeOf(1);
  const [home, other] = [node.disks[0]!, `${node.directory}/disk1`];
  await node.stop();
  renameSync(home, `${home}.away`);
  node.disks.push(other);
  await node.start();
  for (const one of layouts) await one.build(1, sources);
  await node.stop();
  renameSync(`${home}.away`, home);
  return { blocks, layouts, node, other };
}

test('returned shards are durably in use before their copies go (O-13i)', async () => {
  await using cluster = await Datanodes.start(3, { settings: { diskCheckMs: 20 } });
  const { blocks, layouts, node, other } = await rebuiltElsewhere(cluster);
  const synced = new Set<string>();
  node.lossy.intercept = (operation, path) => {
    if (operation === 'sync' && returns() === 0) synced.add(path);
  };
  const returns = () => logged.filter((line) => line.endsWith('is used again')).length;
  await node.start();
  await until('the removal of the copies', () => readdirSync(`${other}/containers`).length === 0);
  await node.cutPower()();
  equal(returns(), 2);
  const folder = node.containerDirectory(Math.min(...layouts.map((one) => one.idOf(1))));
  const files = readdirSync(folder).filter((name) => name !== 'manifest');
  ok(files.length > 0);
  const paths = [folder, ...files.map((name) => `${folder}/${name}`)];
  deepEqual(
    paths.filter((path) => !synced.has(path)),
    [],
  );
  await node.start();
  await until('no former folder', async () => (await node.role!.unaccounted()).length === 0);
  equal(returns(), 2, 'the index had lost a return');
  for (const one of layouts) await assertReadable(cluster, one, blocks);
});

test('a copy stays until the index has flushed the return of its shard (O-13i)', async (t) => {
  await using cluster = await Datanodes.start(3, { settings: { diskCheckMs: 20 } });
  const { node, other } = await rebuiltElsewhere(cluster);
  const { commitMove } = Container.prototype;
  const { flush } = Database.prototype;
  let held: Promise<void> | undefined;
  let release = () => {};
  t.mock.method(Container.prototype, 'commitMove', function (...args) {
    held ??= new Promise((resolve) => {
      release = resolve;
    });
    return commitMove.apply(this, args);
  });
  t.mock.method(Database.prototype, 'flush', async function (...args) {
    await held;
    return await flush.apply(this, args);
  });
  const copies = () => readdirSync(`${other}/containers`).length;
  await node.start();
  await until('the first return', () => held !== undefined);
  // The node checks its disks many times meanwhile.
  await delay(500);
  const copiesWhileHeld = copies();
  release();
  equal(copiesWhileHeld, 2);
  await until('the removal of the copies', () => copies() === 0);
});

test('a returned shard with a flipped bit is removed, and its copy stays (O-13i)', async () => {
  await using cluster = await Datanodes.start(3, { settings: { diskCheckMs: 20 } });
  const { blocks, layouts, node, other } = await rebuiltElsewhere(cluster);
  const id = layouts[0]!.idOf(1);
  node.flipBit(id, `${blocks.at(-1)!.localId}.block`, 1_500_000);
  await node.start();
  await until('no former folder', async () => (await node.role!.unaccounted()).length === 0);
  deepEqual(readdirSync(`${other}/containers`), [`${id}`]);
  equal(node.metric('corruptions'), 0);
});
