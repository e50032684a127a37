import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { obstacleToDeletion } from '../review/deletions.js';
import { holdersOf, reportedOf } from '../review/holders.js';
import { type ContainerRow, DELETIONS } from '../state/rows.js';
import { CodingBed } from './coding-bed.test-support.js';

function converted(): CodingBed {
  const bed = new CodingBed(3);
  bed.run(500);
  bed.manager.setRedundancy({ policy: 'rs-2-1' });
  bed.run();
  return bed;
}

const shardsOf = ({ nodes }: CodingBed) =>
  nodes.flatMap(({ held }) => [...held.values()].filter(({ shard }) => shard?.ownerId === 1));
const exists = ({ manager }: CodingBed): boolean => manager.cluster.containers.has(1);

test('an empty coded container stays while one of its shards is open', () => {
  const bed = converted();
  const shards = shardsOf(bed);
  for (const { blocks } of shards) blocks.clear();
  const stuck = { get: () => 'open', set: () => undefined, configurable: true };
  Object.defineProperty(shards[0], 'state', stuck);
  bed.run();
  ok(exists(bed));
  Object.defineProperty(shards[0], 'state', { value: 'closed', writable: true });
  bed.run();
  ok(!exists(bed));
});

test('a coded container is not empty while its shards may not show all blocks (O-11)', () => {
  const { cluster } = converted().manager;
  const container = cluster.containers.get(1)!;
  const shards = reportedOf(cluster, 1);
  const obstacleOf = (change: Partial<ContainerRow>, isCorrupt = false) => {
    for (const { node, report } of shards) {
      node.replicas.set({ ...report, blockCount: 0, usedBytes: 0, idSum: 0, isCorrupt });
    }
    const row = { ...container.row, ...change };
    return obstacleToDeletion(holdersOf(cluster, { ...container, row }));
  };
  equal(obstacleOf({}), undefined);
  equal(obstacleOf({ state: 'closing' }), 'open');
  equal(obstacleOf({ needsAudit: true }), 'unproven');
  equal(obstacleOf({ forced: { commitSequenceIds: [1] } }), undefined);
  equal(obstacleOf({}, true), 'unproven');
  equal(obstacleOf({ lastDeletion: container.row.lastDeletion + 1 }), 'changing');
  cluster.copies.set(shards[0]!.node, shards[0]!.report.containerId, 0);
  equal(obstacleOf({}), 'changing');
});

test('an empty coded container stays while a node is dead (O-11a)', () => {
  const bed = converted();
  const absent = bed.add();
  bed.run(500);
  absent.isRunning = false;
  bed.run();
  for (const { blocks } of shardsOf(bed)) blocks.clear();
  bed.run();
  ok(exists(bed));
  absent.isRunning = true;
  bed.run();
  ok(!exists(bed));
});

test('an empty coded container goes only after its whole log of deletions', () => {
  const bed = converted();
  const { cluster } = bed.manager;
  const count = 600;
  const log = { keptAfter: 0, droppedDeletion: count, lastDeletion: count };
  cluster.updateContainer(cluster.containers.get(1)!, log);
  for (const shard of shardsOf(bed)) Object.assign(shard, { blocks: new Set(), applied: count });
  bed.run();
  ok(!exists(bed));
  const removed = bed.changes.filter(([prefix]) => prefix === DELETIONS.prefix);
  equal(removed.length, count);
});

test('a container with empty replicas stays while a former shard has a block', () => {
  const bed = converted();
  bed.manager.setRedundancy({ policy: 'replicas' });
  for (let step = 0; step < 100 && bed.rowOf(1).layout !== undefined; step++) bed.run(100);
  bed.manager.setFrozen({ isFrozen: true });
  const [shard, ...others] = shardsOf(bed);
  equal(others.length, 2);
  for (const one of bed.nodes.flatMap(({ held }) => [...held.values()])) {
    if (one !== shard) one.blocks.clear();
  }
  bed.run();
  ok(exists(bed));
  shard!.blocks.clear();
  bed.manager.setFrozen({ isFrozen: false });
  bed.run();
  deepEqual([exists(bed), shardsOf(bed)], [false, []]);
});
