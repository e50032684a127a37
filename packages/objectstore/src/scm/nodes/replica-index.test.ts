import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from 'kontiki/testing';
import type { ReplicaReport } from '../../rpc/api/heartbeat-api.js';
import { packReplicas, unpackReplicas } from '../../rpc/api/packed-replicas.js';
import { IdMap } from '../state/id-map.js';
import { ReplicaIndex } from './replica-index.js';

const ascending = (ids: Iterable<number>): number[] => [...ids].sort((a, b) => a - b);
const drawId = (random: SeededRandom): number =>
  random.pick([1, 2 ** 32, 2 ** 47])! + (random.nextUint32() % 600);

const SHARD = { shard: { ownerId: 2 ** 47, firstId: 9, k: 4, m: 2 }, wholeBytes: 0 };

function drawReport(random: SeededRandom): ReplicaReport {
  return {
    containerId: drawId(random),
    state: random.pick(['closed', 'closed', 'closed', 'open'] as const)!,
    usedBytes: random.pick([0, 2 ** 40])!,
    blockCount: random.pick([0, 1, 1, 2 ** 32])!,
    commitSequenceId: random.pick([1, 2 ** 40])!,
    deletionSequence: random.pick([0, 7])!,
    ...random.pick([{}, { origin: 'a', idSum: 0 }, { origin: 'b', idSum: 2 ** 32 - 1 }]),
    ...random.pick([{}, { diskId: 'x' }, { isCorrupt: true }]),
    ...random.pick([{}, {}, {}, {}, { stamp: 0 }, SHARD, { ...SHARD, stamp: 2 ** 32 - 1 }]),
  };
}

test('the index returns what was reported, by node and by container', () => {
  const random = new SeededRandom(1);
  const index = new ReplicaIndex<number>();
  const lists = [0, 1, 2].map((node) => index.createList(() => node));
  const expected = lists.map(() => new Map<number, ReplicaReport>());
  for (let step = 1; step <= 12_000; step++) {
    const node = random.nextUint32() % 3;
    const report = drawReport(random);
    for (const list of [lists[node]!, expected[node]!]) {
      if (step % 5000 === 0) list.clear();
      if (step % 4 === 0) list.delete(report.containerId);
    }
    if (step % 4 === 0) continue;
    const isNews = lists[node]!.set(report);
    if (!isNews) assert.deepEqual(report, expected[node]!.get(report.containerId));
    if (step % 7 === 0) {
      assert.ok(lists[node]!.set({ ...report, stamp: 1 }) && lists[node]!.set(report));
    }
    expected[node]!.set(report.containerId, report);
  }
  for (const [node, list] of lists.entries()) {
    const reports = [...expected[node]!.values()];
    assert.deepEqual(ascending(list.keys()), ascending(expected[node]!.keys()));
    assert.equal(list.size, reports.length);
    assert.equal(list.usedCount, reports.filter(({ blockCount }) => blockCount > 0).length);
    for (const report of reports) {
      const found = index.of(report.containerId).filter((one) => one.node === node);
      assert.deepEqual(found, [{ node, report }]);
    }
  }
});

test('packed replicas come back as they were, and bad numbers are refused', () => {
  const random = new SeededRandom(2);
  const reports = Array.from({ length: 400 }, () => drawReport(random));
  const { packed, others } = packReplicas(reports);
  const rest = reports.filter((report) => !others.includes(report));
  assert.ok(rest.length > 50);
  assert.deepEqual(unpackReplicas(JSON.parse(JSON.stringify(packed))), rest);
  for (const numbers of [[1], [0, 0, 0, 0, 0, 0, 0, 0], [1, 0, 0, 0, 0, 0, 1, 0], [1, 0.5]]) {
    assert.throws(() => unpackReplicas({ names: [], numbers }), { reason: 'InvalidArgument' });
  }
});

test('a map of ids lists them in order from any id, also while they are deleted', () => {
  const random = new SeededRandom(3);
  const map = new IdMap<{ id: number }>();
  const ids = ascending(new Set(Array.from({ length: 500 }, () => drawId(random))));
  for (const id of random.shuffle(ids)) map.set(id, { id });
  const listed: number[] = [];
  for (const { id } of map.values(ids[99])) if (map.delete(id)) listed.push(id);
  assert.deepEqual([listed, map.size], [ids.slice(100), 100]);
});
