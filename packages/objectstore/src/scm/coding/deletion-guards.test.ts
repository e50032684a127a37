import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { DELETIONS } from '../state/rows.js';
import { isEmpty } from './coded-review.js';
import { CodingBed } from './coding-bed.test-support.js';
import { formsOf } from './forms.js';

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

/** The SCM has the reports of the emptied shards, and has not reviewed the container since. */
function emptied() {
  const bed = converted();
  const { cluster } = bed.manager;
  const { row } = cluster.containers.get(1)!;
  for (const { node, report } of formsOf(cluster, row).all) {
    node.replicas.set({ ...report, blockCount: 0, usedBytes: 0, idSum: 0 });
  }
  ok(isEmpty(formsOf(cluster, row)));
  return { cluster, row };
}

test('a coded container is not empty while its shards may not show all blocks (O-11)', () => {
  const { cluster, row } = emptied();
  ok(!isEmpty(formsOf(cluster, { ...row, state: 'closing' })));
  ok(!isEmpty(formsOf(cluster, { ...row, needsAudit: true })));
  const { node, report } = formsOf(cluster, row).all[0]!;
  cluster.copies.set(node, report.containerId, 0);
  ok(!isEmpty(formsOf(cluster, row)));
});

test('an empty coded container stays while a node is dead (O-11)', () => {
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
