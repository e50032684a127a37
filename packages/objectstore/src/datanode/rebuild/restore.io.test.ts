import { deepEqual, equal, rejects } from 'node:assert/strict';
import { cpSync, readdirSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { Datanodes, KIB, until } from '../datanodes.test-support.js';
import { Heartbeats } from '../heartbeats.js';

/** A block has just been found corrupt, and no heartbeat follows, which would flush the index. */
async function withOrphan(t: TestContext, cluster: Datanodes, state = 'closed') {
  const [node, pipeline] = [cluster.node(0), await cluster.pipeline()];
  const block = await cluster.write(pipeline, 1, KIB);
  if (state === 'closed') await cluster.closeContainer(pipeline, 1);
  cpSync(`${node.containerDirectory(1)}/1.pack`, `${node.disks[0]}/set-aside/1/1.pack`);
  node.intervalMs = 60_000;
  await until('the last heartbeat', () => node.isSilenced);
  t.mock.method(Heartbeats.prototype, 'hurry', () => undefined);
  node.flipBit(1, '1.pack', 100);
  await rejects(cluster.read(node, block), { reason: 'Corrupt' });
  return { node, block };
}

test('a restored block survives a power failure (O-29)', async (t) => {
  await using cluster = await Datanodes.start(1);
  const { node, block } = await withOrphan(t, cluster);
  await node.role?.restoreBlocks(1);
  await node.cutPower()();
  // The power failure has also undone the flip, which no fsync had seen.
  node.flipBit(1, '1.pack', 100);
  await node.start();
  deepEqual(await cluster.read(node, block), cluster.bytesOf(block));
});

test('a corruption is on record before a block is restored (O-13)', async (t) => {
  await using cluster = await Datanodes.start(1);
  const { node } = await withOrphan(t, cluster);
  let restart: (() => Promise<void>) | undefined;
  node.lossy.intercept = (operation, path) => {
    if (operation === 'write' && path.endsWith('.pack')) restart ??= node.cutPower();
  };
  await node.role?.restoreBlocks(1);
  await restart!();
  await node.start();
  equal(node.replicas.get(1)?.isCorrupt, true);
});

test('a restored block whose fsync fails is not called restored', async (t) => {
  await using cluster = await Datanodes.start(1);
  const { node } = await withOrphan(t, cluster);
  node.lossy.intercept = (operation, path) => {
    if (operation !== 'sync' || !path.endsWith('.pack')) return;
    throw Object.assign(new Error('the server of the disk is full'), { code: 'ENOSPC' });
  };
  await rejects(node.role!.restoreBlocks(1), { message: /an fsync of container 1 has failed/ });
});

test('orphans stay while a failed fsync awaits its repair (O-29)', async (t) => {
  await using cluster = await Datanodes.start(1);
  const { node, block } = await withOrphan(t, cluster);
  const folder = `${node.disks[0]}/set-aside`;
  node.lossy.intercept = (operation, path) => {
    if (operation !== 'sync' || !path.endsWith('.pack')) return;
    throw Object.assign(new Error('the server of the disk is full'), { code: 'ENOSPC' });
  };
  await rejects(node.role!.restoreBlocks(1));
  // The page cache has the block, so a second repair sees no reason to restore it.
  deepEqual(await cluster.read(node, block), cluster.bytesOf(block));
  await rejects(node.role!.removeUnaccounted(folder), {
    reason: 'PreconditionFailed',
    message: /set-aside is kept, because an fsync of container 1 has failed/,
  });
  deepEqual(await node.role?.unaccounted(), [folder]);
});

test('orphans stay until the fsync of a block from them has ended (O-29)', async (t) => {
  await using cluster = await Datanodes.start(1);
  const { node } = await withOrphan(t, cluster);
  const folder = `${node.disks[0]}/set-aside`;
  let removal: Promise<unknown> | undefined;
  node.lossy.intercept = async (operation, path) => {
    if (operation !== 'sync' || !path.endsWith('.pack')) return;
    removal ??= node.role!.removeUnaccounted(folder).catch((error) => error.reason);
    await Promise.race([removal, delay(300)]);
    throw Object.assign(new Error('the server of the disk does not answer'), { code: 'ETIMEDOUT' });
  };
  await rejects(node.role!.restoreBlocks(1));
  equal(await removal, 'PreconditionFailed');
  equal(readdirSync(folder).length, 1);
});

test('a block of an open container is neither restored nor denied', async (t) => {
  await using cluster = await Datanodes.start(1);
  const { node } = await withOrphan(t, cluster, 'open');
  await rejects(node.role!.restoreBlocks(1), { message: /not closed yet/ });
});
