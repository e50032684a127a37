import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { DELETIONS } from '../rows.js';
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

test('a container with empty replicas stays until its former shards are retired', () => {
  const bed = converted();
  bed.manager.setRedundancy({ policy: 'replicas' });
  for (let step = 0; step < 100 && bed.rowOf(1).layout !== undefined; step++) bed.run(100);
  equal(shardsOf(bed).length, 3);
  for (const { blocks } of bed.nodes.flatMap(({ held }) => [...held.values()])) blocks.clear();
  bed.run();
  ok(!exists(bed));
  const shardIds = bed.commands.flatMap((one) =>
    one.kind === 'retireContainer' && one.containerId !== 1 ? [one.containerId] : [],
  );
  equal(new Set(shardIds).size, 3);
});
