import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isStoreError } from '../../model/errors.js';
import { ModelCluster } from '../model-cluster.test-support.js';
import { BLOCK_BYTES, type ModelDatanode } from '../model-datanode.test-support.js';
import type { ScmSettings } from '../settings.js';

const CAPACITY_BYTES = 200 * BLOCK_BYTES;

function add(cluster: ModelCluster, zone?: string): ModelDatanode {
  return Object.assign(cluster.addNode(), { capacityBytes: CAPACITY_BYTES, zone });
}

/** One node for each of `zones`, with that many blocks among them. */
function filled(
  zones: readonly (string | undefined)[],
  replicas = 3,
  settings?: Partial<ScmSettings>,
  blocks = 120,
): ModelCluster {
  const cluster = new ModelCluster(1, 0, replicas, settings);
  for (const zone of zones) add(cluster, zone);
  cluster.run(5000);
  while (cluster.blocks.size < blocks) cluster.run(500, () => cluster.write());
  cluster.run(30_000);
  cluster.assertSettled();
  cluster.executed.clear();
  return cluster;
}

const THREE = [undefined, undefined, undefined];
const blocksOn = ({ replicas }: ModelDatanode): number =>
  [...replicas.values()].reduce((sum, { blocks }) => sum + blocks.size, 0);
const copiesOf = (cluster: ModelCluster): number => cluster.executed.get('syncContainer') ?? 0;
const findingsOf = (cluster: ModelCluster): string[] =>
  cluster.status().findings.map(({ what }) => what);
const holdersOf = (cluster: ModelCluster, id: number): ModelDatanode[] =>
  cluster.nodes.filter(({ isUp, replicas }) => isUp && replicas.has(id));

/** The distinct numbers of zones that the containers are in. */
function zoneCounts(cluster: ModelCluster): number[] {
  const count = (id: number) => new Set(holdersOf(cluster, id).map(({ zone }) => zone)).size;
  return [...new Set([...cluster.blocks.values()].map(count))].sort();
}

for (const replicas of [1, 3]) {
  test(`with ${replicas} replicas, a new node gets its share, and no more (O-41)`, () => {
    const cluster = filled(THREE, replicas);
    const node = add(cluster);
    cluster.run(120_000, () => {
      for (const id of new Set(cluster.blocks.values()))
        assert.ok(holdersOf(cluster, id).length >= replicas);
    });
    cluster.assertSettled();
    const { state, spreadPercent } = cluster.status().balancer!;
    assert.ok(state === 'idle' && spreadPercent <= 10, `${state} at ${spreadPercent} %`);
    assert.equal(copiesOf(cluster), node.replicas.size, 'no container moved twice');
    cluster.executed.clear();
    cluster.changeLeader();
    cluster.run(60_000);
    assert.deepEqual([...cluster.executed], []);
  });
}

test('a full cluster that gets one new node takes uploads again', () => {
  const cluster = filled(THREE);
  for (const node of cluster.nodes) node.capacityBytes = blocksOn(node) * BLOCK_BYTES;
  cluster.run(3000);
  const isFull = (error: unknown) => isStoreError(error, 'ClusterFull');
  assert.throws(() => cluster.write(), isFull);
  assert.equal(
    cluster.status().findings[0]?.next,
    'Free disk space, or add a node. Objects that you no longer need can still be deleted',
  );
  add(cluster);
  cluster.run(30_000);
  assert.ok(cluster.write());
});

test('what does not fit on its other disks leaves a node that empties a disk', () => {
  const cluster = filled([...THREE, undefined, undefined]);
  const node = cluster.nodes[0]!;
  assert.ok(blocksOn(node) > 40);
  Object.assign(node, { isEmptying: true, capacityBytes: 30 * BLOCK_BYTES });
  cluster.run(90_000);
  cluster.assertSettled();
  assert.ok(blocksOn(node) < 30, `${blocksOn(node)} blocks`);
});

test('the balancer keeps to its rate', () => {
  const cluster = filled(THREE, 3, { balanceBytesPerSecond: BLOCK_BYTES / 2 });
  const node = add(cluster);
  cluster.run(60_000);
  // The last container is paid for afterwards.
  assert.ok(blocksOn(node) >= 24 && blocksOn(node) <= 30 + 8, `${blocksOn(node)} blocks`);
});

test('nothing moves while the store is frozen, or the balancer is off (O-28)', () => {
  const off = filled(THREE, 3, { balanceThresholdPercent: 100 });
  const frozen = filled(THREE);
  frozen.call((scm) => scm.setFrozen({ isFrozen: true }));
  for (const cluster of [off, frozen]) {
    add(cluster);
    cluster.run(30_000);
    assert.equal(copiesOf(cluster), 0);
  }
  assert.deepEqual(
    [off.status().balancer?.state, frozen.status().balancer?.state],
    ['off', 'paused'],
  );
  frozen.call((scm) => scm.setFrozen({ isFrozen: false }));
  frozen.run(10_000);
  assert.ok(copiesOf(frozen) > 0);
});

test('no move begins while replicas are repaired', () => {
  const cluster = filled(THREE, 3, { syncsPerNode: 1 });
  cluster.wipe(cluster.nodes[0]!).capacityBytes = CAPACITY_BYTES;
  add(cluster);
  let repairingSteps = 0;
  cluster.run(60_000, () => {
    const { containers, balancer } = cluster.status();
    if (containers.underReplicated <= 4) return;
    repairingSteps++;
    assert.equal(balancer?.moves, 0);
  });
  assert.ok(repairingSteps > 4);
});

test('a move whose target dies, or whose leader changes, leaves every replica', () => {
  const cluster = filled(THREE);
  const node = add(cluster);
  while (node.replicas.size < 2) cluster.run(500);
  cluster.changeLeader();
  while (blocksOn(node) < 30) cluster.run(500);
  node.isUp = false;
  cluster.run(90_000);
  cluster.assertSettled();
  assert.equal(cluster.scm.cluster.moves.size, 0);
});

test('pipelines, repairs and moves keep each container in three zones (O-43)', () => {
  const cluster = filled(['a', 'a', 'a', 'b', 'b', 'c', 'c']);
  assert.deepEqual(zoneCounts(cluster), [3]);
  cluster.nodes[3]!.isUp = false;
  cluster.run(90_000);
  assert.deepEqual(zoneCounts(cluster), [3]);
  const node = add(cluster, 'c');
  cluster.run(90_000, () => assert.deepEqual(zoneCounts(cluster), [3]));
  cluster.assertSettled();
  assert.ok(blocksOn(node) > 20);
});

test('a small zone among many nodes gets a replica of every container', () => {
  const cluster = filled([...Array(20).fill('a'), ...Array(20).fill('b'), 'c']);
  assert.deepEqual(zoneCounts(cluster), [3]);
  cluster.wipe(cluster.nodes.at(-1)!).zone = 'c';
  cluster.run(40_000, () => {
    for (const id of new Set(cluster.blocks.values())) {
      assert.equal(holdersOf(cluster, id).filter(({ zone }) => zone !== 'c').length, 2);
    }
  });
  assert.deepEqual(zoneCounts(cluster), [3]);
});

test('when all nodes have got zones, the stored data is spread over them', () => {
  const cluster = filled(Array(6).fill(undefined), 3, { balanceThresholdPercent: 100 });
  const [{ id }] = [...cluster.scm.cluster.containers.values()].map(({ row }) => row) as [
    { id: number },
  ];
  const first = holdersOf(cluster, id);
  for (const node of first) node.zone = 'a';
  cluster.run(30_000);
  assert.equal(copiesOf(cluster), 0);
  assert.match(findingsOf(cluster).join(), /^No zone is set for \S+ and 2 other nodes/);
  for (const node of cluster.nodes) node.zone ??= 'b';
  cluster.run(2000);
  assert.ok(cluster.status().zones![0]!.soleContainers > 0);
  assert.match(findingsOf(cluster).join(), /containers? could be in more zones/);
  cluster.run(120_000);
  cluster.assertSettled();
  assert.deepEqual([zoneCounts(cluster), findingsOf(cluster)], [[2], []]);
  assert.deepEqual(cluster.status().zones, [
    { name: 'a', soleContainers: 0 },
    { name: 'b', soleContainers: 0 },
  ]);
});

test('when a zone returns, its replicas stay, and those that stood in for them go', () => {
  const cluster = filled(['a', 'a', 'b', 'b', 'c']);
  const node = cluster.nodes[4]!;
  node.isUp = false;
  cluster.run(90_000);
  cluster.assertSettled();
  assert.deepEqual(zoneCounts(cluster), [2]);
  node.zone = undefined;
  node.restart();
  cluster.run(60_000);
  cluster.assertSettled();
  assert.equal(blocksOn(node), 120);
  assert.equal(cluster.status().nodes[4]?.zone, 'c');
});

const FIVE = Array(5).fill(undefined);

function pause(cluster: ModelCluster, { ref }: ModelDatanode, durationMs: number): void {
  cluster.call((scm) => scm.pauseNode({ nodeId: ref.id, durationMs }));
}

test('a node in maintenance gets no writes, and is not replaced until the end (O-44)', () => {
  const cluster = filled(FIVE, 3, { balanceThresholdPercent: 100 });
  const node = cluster.nodes[0]!;
  pause(cluster, node, 200_000);
  cluster.run(10_000);
  const before = blocksOn(node);
  cluster.run(10_000, () => assert.ok(cluster.write()));
  assert.deepEqual([blocksOn(node), node.groups.size], [before, 0]);
  node.isUp = false;
  cluster.run(60_000);
  // Neither a new leader nor its wrong clock makes the maintenance last for ever.
  cluster.wallShiftMs = -1e9;
  cluster.changeLeader();
  cluster.run(100_000);
  assert.equal(copiesOf(cluster), 0);
  assert.match(findingsOf(cluster).join(), /is in maintenance until 1970-01-01T00:0/);
  const other = holdersOf(cluster, [...node.replicas.keys()][0]!)[0]!;
  assert.notDeepEqual(cluster.call((scm) => scm.checkStop({ nodeId: other.ref.id })).reasons, []);
  cluster.run(160_000);
  cluster.assertSettled();
});

test('during a maintenance, two replicas of each container are kept running', () => {
  const cluster = filled(FIVE, 3, { balanceThresholdPercent: 100 });
  const [id] = cluster.blocks.values();
  for (const node of holdersOf(cluster, id!).slice(1)) {
    pause(cluster, node, 600_000);
    cluster.run(10_000);
    node.isUp = false;
  }
  cluster.run(90_000);
  assert.equal(holdersOf(cluster, id!).length, 2);
  for (const one of cluster.blocks.values()) assert.ok(holdersOf(cluster, one).length >= 2);
});

test('a node in maintenance that cannot be spared stays in its pipelines', () => {
  const cluster = filled(THREE);
  const { ref } = cluster.nodes[0]!;
  pause(cluster, cluster.nodes[0]!, 600_000);
  cluster.run(20_000);
  assert.deepEqual([...cluster.executed], []);
  cluster.call((scm) => scm.resumeNode({ nodeId: ref.id }));
  assert.deepEqual(findingsOf(cluster), []);
});

test('while the emptiest node is busy, a much fuller one gets no container to pass on', () => {
  const cluster = filled([...THREE, undefined], 1, { balanceThresholdPercent: 2 }, 240);
  cluster.nodes[3]!.capacityBytes = 1.3 * CAPACITY_BYTES;
  const placesOf = () =>
    [...new Set(cluster.blocks.values())].map((id) => holdersOf(cluster, id)[0]);
  const before = placesOf();
  add(cluster);
  cluster.run(30_000);
  const moved = placesOf().filter((node, n) => node !== before[n]);
  assert.equal(copiesOf(cluster), moved.length, 'no container moved twice');
});
