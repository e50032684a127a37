/** Files and folders that an operator has left among the containers. */
import { deepEqual, equal } from 'node:assert/strict';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { Datanodes, KIB, MIB, until } from '../datanodes.test-support.js';

/**
 * Both nodes have container 1, with block 1 in a pack and block 2 in a file. The first is stopped.
 */
async function setUp(cluster: Datanodes) {
  const node = cluster.node(0);
  const pipeline = await cluster.pipeline();
  const blocks = [await cluster.write(pipeline, 1, KIB), await cluster.write(pipeline, 1, MIB)];
  await cluster.closeContainer(pipeline, 1);
  await node.stop();
  const order = { kind: 'syncContainer', containerId: 1, sources: [cluster.node(1).ref] } as const;
  const rebuild = () => node.command(order, () => node.replicas.get(1)?.state === 'closed');
  return { node, disk: node.disks[0]!, blocks, rebuild };
}

test('a block is found in subfolders, and under the names of copies (O-29d)', async () => {
  await using cluster = await Datanodes.start(2);
  const { node, disk } = await setUp(cluster);
  const copies = {
    'containers/backup': 'containers/backup/1/2.block',
    'containers/renamed': 'containers/renamed/2.block.bak',
    'containers/2 copy.block': 'containers/2 copy.block',
    'containers/deep': `containers/deep/${'a/'.repeat(9)}anything`,
    'set-aside/2.block': 'set-aside/2.block',
  };
  for (const path of [...Object.values(copies), 'containers/other/3.block']) {
    mkdirSync(dirname(`${disk}/${path}`), { recursive: true });
    cpSync(`${node.containerDirectory(1)}/2.block`, `${disk}/${path}`);
  }
  await node.start();
  const expected = Object.keys(copies).map((path) => `${disk}/${path}`);
  deepEqual((await node.role!.findKeptFolders([2])).sort(), expected.sort());
});

test("an operator's file outlives the replaced folder in which it lay (O-13g)", async () => {
  await using cluster = await Datanodes.start(2);
  const { node, disk, rebuild } = await setUp(cluster);
  writeFileSync(`${node.containerDirectory(1)}/notes.txt`, 'mine');
  renameSync(disk, `${disk}.away`);
  mkdirSync(disk);
  await node.start();
  await rebuild();
  await node.stop();
  node.disks.push(`${disk}.away`);
  await node.start();
  await until('the removal', () => !existsSync(`${disk}.away/containers/1`));
  equal(readFileSync(`${disk}.away/set-aside/1/notes.txt`, 'utf8'), 'mine');
});

test("a file in the place of a container's folder is set aside (F1)", async () => {
  await using cluster = await Datanodes.start(2);
  const { node, disk, blocks, rebuild } = await setUp(cluster);
  rmSync(node.containerDirectory(1), { recursive: true });
  writeFileSync(node.containerDirectory(1), 'an archive');
  await node.start();
  await rebuild();
  await cluster.assertStored(blocks);
  equal(readFileSync(`${disk}/set-aside/1/1`, 'utf8'), 'an archive');
});
