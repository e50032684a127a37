/** Keys that are overwritten again and again never fill a container, but leave tombstones in it. */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { OpenFiles } from '../../drive/open-files.js';
import { RS_2_1, TestShardSet } from '../coding/shards.test-support.js';
import { Datanodes, KIB, type TestNode, until } from '../datanodes.test-support.js';

const MOST_TOMBSTONES = 50_000;

async function askedToClose(node: TestNode) {
  const seen = node.heartbeats.length;
  await until('a heartbeat', () => node.heartbeats.length > seen);
  return node.last?.closeContainerIds;
}

for (const kind of ['replica', 'shard']) {
  test(`an open ${kind} with many tombstones asks to be closed (O-130a)`, async (t) => {
    // The deleted blocks have no files, and to look for them would take most of the time.
    t.mock.method(OpenFiles.prototype, 'remove', async () => undefined);
    await using cluster = await Datanodes.start(1);
    const node = cluster.node(0);
    const set = new TestShardSet(cluster, RS_2_1, 1);
    const id = kind === 'shard' ? set.idOf(0) : 1;
    const pipeline = await (kind === 'shard' ? set.open() : cluster.pipeline());
    const { localId } = await cluster.write(pipeline, 1, KIB);
    const others = Array.from({ length: MOST_TOMBSTONES - 1 }, (_, n) => localId + 1 + n);
    while (others.length > 0) await node.deleteBlocks(id, others.splice(0, 5000));
    deepEqual(await askedToClose(node), []);
    await node.deleteBlocks(id, [localId]);
    deepEqual(await askedToClose(node), [id]);
    await node.stop();
    await node.start();
    // A startup closes each shard by itself.
    deepEqual(await askedToClose(node), kind === 'shard' ? [] : [id]);
  });
}
