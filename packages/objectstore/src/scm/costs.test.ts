/** What the SCM of one machine does for coded containers, each of which has many shards there. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { NULL_LOGGER, nodeRuntime } from 'kontiki';
import { Manager } from './manager.js';
import { resolveSettings } from './settings.js';

const WIDTH = 8;
const range = (count: number) => [...Array(count).keys()];

function machineWith(count: number) {
  const node = { id: randomUUID(), address: 'a:9854' };
  const containers = range(count).map((n) => ({
    ...{ id: 10 * n + 1, state: 'closed', pipelineId: 'p', memberCount: 1 },
    ...{ droppedDeletion: 0, lastDeletion: 0, pendingBlocks: 0 },
    layout: { k: 4, m: 4, firstId: 10 * n + 2 },
  }));
  const shards = containers.flatMap(({ id, layout }) =>
    range(WIDTH).map((n) => ({
      ...{ containerId: layout.firstId + n, state: 'closed', shard: { ...layout, ownerId: id } },
      ...{ usedBytes: 25, wholeBytes: 100, blockCount: 1, diskId: `${n}` },
      ...{ commitSequenceId: 1, deletionSequence: 0 },
    })),
  );
  const state = { nowMs: 0, reviews: 0 };
  const rows = {
    cluster: { replicas: 1, policy: 'rs-4-4', nextContainerId: 1e6, nextLocalId: 1 },
    nodes: [{ ...node, service: 'inService', isDead: false }],
    ...{ containers, pipelines: [], tombstones: [], removed: [] },
  };
  const manager = new Manager(rows, {
    ...{
      term: 1,
      settings: resolveSettings({}),
      random: nodeRuntime().random,
      logger: NULL_LOGGER,
    },
    ...{ nowMs: () => state.nowMs, wallTimeMs: () => state.nowMs },
    count: (event) => (state.reviews += Number(event === 'reviews')),
  });
  const space = { capacityBytes: 1e13, freeBytes: 1e13, usedBytes: 0 };
  const disks = range(WIDTH).map((n) => ({ id: `${n}`, path: `/${n}`, ...space }));
  const none = 'pipelines removedContainerIds closeContainerIds syncs failedSyncs'.split(' ');
  /** Returns the reviews for each container. */
  const report = (startId: string, replicas = shards): number => {
    state.reviews = 0;
    manager.heartbeat({
      ...Object.fromEntries(none.map((name) => [name, []])),
      ...{ node, startId, disks, replicas, isFullReport: true, knowsShards: true, level: 4 },
    });
    while (manager.cluster.reviews.isBehind) manager.tick();
    return Math.round(state.reviews / count);
  };
  return { manager, state, shards, report };
}

test('a start and a restart cost one review of each container, and not of each shard', () => {
  const { report } = machineWith(300);
  assert.deepEqual([report('first'), report('second')], [1, 1]);
});

test('no container counts as missing while the only node opens its disks', () => {
  const { manager, state } = machineWith(10);
  const missingAt = (untilMs: number) => {
    while (state.nowMs < untilMs) state.nowMs += manager.tick();
    return manager.getStatus().containers.missing;
  };
  assert.deepEqual([missingAt(120_000), missingAt(400_000)], [0, 10]);
});

test('the totals follow the reports, and `status` looks at no healthy container', () => {
  const { manager, shards, report } = machineWith(50);
  const totals = () => {
    const { codedContainers, storedBytes, survives } = manager.getStatus().redundancy;
    return [codedContainers, storedBytes, survives?.disks];
  };
  report('first', shards.slice(2));
  assert.deepEqual(totals(), [50, 9950, 2]);
  report('first');
  const { cluster } = manager;
  Object.defineProperty(cluster.containers.get(11), 'coding', { get: () => assert.fail('a walk') });
  assert.deepEqual(totals(), [50, 10_000, 4]);
});
