/** A cluster changes its policy. */
import assert from 'node:assert/strict';
import { promiseLines, redundancyLines } from '#src/cli/admin/redundancy-text.js';
import { usedBytesOf } from '#src/node/test/redundancy.test-support.js';
import { LARGE } from './objects.js';
import { scripted } from './scripted.js';

scripted(
  'three nodes convert to rs-2-1, lose a node, and go back to replicas',
  { nodes: 3 },
  async (cluster, _first, _second, victim) => {
    await cluster.startAll();
    const { admin, objects } = cluster;
    await objects.fill('key');
    await objects.put('tiny', 1);
    await objects.put('several blocks', 3 * LARGE);
    await assert.rejects(admin.setRedundancy('rs-3-1'), { reason: 'InvalidArgument' });
    await admin.setRedundancy('rs-2-1');
    assert.match(
      promiseLines('rs-2-1', await cluster.status()).join('\n'),
      /survives the loss of any one node\.\nThat is weaker/,
    );
    await cluster.untilStorage('the conversion, and the deletion of the replicas', (storage) => {
      const { unconverted, codedBytes = 0 } = storage.redundancy ?? {};
      const bytes = objects.totalBytes;
      return unconverted === 0 && codedBytes >= bytes && usedBytesOf(storage) < 1.6 * bytes;
    });
    assert.equal((await admin.fsck({ verify: true })).isHealthy, true);
    assert.match(redundancyLines(await cluster.status()).join('\n'), /less than with 3 replicas$/m);
    await assert.rejects(
      admin.decommissionNode(victim.address),
      /rs-2-1 needs 3 datanodes, and 2 remain.*redundancy replicas`/,
    );

    victim.kill();
    await objects.verify();
    await objects.fill('later');
    await victim.start();
    await admin.setRedundancy('replicas');
    await cluster.untilStorage(
      'the replicas',
      (storage) =>
        storage.redundancy?.codedContainers === 0 && usedBytesOf(storage) >= 3 * objects.totalBytes,
    );
    await cluster.untilHealthy(3);
    await objects.verify();
  },
);
