/** Emptying a drive that has a bad sector, which is the usual reason to empty one (O-42c). */
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { test } from 'node:test';
import { eventually } from 'kontiki/testing';
import { assertReadable, replicated } from '../coding/shards.test-support.js';
import { Datanodes, type TestNode, until } from '../datanodes.test-support.js';

/** The second node has the shard 1, on the first of two disks, which is then emptied. */
async function emptyWithBadSector(cluster: Datanodes, nameAmong: (names: string[]) => string) {
  const { blocks, layout, sources } = await replicated(cluster);
  for (const index of layout.indexes) await layout.build(index, sources);
  const node = layout.nodeOf(1);
  const folder = node.containerDirectory(layout.idOf(1));
  await node.stop();
  node.disks.push(`${node.directory}/disk1`);
  await node.start();
  const path = `${folder}/${nameAmong(readdirSync(folder))}`;
  const begin = async (offset: number): Promise<void> => {
    node.lossy.badSectors.set(path, offset);
    await node.role!.setDiskEmptying(node.disks[0]!, true);
  };
  return { blocks, layout, sources, node, folder, path, begin };
}

const failureOf = async (node: TestNode) =>
  (await node.role!.findings()).find(({ code }) => code === 'DiskMoveFailed');

const CASES = [
  ['the file of a block', '.block', 100, true],
  ['a block in a pack', '.pack', 100, true],
  ['a part of a pack that no row names', '.pack', 0, false],
  ['the manifest', 'manifest', 10, false],
] as const;

for (const [where, ending, offset, needsRebuild] of CASES) {
  test(`a disk becomes empty despite a bad sector in ${where}`, async () => {
    await using cluster = await Datanodes.start(3, { settings: { diskCheckMs: 20 } });
    const { blocks, layout, sources, node, folder, path, begin } = await emptyWithBadSector(
      cluster,
      (names) => names.find((name) => name.endsWith(ending))!,
    );
    await begin(offset);
    if (needsRebuild) {
      await until('the report', () => layout.reportOf(1)?.isCorrupt);
      const { what, next } = await eventually('the finding', () => failureOf(node));
      match(what, /cannot read .*EIO/);
      match(next, /^Wait while the file is rebuilt/);
      ok(existsSync(path));
      await layout.build(1, sources);
    }
    await until('the move', () => !existsSync(folder));
    equal(node.metric('corruptions'), Number(needsRebuild));
    await assertReadable(cluster, layout, blocks);
    deepEqual(await node.role!.unaccounted(), []);
  });
}
