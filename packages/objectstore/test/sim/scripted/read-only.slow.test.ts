import assert from 'node:assert/strict';
import { DISK_PATHS } from '../world/machine.js';
import { CHANGES } from '../world/volume.js';
import { DISK } from './node.js';
import { scripted } from './scripted.js';

scripted(
  'a read-only disk is emptied, and the node tries to remove nothing from it',
  { nodes: 1 },
  async (cluster, node) => {
    const { objects, run } = cluster;
    await node.start({ scm: { settings: { containerBytes: 1 } } });
    await objects.fill('gone');
    await run.sleep(5000);
    await node.stop();
    await node.start();
    await objects.fill('key', 4);
    await node.stop();

    const [volume] = node.machine.locate(DISK);
    const removals: string[] = [];
    volume.isReadOnly = true;
    volume.faults.add(({ operation, path }) => {
      if (operation === 'unlink' || operation === 'remove') removals.push(path);
      return CHANGES.test(operation) ? 'EROFS' : undefined;
    });
    await node.start({ disks: DISK_PATHS });
    await cluster.untilFinding(/read-only/);
    await objects.delete('gone');
    await objects.delete('key1');
    await run.sleep(30_000);
    await cluster.admin.emptyDisk(node.address, DISK);
    await cluster.untilStorage('the end', ({ nodes }) => nodes[0].disks[0].containersLeft === 0);
    await run.sleep(30_000);
    await objects.verify();
    assert.deepEqual(removals, []);
  },
);
