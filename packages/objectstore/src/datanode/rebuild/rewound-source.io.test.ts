/** A source can get a deleted block back, and go back in its deletions, while it is listed. */
import { deepEqual } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Command } from '../../proto/datanode-types.js';
import { ReadConnections, type ReadSource } from '../../rpc/datanode/read-connections.js';
import { TestShardSet } from '../coding/shards.test-support.js';
import { Datanodes, type TestNode } from '../datanodes.test-support.js';

function sync(target: TestNode, source: TestNode): Promise<void> {
  return target.command(
    { kind: 'syncContainer', containerId: 1, sources: [source.ref], keptAfter: 0 },
    () => target.replicas.get(1)?.blockCount === 2,
  );
}

/** The second node has deleted the last of two blocks, and has it again at its second listing. */
async function setUp(t: TestContext, cluster: Datanodes) {
  const [first, source] = [cluster.node(0), cluster.node(1)];
  const pipeline = await cluster.pipeline([first]);
  await cluster.write(pipeline, 1, 100);
  const { localId } = await cluster.write(pipeline, 1, 200);
  await cluster.closeContainer(pipeline, 1);
  source.getsRepetitions = false;
  await sync(source, first);
  await source.deleteBlocks(1, [localId]);
  const { to } = ReadConnections.prototype;
  let listings = 0;
  t.mock.method(ReadConnections.prototype, 'to', function (this: ReadConnections, node: never) {
    const real = to.call(this, node);
    const stream: ReadSource['stream'] = async function* (request, ...rest) {
      const isListed = request.command === Command.ListBlock && node['id'] === source.ref.id;
      if (isListed && ++listings === 2) await sync(source, first);
      yield* real.stream(request, ...rest);
    };
    return { call: real.call.bind(real), stream };
  });
  return { source, origin: pipeline.id };
}

test('a replica goes back as far as its source does during the copy (O-7)', async (t) => {
  await using cluster = await Datanodes.start(3);
  const { source } = await setUp(t, cluster);
  await sync(cluster.node(2), source);
  const { blockCount, deletionSequence } = cluster.node(2).replicas.get(1)!;
  deepEqual([blockCount, deletionSequence], [2, 0]);
});

test('a shard goes back as far as its sources do during the build (O-54)', async (t) => {
  await using cluster = await Datanodes.start(3);
  const { source, origin } = await setUp(t, cluster);
  const layout = new TestShardSet(cluster, { k: 2, m: 1 }, 1, origin);
  await layout.build(2, { replicas: [source.ref], layouts: [] });
  const { blockCount, deletionSequence } = layout.reportOf(2)!;
  deepEqual([blockCount, deletionSequence], [2, 0]);
});
