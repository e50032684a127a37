/** A drive returns after its shards were rebuilt on the others (O-13i). */
import assert from 'node:assert/strict';
import { ALL_DISK_PATHS } from '../world/machine.js';
import type { ScriptedCluster } from './cluster.js';
import type { ScriptedNode } from './node.js';
import { scripted } from './scripted.js';

const [AWAY = ''] = ALL_DISK_PATHS;

const filesOn = ({ files }: ScriptedNode, drive: string, kind = /\.(block|pack)$/): string[] =>
  files.find(`${drive}/containers`, kind);

/** The file itself, so that one which was written again under its name is another. */
function inodeOf({ machine }: ScriptedNode, given: string) {
  const [{ tree }, path] = machine.locate(given);
  return tree.find(path);
}

/** Leaves the node stopped, with the drive mounted again. */
async function rebuildWithout(cluster: ScriptedCluster, node: ScriptedNode): Promise<void> {
  const { machine } = node;
  await node.start();
  for (const prefix of ['kept-a', 'doomed', 'kept-b']) await cluster.objects.fill(prefix, 2);
  await node.stop();
  machine.mounts.delete(AWAY);
  machine.hasLackedDisk = true;
  await node.start();
  await cluster.until('the rebuild', () => cluster.logged(/is in sync/).length > 0);
  await cluster.run.sleep(1000);
  await cluster.objects.delete('doomed');
  await cluster.run.sleep(4000);
  await node.stop();
  machine.mountAll();
}

for (const [redundancy, disks, blockFiles] of [
  ['rs-2-2', 4, 0],
  ['mirror-2', 3, 4],
] as const) {
  const setup = { nodes: 1, disks, options: { redundancy } };
  scripted(
    `a drive that returns keeps its shards of ${redundancy}`,
    setup,
    async (cluster, node) => {
      await rebuildWithout(cluster, node);
      const before = filesOn(node, AWAY).map((path) => inodeOf(node, path));
      await node.start();
      await cluster.untilNoProblem(1);
      const drives = ALL_DISK_PATHS.slice(0, disks);
      const count = () => drives.flatMap((drive) => filesOn(node, drive, /\.block$/)).length;
      await cluster.until('the removal of the deleted blocks', () => count() === blockFiles);
      await cluster.objects.verify();
      assert.ok(filesOn(node, AWAY).some((path) => before.includes(inodeOf(node, path))));
      assert.deepEqual(cluster.logged(/was moved to the disk/), []);
    },
  );
}

scripted(
  'a shard that has rotted on a returning drive is not used',
  { nodes: 1, disks: 4, options: { redundancy: 'rs-2-2' } },
  async (cluster, node) => {
    await rebuildWithout(cluster, node);
    for (const path of filesOn(node, AWAY)) {
      node.files.flipBit(path, node.files.read(path).length >> 1);
    }
    await node.start();
    await cluster.untilNoProblem(1);
    await cluster.objects.verify();
    assert.deepEqual(cluster.logged(/is used again|is corrupt/), []);
  },
);
