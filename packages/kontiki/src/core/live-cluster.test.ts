import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RaftPeerRole } from '../protocol/peer.js';
import { LiveCluster, replay } from './scenario/live-cluster.test-support.js';
import { formatStory, parseStory } from './scenario/story.test-support.js';

const SECOND_MS = 1000;

function leaders(cluster: LiveCluster): string[] {
  return [...cluster.nodes.values()]
    .filter(({ up, engine }) => up && engine.role === RaftPeerRole.LEADER)
    .map(({ id }) => id);
}

function pass(cluster: LiveCluster, ms: number): void {
  cluster.runTo(cluster.nowMs + ms);
}

function describe({ nodes, events }: LiveCluster): unknown {
  const logs = [...nodes.values()].map(({ id, engine, disk }) => [
    ...[id, engine.role, engine.currentTerm, engine.commitIndex],
    ...disk.log.map(({ term, payload }) => `${term}:${payload}`),
  ]);
  return { logs, events };
}

test('the write of a partitioned leader is replaced by those of its successor', () => {
  const cluster = new LiveCluster({ seed: 1, size: 3 });
  pass(cluster, SECOND_MS);
  const [first = ''] = leaders(cluster);
  const others = [...cluster.nodes.keys()].filter((id) => id !== first);
  const links = others.map((id) => [first, id].sort().join('-'));
  for (const link of links) cluster.act('cut', link);
  cluster.act('write', first);
  pass(cluster, SECOND_MS);
  const [second = ''] = leaders(cluster);
  assert.notEqual(second, first);
  cluster.act('write', second);
  for (const link of links) cluster.act('mend', link);
  pass(cluster, SECOND_MS);
  assert.deepEqual(leaders(cluster), [second]);
  for (const { disk } of cluster.nodes.values()) {
    const written = disk.log.map(({ payload }) => payload).filter((payload) => payload !== 'own');
    assert.deepEqual(written, ['w2']);
  }
});

test('a server that was stopped catches up', () => {
  const cluster = new LiveCluster({ seed: 2, size: 5 });
  pass(cluster, SECOND_MS);
  const [leader = ''] = leaders(cluster);
  cluster.act('stop', leader);
  pass(cluster, SECOND_MS);
  const [next = ''] = leaders(cluster);
  assert.notEqual(next, leader);
  cluster.act('write', next);
  cluster.act('start', leader);
  pass(cluster, SECOND_MS);
  assert.equal(cluster.nodes.get(leader)?.disk.log.at(-1)?.payload, 'w1');
});

test("a story's URL determines the run, whatever the step length", () => {
  const acts = [
    ...['900.write.n1', '900.write.n2', '900.write.n3'],
    ...['1000.stop.n1', '1400.cut.n2-n3', '1900.start.n1'],
  ];
  const address = `seed=7&size=3&acts=${acts}`;
  const story = parseStory(address);
  assert.equal(formatStory(story), address);
  const once = replay(story);
  pass(once, SECOND_MS);
  const again = new LiveCluster(story);
  for (let ms = 1; ms <= once.nowMs; ms++) {
    again.runTo(ms);
    for (const act of story.acts) if (act.atMs === ms) again.act(act.kind, act.target);
  }
  assert.deepEqual(describe(again), describe(once));
  assert.equal(formatStory({ seed: again.seed, size: 3, acts: again.acts }), address);
});

test('an invalid story URL is refused', () => {
  for (const address of ['size=9', 'seed=x', 'acts=1.stop.n4', 'acts=1.cut.n1', 'acts=1.burn.n1']) {
    assert.throws(() => parseStory(address), /^Error: the address has/, address);
  }
});
