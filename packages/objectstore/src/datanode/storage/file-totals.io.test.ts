/** What a container's row knows of its files, and the work that this saves. */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { existsSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import type { BlockRef } from '../../model/blocks.js';
import { Datanodes, KIB, logged, type TestNode, until } from '../datanodes.test-support.js';
import { Container } from './container.js';
import { ContainerState } from './container-state.js';
import { RECORD_HEADER_BYTES } from './pack-records.js';
import { Packs } from './packs.js';

const RECORD_BYTES = KIB + RECORD_HEADER_BYTES;
const settings = { packBytes: 10 * RECORD_BYTES, diskCheckMs: 20 };
/** No check of the disk causes a cleanup, so a test knows which one it has waited for. */
const withoutChecks = { ...settings, diskCheckMs: 600_000 };

async function untilCleanedUp(t: TestContext, change: () => Promise<void>): Promise<void> {
  const { mock } = t.mock.method(ContainerState.prototype, 'markClean');
  await change();
  await until('a cleanup', () => mock.callCount() > 0);
  mock.restore();
}

/** Closes container 1 with blocks of these sizes. Those of one list are written side by side. */
async function fill(t: TestContext, cluster: Datanodes, sizes: readonly number[][]) {
  const pipeline = await cluster.pipeline();
  const blocks: BlockRef[] = [];
  for (const batch of sizes) {
    blocks.push(...(await Promise.all(batch.map((size) => cluster.write(pipeline, 1, size)))));
  }
  await untilCleanedUp(t, () => cluster.closeContainer(pipeline, 1));
  await cluster.node(0).closePipeline(pipeline);
  return blocks;
}

/** The findings after a restart, and how often the rows of a container were read for them. */
async function restart(t: TestContext, node: TestNode) {
  await node.stop();
  const { mock } = t.mock.method(Container.prototype, 'rowPages');
  await node.start();
  const codes = async () => (await node.role!.findings()).map(({ code }) => code);
  await until('the inventory', async () => !(await codes()).includes('FilesUnchecked'));
  const result = [await codes(), mock.callCount()];
  mock.restore();
  return result;
}

for (const kind of ['.block', '.pack']) {
  test(`a start lists a large container, and finds a lost ${kind} (O-142)`, async (t) => {
    await using cluster = await Datanodes.start(1, { settings });
    const node = cluster.node(0);
    await fill(t, cluster, [[300 * KIB, 300 * KIB], ...Array(12).fill(Array(100).fill(100))]);
    const localIds = Array.from({ length: 150 }, (_, n) => n + 2);
    await untilCleanedUp(t, () => node.deleteBlocks(1, localIds));
    ok(node.metric('compactions') > 0);
    deepEqual(await restart(t, node), [[], 0]);
    await node.stop();
    rmSync(`${node.containerDirectory(1)}/${node.filesOf(1).find((one) => one.endsWith(kind))}`);
    deepEqual(await restart(t, node), [['FilesLost'], 1]);
  });
}

test('a deletion examines its own packs, and a nearly full disk frees them (O-143)', async (t) => {
  await using cluster = await Datanodes.start(1, { settings });
  const node = cluster.node(0);
  const blocks = await fill(t, cluster, Array(40).fill([KIB]));
  const sizeOf = (name: string) => statSync(`${node.containerDirectory(1)}/${name}`).size;
  const records = () => node.filesOf(1).reduce((sum, one) => sum + sizeOf(one), 0) / RECORD_BYTES;
  const listings = t.mock.method(Packs.prototype, 'list');
  const paths = t.mock.method(Packs.prototype, 'pathOf');
  await untilCleanedUp(t, () => node.deleteBlocks(1, [1, 2, 3]));
  deepEqual([listings.mock.callCount(), paths.mock.callCount()], [0, 1]);
  await untilCleanedUp(t, () => node.deleteBlocks(1, [35, 36, 37, 38, 39, 40]));
  deepEqual([records(), node.role!.deadBytes], [34, 3 * RECORD_BYTES]);

  await node.stop();
  node.settings = { ...node.settings, diskCapacityBytes: 32 * KIB };
  await untilCleanedUp(t, () => node.start());
  equal(records(), 31);
  equal(node.role!.deadBytes, 0);
  await cluster.assertStored(blocks.slice(3, 34));
});

const idsFrom = (first: number, count: number) =>
  Array.from({ length: count }, (_, n) => first + n);

test('a full drive frees its dead packs, although a live block cannot move (O-143a)', async (t) => {
  await using cluster = await Datanodes.start(1, { settings: withoutChecks });
  const node = cluster.node(0);
  const blocks = await fill(t, cluster, Array(40).fill([KIB]));
  node.lossy.intercept = (operation, path) => {
    if (operation !== 'write' || !path.endsWith('.pack')) return;
    throw Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC' });
  };
  const failures = () => logged.filter((line) => line.includes('cannot tidy')).length;
  const live = ['1.pack', '4.pack'];
  let dead = ['2.pack', '3.pack'];
  for (const [round, localIds] of [[...idsFrom(1, 6), ...idsFrom(11, 20)], [31], [32]].entries()) {
    await node.deleteBlocks(1, localIds);
    await until('a failed compaction', () => failures() > round);
    const packs = node.filesOf(1).filter((name) => name.endsWith('.pack'));
    const earlier = packs.filter((name) => live.includes(name) || dead.includes(name));
    deepEqual(earlier, live);
    // The failed writes have left these.
    dead = packs.filter((name) => !live.includes(name));
  }
  node.lossy.intercept = () => undefined;
  await untilCleanedUp(t, () => node.deleteBlocks(1, [33]));
  // Eleven blocks fill one new pack or two, depending on how their writes are batched.
  const left = node.filesOf(1);
  ok(left.length <= 2 && !left.some((name) => [...live, ...dead].includes(name)), `${left}`);
  const sizeOf = (name: string) => statSync(`${node.containerDirectory(1)}/${name}`).size;
  equal(
    left.reduce((sum, name) => sum + sizeOf(name), 0),
    11 * RECORD_BYTES,
  );
  await cluster.assertStored([...blocks.slice(6, 10), ...blocks.slice(33)]);
});

test('a pack that would be set aside is not copied to make space (O-143b)', async (t) => {
  await using cluster = await Datanodes.start(1, { settings: withoutChecks });
  const node = cluster.node(0);
  const blocks = await fill(t, cluster, Array(40).fill([KIB]));
  const setAside = `${node.disks[0]}/set-aside/1`;
  const restartWith = async (diskCapacityBytes: number): Promise<void> => {
    await node.stop();
    // The disk and the index are then from different times.
    writeFileSync(`${node.disks[0]}/mark`, 'another');
    node.settings = { ...node.settings, diskCapacityBytes };
    await untilCleanedUp(t, () => node.start());
  };
  // The 38 blocks that stay leave 2 KiB free. To copy 8 of them would only take more space.
  await restartWith(40 * KIB);
  await untilCleanedUp(t, () => node.deleteBlocks(1, [1, 2]));
  equal(existsSync(setAside), false);

  // The disk stays full, so a pack of which less than half is live waits too. A dead one does not.
  await restartWith(20 * KIB);
  await untilCleanedUp(t, () => node.deleteBlocks(1, idsFrom(5, 16)));
  deepEqual(readdirSync(setAside), ['2.pack']);

  await restartWith(25 * KIB);
  deepEqual(readdirSync(setAside).sort(), ['1.pack', '2.pack']);
  await cluster.assertStored([...blocks.slice(2, 4), ...blocks.slice(20)]);
});
