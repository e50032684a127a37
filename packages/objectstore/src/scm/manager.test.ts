import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ModelCluster } from './model-cluster.test-support.js';
import { ModelDatanode } from './model-datanode.test-support.js';
import { conditionOf } from './review/health.js';
import { holdersOf } from './review/holders.js';
import { resolveSettings, type ScmSettings } from './settings.js';

/** A running cluster with some closed containers and some open ones. */
function filled(nodes: number, replicas: number, settings?: Partial<ScmSettings>): ModelCluster {
  const cluster = new ModelCluster(1, nodes, replicas, settings);
  cluster.run(5000);
  cluster.run(20_000, () => cluster.write());
  cluster.run(5000);
  cluster.assertSettled();
  cluster.executed.clear();
  return cluster;
}

const sizesOf = (cluster: ModelCluster): number[] =>
  cluster.status().pipelines.map(({ members }) => members.length);
const findingsOf = (cluster: ModelCluster): string[] =>
  cluster.status().findings.map(({ what }) => what);
const requireWritable = (cluster: ModelCluster) => () =>
  cluster.call((scm) => scm.writableContainers({}));
const blocksOf = (cluster: ModelCluster) =>
  [...cluster.blocks].map(([localId, containerId]) => ({ localId, containerId }));

test('a new single node is writable after two heartbeats', () => {
  const cluster = new ModelCluster(1, 1, 1);
  assert.throws(requireWritable(cluster), { reason: 'Unavailable' });
  cluster.run(1000);
  assert.ok(cluster.write());
  assert.deepEqual(findingsOf(cluster), []);
});

test('a restart, a pause, a new leader and a suspended machine cause no commands', () => {
  const cluster = filled(4, 3);
  const node = cluster.nodes[0]!;
  node.isUp = false;
  cluster.run(3000);
  cluster.changeLeader();
  cluster.run(3000);
  node.restart();
  cluster.run(20_000);
  cluster.suspend(3_600_000);
  cluster.run(20_000);
  assert.deepEqual([...cluster.executed], []);
});

test('a node that restarts during writes catches up from the log', () => {
  const cluster = filled(4, 3);
  cluster.nodes[0]!.isUp = false;
  cluster.run(8000, () => cluster.write() && cluster.write());
  cluster.nodes[0]!.restart();
  cluster.run(20_000);
  cluster.assertSettled();
  assert.equal(cluster.executed.get('syncContainer'), undefined);
});

for (const how of ['while it runs', 'at a restart', 'before a new leader'] as const) {
  test(`a member that loses a closed container of its pipeline ${how} is no holder`, () => {
    const cluster = new ModelCluster(1, 3, 3, { closeTimeoutMs: 60_000 });
    const node = cluster.nodes[1]!;
    const closed = () => [...node.replicas].find(([, { state }]) => state === 'closed')?.[0];
    cluster.run(5000);
    while (closed() === undefined) cluster.run(100, () => cluster.write());
    cluster.run(2 * cluster.settings.heartbeatMs);
    assert.deepEqual([cluster.status().fewestReplicas, findingsOf(cluster)], [3, []]);
    node.replicas.delete(closed()!);
    if (how !== 'while it runs') node.restart();
    if (how === 'before a new leader') cluster.changeLeader();
    cluster.run(3 * cluster.settings.heartbeatMs);
    assert.equal(cluster.status().fewestReplicas, 2);
    assert.deepEqual(findingsOf(cluster), ['Replicas are lacking for 1 container']);
    cluster.run(90_000);
    cluster.assertSettled();
  });
}

test('a member that returns without the last block of a closed container is no holder', () => {
  const cluster = new ModelCluster(1, 3, 3, { closeTimeoutMs: 60_000 });
  const node = cluster.nodes[1]!;
  const closed = () => [...node.replicas.values()].find(({ state }) => state === 'closed');
  cluster.run(5000);
  while (closed() === undefined) cluster.run(100, () => cluster.write());
  cluster.run(2 * cluster.settings.heartbeatMs);
  assert.equal(cluster.status().fewestReplicas, 3);
  Object.assign(closed()!, { state: 'open', commitSequenceId: closed()!.commitSequenceId - 1 });
  node.restart();
  cluster.run(3 * cluster.settings.heartbeatMs);
  assert.equal(cluster.status().fewestReplicas, 2);
});

test('a member that stays behind a closed container is no holder, whatever its leader says', () => {
  const cluster = new ModelCluster(1, 3, 3, { closeTimeoutMs: 30_000 });
  const node = cluster.nodes[1]!;
  const closed = () => [...node.replicas.values()].find(({ state }) => state === 'closed');
  cluster.run(35_000);
  while (closed() === undefined) cluster.run(100, () => cluster.write());
  cluster.run(2 * cluster.settings.heartbeatMs);
  const behind = { state: 'open', commitSequenceId: closed()!.commitSequenceId - 1 };
  const replica = Object.assign(closed()!, behind);
  cluster.run(5000, () => void Object.assign(replica, behind));
  assert.equal(cluster.status().fewestReplicas, 2);
});

test('a member that has moved, and is behind an open container, is no holder', () => {
  const cluster = new ModelCluster(1, 3, 3);
  const node = cluster.nodes[1]!;
  cluster.run(5000);
  cluster.run(300, () => cluster.write());
  cluster.run(2 * cluster.settings.heartbeatMs);
  const [id, replica] = [...node.replicas].find(
    ([, { commitSequenceId }]) => commitSequenceId > 0,
  )!;
  replica.commitSequenceId--;
  // No pipeline is closed before the next tick.
  const heartbeat = { ...node.heartbeat(), node: { ...node.ref, address: 'elsewhere:1' } };
  cluster.scm.heartbeat(heartbeat);
  const state = cluster.scm.cluster;
  const { holders } = conditionOf(holdersOf(state, state.containers.get(id)!));
  assert.deepEqual([replica.state, holders.length], ['open', 2]);
});

test('with one of three nodes down, writes go on, and the node is restored later', () => {
  const cluster = filled(3, 3);
  const node = cluster.nodes[0]!;
  node.isUp = false;
  cluster.changeLeader();
  cluster.run(40_000, () => requireWritable(cluster)() && cluster.write());
  assert.deepEqual(sizesOf(cluster), [2, 2]);
  assert.match(findingsOf(cluster).join(), /Replicas are lacking.*sends no heartbeats/);
  cluster.delete(blocksOf(cluster).filter(({ localId }) => localId % 2 === 0));
  cluster.run(10_000);
  node.restart();
  cluster.run(60_000, requireWritable(cluster));
  assert.deepEqual([sizesOf(cluster), findingsOf(cluster)], [[3, 3], []]);
  cluster.assertSettled();
});

test('with two of three nodes down, nothing is writable', () => {
  const cluster = filled(3, 3);
  for (const node of cluster.nodes.slice(1)) node.isUp = false;
  cluster.run(40_000);
  assert.throws(requireWritable(cluster), { reason: 'Unavailable', message: /need 2 running/ });
});

test('a wiped node is written off at once, and refilled within the limit on copies', () => {
  const cluster = filled(3, 3, { deadAfterMs: 3_600_000, syncsInAll: 1 });
  const node = cluster.wipe(cluster.nodes[0]!);
  cluster.run(40_000, () => assert.ok(requireWritable(cluster)() && node.syncs.size <= 1));
  assert.equal(cluster.status().nodes.length, 3);
  cluster.assertSettled();
});

test('the most endangered container is copied first', () => {
  const cluster = filled(3, 3, { syncsPerNode: 1 });
  const [first, second, third] = cluster.nodes;
  const closed = [...first!.replicas].filter(([, { state }]) => state === 'closed');
  const [endangered] = closed.at(-1)!;
  second!.replicas.delete(endangered);
  cluster.call((scm) => scm.heartbeat(second!.heartbeat()));
  for (const [id] of closed) third!.replicas.delete(id);
  const { commands } = cluster.call((scm) => scm.heartbeat(third!.heartbeat()));
  const origin = cluster.scm.cluster.containers.get(endangered)!.row.pipelineId;
  const history = { origin, keptAfter: 0, isForced: false };
  assert.deepEqual(commands, [
    { kind: 'syncContainer', containerId: endangered, sources: [first!.ref], ...history },
  ]);
});

test('replicas that are all corrupt repair each other', () => {
  const cluster = filled(3, 3);
  for (const [position, node] of cluster.nodes.entries()) {
    const { blocks } = node.replicas.get(1)!;
    blocks.set([...blocks.keys()][position]!, false);
  }
  cluster.run(20_000);
  cluster.assertSettled();
});

test('a dead node is replaced, and its return leaves no excess', () => {
  const cluster = filled(4, 3);
  cluster.nodes[0]!.isUp = false;
  cluster.run(60_000);
  cluster.assertSettled();
  cluster.nodes[0]!.restart();
  cluster.run(30_000);
  cluster.assertSettled();
});

test('no excess replica is deleted while a kept one is unconfirmed', () => {
  const cluster = filled(1, 1);
  const [first, second] = [cluster.nodes[0]!, cluster.addNode()];
  first.capacityBytes *= 2;
  second.replicas.set(1, structuredClone(first.replicas.get(1)!));
  cluster.run(2000);
  first.isUp = false;
  cluster.run(40_000);
  assert.ok(second.replicas.has(1));
});

test('one node grows to three replicas', () => {
  const cluster = filled(1, 1);
  const raise = () => cluster.call((scm) => scm.setReplicas({ replicas: 3 }));
  assert.throws(raise, { reason: 'InvalidArgument' });
  cluster.addNode();
  cluster.addNode();
  cluster.run(2000);
  raise();
  cluster.call((scm) => scm.setReplicas({ replicas: 1, ifLower: true }));
  assert.match(findingsOf(cluster).join(), /Replicas are lacking/);
  cluster.run(40_000);
  assert.deepEqual(sizesOf(cluster), [3, 3]);
  cluster.assertSettled();
});

test('leaders are spread, and a new node gets its share of pipelines', () => {
  const cluster = filled(3, 3, { pipelinesPerNode: 39 });
  const suggested = cluster.status().pipelines.map(({ members }) => members[0]!.id);
  const leaderships = cluster.nodes.map(
    ({ ref }) => suggested.filter((id) => id === ref.id).length,
  );
  assert.deepEqual(leaderships, [13, 13, 13]);
  const added = cluster.addNode();
  cluster.run(30_000);
  assert.ok(added.groups.size >= 20);
  assert.ok(cluster.nodes.every(({ groups }) => groups.size <= 39));
  cluster.executed.clear();
  cluster.run(30_000);
  assert.deepEqual([...cluster.executed], []);
});

test('a decommissioned node is emptied, and stays out once it is removed', () => {
  const cluster = filled(4, 3);
  const [node, other] = cluster.nodes;
  const nodeId = node!.ref.id;
  const refused = { reason: 'InvalidArgument' };
  assert.throws(() => cluster.call((scm) => scm.removeNode({ nodeId })), refused);
  cluster.call((scm) => scm.decommissionNode({ nodeId }));
  assert.throws(() => cluster.scm.decommissionNode({ nodeId: other!.ref.id }), refused);
  cluster.run(60_000, requireWritable(cluster));
  assert.deepEqual([node!.replicas.size, node!.groups.size], [0, 0]);
  cluster.call((scm) => scm.removeNode({ nodeId }));
  cluster.changeLeader();
  cluster.run(5000);
  assert.equal(cluster.status().nodes.length, 3);
  cluster.assertSettled();
});

test('a full cluster refuses writes by name, and takes them again after deletions', () => {
  const cluster = filled(3, 3);
  for (const node of cluster.nodes) node.capacityBytes = 1000;
  cluster.run(5000);
  assert.throws(requireWritable(cluster), { reason: 'ClusterFull' });
  cluster.delete(blocksOf(cluster));
  cluster.run(10_000);
  assert.ok(cluster.nodes.every(({ replicas }) => replicas.size === 0));
  assert.ok(cluster.write());
});

test('a writer that has failed on every container gets a new one', () => {
  const { scm } = filled(1, 1);
  const idsOf = (containerIds: number[]): number[] =>
    scm.writableContainers({ exclude: { containerIds } }).containers.map((one) => one.containerId);
  const before = idsOf([]);
  assert.ok(Math.min(...idsOf(before)) > Math.max(...before));
});

test('a new leader locates a closed container only after a report', () => {
  const cluster = filled(3, 3);
  const locate = () => cluster.scm.locateContainers({ containerIds: [1] }).locations[0]!.replicas;
  cluster.changeLeader();
  assert.throws(locate, { reason: 'Unavailable' });
  cluster.nodes[0]!.replicas.get(1)!.blocks.set(0, false);
  for (const node of cluster.nodes) node.restart();
  for (const node of cluster.nodes) cluster.scm.heartbeat(node.heartbeat());
  assert.deepEqual(locate()[2], cluster.nodes[0]!.ref);
});

test('a heartbeat that a later one has overtaken brings no replica back', () => {
  const cluster = filled(3, 3);
  const node = cluster.nodes[0]!;
  const isCounted = () => cluster.scm.cluster.nodes.get(node.ref.id)!.replicas.has(1);
  node.restart();
  const late = { ...node.heartbeat(), serial: 1 };
  node.replicas.delete(1);
  cluster.scm.heartbeat({ ...node.heartbeat(), serial: 2 });
  assert.deepEqual(cluster.scm.heartbeat(late).commands, []);
  assert.equal(isCounted(), false);
  // A new process counts from the beginning.
  cluster.scm.heartbeat({ ...late, startId: 'next' });
  assert.equal(isCounted(), true);
});

test('an unknown replica is kept, and its id is not used again', () => {
  const cluster = filled(1, 1);
  const node = cluster.nodes[0]!;
  node.replicas.set(500, structuredClone(node.replicas.get(1)!));
  cluster.run(40_000, () => cluster.write());
  assert.ok(node.replicas.has(500) && node.replicas.has(501));
  assert.match(findingsOf(cluster).join(), /1 container unknown/);
});

test('two running nodes with one address do not keep displacing each other', () => {
  const { scm, nodes } = filled(1, 1);
  scm.heartbeat(new ModelDatanode({ ...nodes[0]!.ref, id: 'ffffffff' }).heartbeat());
  assert.throws(() => scm.heartbeat(nodes[0]!.heartbeat()), { reason: 'InvalidConfiguration' });
});

test('a removed node that returns with the only copy of a block is believed', () => {
  const cluster = filled(3, 3, { containerBytes: 1e6 });
  const [behind, ...ahead] = cluster.nodes;
  behind!.isUp = false;
  cluster.run(3000, () => cluster.write());
  ahead[0]!.isUp = false;
  cluster.wipe(ahead[1]!);
  behind!.restart();
  cluster.run(40_000);
  assert.equal(cluster.executed.get('finalizeContainer'), undefined);
  cluster.call((scm) => scm.removeNode({ nodeId: ahead[0]!.ref.id }));
  cluster.run(20_000);
  assert.equal(cluster.executed.get('finalizeContainer'), 2);
  ahead[0]!.restart();
  cluster.run(30_000);
  cluster.assertSettled();
});

test('the work of a heartbeat does not grow with the number of containers', (t) => {
  const lookups = [2000, 20_000].map((count) => {
    const cluster = filled(3, 3);
    const { scm } = cluster;
    const node = cluster.nodes[0]!;
    const pipeline = [...scm.cluster.pipelines.values()][0]!;
    const idle = node.heartbeat();
    const report = { state: 'closed', usedBytes: 1, blockCount: 1, deletionSequence: 0 } as const;
    const replicas = Array.from({ length: count }, () => {
      const containerId = scm.cluster.row.nextContainerId;
      scm.cluster.createContainer(pipeline);
      scm.cluster.updateContainer(scm.cluster.containers.get(containerId)!, { state: 'closed' });
      return { ...report, containerId, commitSequenceId: 1 };
    });
    scm.cluster.takeChanges();
    scm.heartbeat({ ...idle, replicas });
    const get = t.mock.method(scm.cluster.containers, 'get');
    scm.heartbeat(idle);
    return get.mock.callCount();
  });
  assert.equal(lookups[1], lookups[0]);
});

test('settings that cannot work are refused, and short timeouts shorten the defaults', () => {
  for (const settings of [{ pipelinesPerNode: 41 }, { heartbeatMs: 5000 }, { syncsInAll: 0 }]) {
    assert.throws(() => resolveSettings(settings), { reason: 'InvalidConfiguration' });
  }
  const { heartbeatMs, silentAfterMs, staleAfterMs } = resolveSettings({ deadAfterMs: 2000 });
  assert.deepEqual([heartbeatMs, silentAfterMs, staleAfterMs], [250, 1000, 1000]);
});

test('a container without replicas counts as missing only while a key needs it', () => {
  const cluster = filled(1, 1);
  const [node] = cluster.nodes;
  const counts = () => [cluster.status().containers.missing, cluster.status().pendingDeletions];
  const [containerId] = cluster.blocks.values();
  const blocks = blocksOf(cluster).filter((block) => block.containerId === containerId);
  node!.replicas.delete(containerId!);
  node!.restart();
  cluster.run(15_000);
  assert.deepEqual(counts(), [1, 0]);
  cluster.delete(blocks.slice(1));
  cluster.run(15_000);
  assert.deepEqual(counts(), [1, blocks.length - 1]);
  cluster.delete(blocks.slice(0, 1));
  cluster.run(15_000);
  assert.deepEqual([counts(), findingsOf(cluster)], [[0, 0], []]);
  // A replica that returns still gets these deletions.
  assert.equal(cluster.scm.cluster.containers.get(containerId!)?.row.pendingBlocks, blocks.length);
});
