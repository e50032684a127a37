import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isStoreError } from '../model/errors.js';
import { ModelCluster } from './model-cluster.test-support.js';
import type { ModelDatanode } from './model-datanode.test-support.js';

/** Set the variable for a longer search. */
const SEEDS = Number(process.env['KONTIKI_SCM_SEEDS'] ?? 3);
const SHAPES = [
  { nodes: 3, replicas: 3 },
  { nodes: 5, replicas: 3 },
  { nodes: 3, replicas: 2 },
  { nodes: 3, replicas: 1 },
];

/** The SCM may refuse what an operator asks for at a bad moment. */
function operate(cluster: ModelCluster, request: Parameters<ModelCluster['call']>[0]): void {
  try {
    cluster.call(request);
  } catch (error) {
    if (!isStoreError(error, 'InvalidArgument', 'NoSuchNode', 'Unavailable')) throw error;
  }
}

/** Destroys data, unless that would destroy the last copy of a block. */
function destroy(cluster: ModelCluster, node: ModelDatanode): void {
  const { random } = cluster;
  const others = cluster.nodes.filter((other) => other !== node);
  if (cluster.lostBlock(others) !== undefined) return;
  if (random.chance(40)) {
    cluster.wipe(node);
    return;
  }
  const replica = random.pick([...node.replicas.values()]);
  const localId = random.pick([...(replica?.blocks.keys() ?? [])]);
  if (localId !== undefined) replica?.blocks.set(localId, false);
}

function injectFault(cluster: ModelCluster): void {
  const { random } = cluster;
  const node = random.pick(cluster.nodes)!;
  const nodeId = node.ref.id;
  const faults = [
    () => (node.isUp = false),
    () => (node.isUp = false),
    () => node.restart(),
    () => cluster.changeLeader(),
    () => {
      // The leader fails before its changes are committed.
      if (node.isUp) cluster.scm.heartbeat(node.heartbeat());
      cluster.changeLeader();
    },
    () => operate(cluster, (scm) => scm.decommissionNode({ nodeId })),
    () => operate(cluster, (scm) => scm.recommissionNode({ nodeId })),
    () => operate(cluster, (scm) => scm.pauseNode({ nodeId, durationMs: 30_000 })),
    () => (node.capacityBytes = random.pick([30_000, 1e9])!),
    () => operate(cluster, (scm) => scm.removeNode({ nodeId })),
  ];
  random.pick(faults)!();
}

function simulate(seed: number, nodes: number, replicas: number): ModelCluster {
  const cluster = new ModelCluster(seed, nodes, replicas);
  const { random } = cluster;
  const returnChance = random.pick([1, 3, 10])!;
  cluster.loss = random.pick([0, 5, 20])!;
  if (random.chance(50)) for (const node of cluster.nodes) node.zone = random.pick(['a', 'b', 'c']);
  for (let round = 0; round < 8; round++) {
    cluster.run(20_000, () => {
      if (random.chance(60)) cluster.write();
      const block = random.chance(30) ? random.pick([...cluster.blocks]) : undefined;
      if (block !== undefined) cluster.delete([{ localId: block[0], containerId: block[1] }]);
      if (random.chance(8)) injectFault(cluster);
      for (const node of cluster.nodes) {
        if (node.isUp || !random.chance(returnChance)) continue;
        if (random.chance(50)) node.restart();
        node.isUp = true;
      }
    });
    // With one replica, the kept one could be destroyed just as its excess copy is deleted.
    if (replicas > 1) destroy(cluster, random.pick(cluster.nodes)!);
  }
  cluster.loss = 0;
  for (const node of cluster.nodes) {
    node.capacityBytes = 1e9;
    node.restart();
  }
  cluster.run(3000);
  for (const { ref } of cluster.nodes) {
    cluster.call((scm) => scm.recommissionNode({ nodeId: ref.id }));
  }
  cluster.run(90_000);
  cluster.assertSettled();
  assert.ok(cluster.write());
  return cluster;
}

for (const { nodes, replicas } of SHAPES) {
  test(`${nodes} nodes with ${replicas} replicas lose and leak nothing under random faults`, () => {
    const kinds = new Set<string>();
    for (let seed = 1; seed <= SEEDS; seed++) {
      try {
        for (const kind of simulate(seed, nodes, replicas).executed.keys()) kinds.add(kind);
      } catch (cause) {
        throw new Error(`seed ${seed} failed: ${cause}`, { cause });
      }
    }
    assert.ok(kinds.has('syncContainer') && kinds.has('deleteContainer'));
  });
}
