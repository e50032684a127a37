import { deepEqual, equal, match, ok, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { FORMAT } from '../../db/format.js';
import type { Redundancy } from '../../model/redundancy.js';
import { writeOffsOf } from '../review/write-offs.js';
import type { ContainerRow } from '../state/rows.js';
import { type BedNode, BLOCK_BYTES, CodingBed } from './coding-bed.test-support.js';

function coded(bed: CodingBed, policy: Redundancy): CodingBed {
  bed.run(500);
  bed.manager.setRedundancy({ policy });
  bed.run();
  return bed;
}

const findingsOf = ({ manager }: CodingBed) => manager.getStatus().findings.map(({ what }) => what);
const holdersOf = ({ nodes }: CodingBed, id: number) => nodes.filter(({ held }) => held.has(id));
const countOf = ({ commands }: CodingBed, kind: string) =>
  commands.filter((one) => one.kind === kind).length;

test('a policy that the nodes or disks cannot hold is refused with what is missing', () => {
  const bed = new CodingBed(3);
  const set = (policy: Redundancy) => () => bed.manager.setRedundancy({ policy });
  throws(set('rs-2-1'), { reason: 'Unavailable' });
  bed.run(500);
  throws(set('rs-3-1'), /needs 4 datanodes.*cluster has 3\. Add 1 node, or choose rs-2-1$/);
  throws(set('mirror-5'), /needs 5 datanodes, one for each copy.*Add 2 nodes, or choose mirror-3$/);
  bed.nodes[1]!.knowsShards = false;
  bed.run(100);
  throws(set('rs-2-1'), /node1:9860 runs a release without erasure coding/);
  equal(bed.changes.filter(([prefix]) => prefix === FORMAT.prefix).length, 0);
  const single = new CodingBed(1, { replicas: 1 });
  single.run(500);
  throws(() => coded(single, 'rs-3-1'), /needs 4 working disks.*node has 1\. Add 3 disks$/);
});

test('replicas become shards and go, and the status says what that saves and survives', () => {
  const bed = coded(new CodingBed(3), 'rs-3-2');
  deepEqual([bed.spread.sort(), holdersOf(bed, 1)], [[1, 2, 2], []]);
  const { redundancy, fewestReplicas } = bed.manager.getStatus();
  const { storedBytes = 0, savedBytes = 0, ...rest } = redundancy ?? {};
  deepEqual(rest, {
    ...{ policy: 'rs-3-2', domain: 'node', codedContainers: 1, unconverted: 0, converting: 0 },
    ...{ codedBytes: 10 * BLOCK_BYTES, survives: { nodes: 1, disks: 1 } },
  });
  deepEqual(
    [Math.round(storedBytes), Math.round(savedBytes), fewestReplicas],
    [16_666_667, 13_333_333, 2],
  );
  deepEqual(bed.changes.find(([prefix]) => prefix === FORMAT.prefix)?.[2], {
    name: 'scm',
    version: 2,
  });
  deepEqual([findingsOf(bed), bed.manager.checkStop({}).reasons], [[], []]);
  coded(bed, 'replicas');
  deepEqual([bed.spread, holdersOf(bed, 1).length, bed.rowOf(1).layout], [[0, 0, 0], 3, undefined]);
});

test('a replica that went missing is written off once shards have taken its place', () => {
  const bed = new CodingBed(3);
  const replica = { containerId: 1, origin: 'origin', blockCount: 10, commitSequenceId: 1 };
  const isWrittenOff = (change = {}) =>
    writeOffsOf(bed.manager.cluster, [{ ...replica, ...change }]).length === 1;
  coded(bed, 'rs-2-1');
  equal(isWrittenOff(), true);
  equal(isWrittenOff({ commitSequenceId: 2 }), false);
  equal(isWrittenOff({ origin: 'another' }), false);
  bed.nodes[0]!.isRunning = false;
  bed.run(1000);
  equal(isWrittenOff(), false);
});

test('a frozen store neither converts nor retires', () => {
  const bed = new CodingBed(3);
  bed.run(500);
  bed.manager.setRedundancy({ policy: 'rs-2-1' });
  while (bed.rowOf(1).layout === undefined) bed.run(100);
  bed.manager.setFrozen({ isFrozen: true });
  bed.run();
  deepEqual([holdersOf(bed, 1).length, bed.spread], [3, [1, 1, 1]]);
  coded(bed, 'rs-2-2');
  deepEqual(bed.spread, [1, 1, 1]);
});

test('the status counts missing replicas and missing shards apart', () => {
  const bed = new CodingBed(3, { count: 3 });
  for (const node of bed.nodes) node.held.delete(3);
  coded(bed, 'rs-2-1');
  for (const node of bed.nodes.slice(1)) node.isRunning = false;
  bed.run();
  deepEqual(
    findingsOf(bed).filter((what) => /replica of|shards of/.test(what)),
    [
      'No running node has a replica of 1 container',
      'The running nodes and working disks have too few shards of 2 containers',
    ],
  );
});

test('a shard of a dead node waits for a node that has none, and another stop is refused', () => {
  const bed = coded(new CodingBed(3), 'rs-2-1');
  bed.nodes[2]!.isRunning = false;
  bed.run();
  deepEqual(
    [bed.spread, bed.manager.getStatus().redundancy?.survives],
    [[1, 1, 1], { nodes: 0, disks: 0 }],
  );
  ok(findingsOf(bed).includes('Shards are lacking for 1 container'));
  match(`${bed.manager.checkStop({ nodeId: bed.nodes[0]!.ref.id }).reasons}`, /too few shards/);
  bed.add();
  bed.run();
  equal(bed.spread[3], 1);
  bed.nodes[2]!.isRunning = true;
  bed.run();
  equal(bed.spread[2]! + bed.spread[3]!, 1);
});

test('too few shards are rebuilt, and audited, once no other is expected (O-55e)', () => {
  const bed = coded(new CodingBed(3), 'rs-2-1');
  const { id: nodeId } = bed.nodes[2]!.ref;
  const builtAfter = (durationMs: number): number => {
    const before = countOf(bed, 'buildContainer');
    bed.run(durationMs);
    return countOf(bed, 'buildContainer') - before;
  };
  bed.nodes[2]!.isRunning = false;
  bed.run(600);
  bed.nodes[1]!.held.clear();
  equal(builtAfter(1000), 0);
  bed.manager.pauseNode({ nodeId, durationMs: 60_000 });
  equal(builtAfter(3000), 0);
  equal(bed.rowOf(1).needsAudit, undefined);
  bed.changes.length = 0;
  bed.manager.resumeNode({ nodeId });
  equal(builtAfter(200), 1);
  ok(bed.changes.some(([, , row]) => (row as ContainerRow | null)?.needsAudit === true));
});

test('with a node gone for good, a narrower code takes over from the degraded one', () => {
  const bed = coded(new CodingBed(4), 'rs-3-1');
  const nodeId = bed.nodes[3]!.ref.id;
  throws(() => bed.manager.decommissionNode({ nodeId }), /redundancy rs-2-1`$/);
  bed.nodes.pop();
  bed.run();
  bed.manager.removeNode({ nodeId });
  bed.run();
  match(`${findingsOf(bed)}`, /The policy rs-3-1 needs 4 datanodes/);
  coded(bed, 'rs-2-1');
  deepEqual([bed.spread, bed.rowOf(1).layout?.k, findingsOf(bed)], [[1, 1, 1], 2, []]);
});

test('a decommissioned node gives its shard to one that has none', () => {
  const bed = coded(new CodingBed(4), 'rs-2-1');
  const leaving = bed.nodes.find(({ shards }) => shards.length > 0)!;
  bed.manager.decommissionNode({ nodeId: leaving.ref.id });
  bed.run();
  deepEqual([leaving.held.size, bed.spread.sort()], [0, [0, 1, 1, 1]]);
});

test('shards spread over new nodes and over zones', () => {
  const bed = coded(new CodingBed(3), 'rs-3-2');
  for (const _ of [3, 4]) bed.add();
  bed.run(5000);
  deepEqual(
    [bed.spread, bed.manager.getStatus().redundancy?.survives?.nodes],
    [[1, 1, 1, 1, 1], 2],
  );
  const zoned = new CodingBed(5, { count: 6 });
  for (const [n, node] of zoned.nodes.entries()) node.zone = 'aaabc'[n];
  coded(zoned, 'rs-2-1').run();
  deepEqual(zoned.spread.slice(3), [6, 6]);
  equal(zoned.manager.getStatus().zones?.[0]?.soleContainers, 0);
});

test('the balancer moves shards to an empty node, and never two of one layout', () => {
  const bed = new CodingBed(3, { count: 12, settings: { minFreeBytes: 1 } });
  for (const node of bed.nodes) node.capacityBytes = 200 * BLOCK_BYTES;
  coded(bed, 'rs-2-1');
  const added = bed.add();
  added.capacityBytes = 200 * BLOCK_BYTES;
  bed.run(8000);
  const owners = added.shards.map(({ shard }) => shard?.ownerId);
  ok(owners.length >= 5, `${bed.spread}`);
  deepEqual([new Set(owners).size, bed.spread.reduce((a, b) => a + b)], [owners.length, 36]);
});

test('a single node codes over its disks, and spreads the shards when it becomes a cluster', () => {
  const bed = new CodingBed(1, { replicas: 1 });
  bed.nodes[0]!.disks = 3;
  coded(bed, 'rs-2-1');
  const { domain, survives } = bed.manager.getStatus().redundancy ?? {};
  deepEqual([bed.spread, domain, survives], [[3], 'disk', { nodes: 0, disks: 1 }]);
  const offered = () => bed.manager.writableContainers({ wish: { size: 'small' } }).containers;
  equal(offered()[0]?.pipeline.layout?.k, 2);
  bed.nodes[0]!.disks = 2;
  bed.run(1000);
  equal(offered()[0]?.pipeline.layout?.k, 1);
  bed.nodes[0]!.disks = 3;
  bed.add();
  bed.run();
  deepEqual(bed.spread, [3, 0]);
  bed.add();
  bed.run(5000);
  deepEqual(bed.spread, [1, 1, 1]);
  for (const { pipeline } of offered())
    equal(new Set(pipeline.members.map(({ id }) => id)).size, 3);
});

test('a set with a lost block spreads over new nodes, and stays there once it is intact', () => {
  const bed = new CodingBed(1, { replicas: 1 });
  bed.nodes[0]!.disks = 3;
  coded(bed, 'rs-2-1');
  const corrupt = bed.nodes[0]!.shards.slice(0, 2).map(({ containerId }) => containerId);
  for (const id of corrupt) bed.nodes[0]!.held.get(id)!.isCorrupt = true;
  bed.hasLostBlock = true;
  for (let n = 0; n < 4; n++) bed.add();
  bed.run(20_000);
  const [first, ...others] = bed.spread;
  deepEqual([first, others.toSorted()], [3, [0, 0, 1, 1]]);
  equal(countOf(bed, 'retireContainer'), 1, 'only the former replica has gone');

  bed.hasLostBlock = false;
  for (let steps = 0; steps < 3000 && bed.spread[0] !== 1; steps++) {
    bed.run(100);
    deepEqual(bed.spread.slice(1), others);
  }
  equal(bed.spread[0], 1);
});

test('shards that were opened on too few drives take no writes once there are more', () => {
  const bed = new CodingBed(1, { replicas: 1 });
  const [node] = bed.nodes as [BedNode];
  node.disks = 2;
  coded(bed, 'rs-2-2');
  const offered = () =>
    bed.manager.writableContainers({ wish: { size: 'small' } }).containers[0]?.containerId;
  const first = offered();
  bed.run(1000);
  equal(offered(), first);
  for (const [id, held] of node.held) held.diskId = `${id % 2}`;
  node.disks = 4;
  bed.run(1000);
  ok(offered()! > first!);
});

test('shards that share a drive are a finding until they are spread over all drives', () => {
  const bed = new CodingBed(1, { replicas: 1 });
  const [node] = bed.nodes as [BedNode];
  node.disks = 4;
  coded(bed, 'rs-2-2');
  const findingsWith = (disks: number, used: number) => {
    node.disks = disks;
    for (const [id, held] of node.held) held.diskId = `${id % used}`;
    bed.run(1000);
    return findingsOf(bed);
  };
  deepEqual(findingsWith(3, 3), []);
  deepEqual(findingsWith(4, 3), ['One drive has too many shards of 1 container']);
  deepEqual(findingsWith(4, 4), []);
});

test('a shard that lacks a block gets it, and a fragment is not fetched again and again', () => {
  const bed = coded(new CodingBed(3), 'rs-2-1');
  const [first, second] = bed.nodes.map(({ held, shards }) => held.get(shards[0]!.containerId)!);
  first!.blocks.delete(4);
  second!.blocks.add(77);
  bed.run();
  deepEqual(
    bed.nodes.map(({ shards }) => shards[0]?.blockCount),
    [10, 11, 10],
  );
  const builds = countOf(bed, 'buildContainer');
  bed.run();
  deepEqual([countOf(bed, 'buildContainer'), findingsOf(bed)], [builds, []]);
});

test('replicas ask for a block that only a leftover shard lists, and then let it go', () => {
  const bed = new CodingBed(3);
  const shard = { k: 2, m: 1, firstId: 50, ownerId: 1 };
  for (const [n, { held }] of bed.nodes.entries()) {
    const blocks = new Set([...held.get(1)!.blocks, ...(n === 0 ? [77] : [])]);
    held.set(50 + n, { state: 'closed', blocks, origin: 'origin', shard });
  }
  bed.run();
  const builds = countOf(bed, 'buildContainer');
  deepEqual([builds >= 3, bed.spread, findingsOf(bed)], [true, [0, 0, 0], []]);
  bed.run();
  equal(countOf(bed, 'buildContainer'), builds);
});

test('the repair of a corrupt replica names a single shard of a former encoding (O-55b)', () => {
  const bed = new CodingBed(1, { replicas: 1 });
  const { held, ref } = bed.nodes[0]!;
  const set = { k: 2, m: 1, firstId: 50 };
  held.set(51, { ...held.get(1)!, shard: { ...set, ownerId: 1 } });
  held.get(1)!.isCorrupt = true;
  bed.run(500);
  const copies = bed.commands.filter(({ kind }) => /^(sync|build|retire)Container/.test(kind));
  deepEqual(copies[0], {
    kind: 'syncContainer',
    containerId: 1,
    sources: [ref],
    layouts: [{ ...set, holders: [[], [ref], []] }],
    origin: 'origin',
    keptAfter: 0,
    isForced: false,
  });
  deepEqual([...new Set(copies.map(({ kind }) => kind))], ['syncContainer']);
});

test('a shard of another layout with the same id is no holder of the present one', () => {
  const bed = coded(new CodingBed(3), 'rs-2-1');
  const { firstId } = bed.rowOf(1).layout!;
  bed.manager.setFrozen({ isFrozen: true });
  const [blocks, shard] = [new Set([1]), { k: 2, m: 1, firstId: firstId - 2, ownerId: 1 }];
  const stranger = bed.add();
  stranger.held.set(firstId, { state: 'closed', blocks, origin: 'origin', shard });
  bed.run();
  const { layouts } = bed.manager.locateContainers({ containerIds: [1] }).locations[0]!.coded!;
  deepEqual(
    layouts.map(({ holders }) => holders.map(({ length }) => length)),
    [
      [1, 1, 1],
      [0, 0, 1],
    ],
  );
});

test('an SCM from before a conversion takes the container from its shards', () => {
  const bed = coded(new CodingBed(3), 'rs-2-1');
  const { layout } = bed.rowOf(1);
  bed.changes.length = 0;
  bed.restore().setFrozen({ isFrozen: true });
  bed.run();
  deepEqual(bed.rowOf(1).layout, layout);
  equal(bed.manager.locateContainers({ containerIds: [1] }).locations[0]?.coded?.layouts.length, 1);
  equal(bed.manager.getStatus().containers.missing, 0);
});

test('only large blocks of a cluster are encoded on write, while all shards are live', () => {
  const bed = coded(new CodingBed(3), 'rs-2-1');
  const ask = (size: 'small' | 'large') => () => bed.manager.writableContainers({ wish: { size } });
  deepEqual(
    ask('large')().containers.map(
      ({ pipeline }) => new Set(pipeline.members.map(({ id }) => id)).size,
    ),
    [3, 3],
  );
  // These datanodes open no pipeline, so a writer that is sent to one gets this.
  throws(ask('small'), /no pipeline is open yet/);
  bed.nodes[0]!.isRunning = false;
  bed.run(600);
  throws(ask('large'), /no pipeline is open yet/);
});

test('the status counts the open containers of buckets with their own policy', () => {
  const bed = new CodingBed(3, { count: 0 });
  bed.run();
  const { cluster } = bed.manager;
  const before = bed.manager.getStatus().containers.open;
  cluster.createContainer([...cluster.pipelines.values()][0]!, 'rs-2-1');
  equal(bed.manager.getStatus().containers.open, before + 1);
});
