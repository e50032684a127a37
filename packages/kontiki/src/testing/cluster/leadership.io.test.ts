import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Division } from '../../server/division/division.js';
import { eventually } from '../eventually.js';
import { MiniCluster, type MiniClusterOptions } from '../mini-cluster.js';
import { bytes } from '../recording-state-machine.js';
import { TestStateMachine } from '../test-state-machine.js';
import { LASTING_LEADER } from './leader-helpers.test-support.js';

function start(options: Partial<MiniClusterOptions> = {}): Promise<MiniCluster> {
  return MiniCluster.start({ stateMachine: () => new TestStateMachine(), ...options });
}

function idsOf(cluster: MiniCluster, divisions: readonly Division[]): string[] {
  return divisions.map((division) => cluster.idOf(division)).sort();
}

test('a cluster reports its leader, followers and listeners', async () => {
  await using cluster = await start({ listeners: 1, options: LASTING_LEADER });
  const leader = cluster.idOf(await cluster.waitForLeader());
  await cluster.waitForAgreement();
  assert.equal(cluster.isLeader(leader), true);
  assert.equal(cluster.isLeader('n3'), false);
  const others = ['n0', 'n1', 'n2'].filter((id) => id !== leader);
  assert.deepEqual(idsOf(cluster, cluster.followers()), others);
  assert.deepEqual(idsOf(cluster, cluster.listeners()), ['n3']);
});

test('two leaders in one term are an error, and a leader of an older term is ignored', async () => {
  const division = (id: string, currentTerm: number) =>
    ({ memberId: `${id}@group`, isLeader: true, currentTerm }) as Division;
  await using cluster = await MiniCluster.create({ stateMachine: () => new TestStateMachine() });
  let found = [division('n0', 3), division('n1', 4)];
  cluster.divisions = () => found;
  assert.equal(cluster.leader(), found[1]);
  found = [...found, division('n2', 4)];
  assert.throws(() => cluster.leader(), {
    code: 'KONTIKI_MULTIPLE_LEADERS',
    term: 4,
    leaders: ['n1', 'n2'],
  });
  found = [];
  assert.equal(cluster.leader(), undefined);
});

test('leadership can be forced to any server, and the old leader steps down', async () => {
  await using cluster = await start();
  const first = cluster.idOf(await cluster.waitForLeader());
  const second = cluster.idOf(await cluster.changeLeader());
  assert.notEqual(second, first);
  for (const id of [first, second, 'n0', 'n1', 'n2']) {
    assert.equal(cluster.idOf(await cluster.enforceLeader(id)), id);
    await cluster.write(bytes(`by ${id}`));
  }
  assert.equal(await cluster.tryEnforceLeader('n2'), true);
  await cluster.waitForAgreement();
});

test('tryEnforceLeader usually succeeds, even with five servers', async () => {
  await using cluster = await start({ servers: 5 });
  // On a busy machine some attempts time out.
  await eventually('three of four tries succeed', async () => {
    let successes = 0;
    for (const id of ['n4', 'n0', 'n3', 'n1']) {
      if (await cluster.tryEnforceLeader(id)) successes++;
    }
    return successes >= 3;
  });
});

test('a server whose log is behind cannot be forced to become leader', async () => {
  await using cluster = await start();
  const leader = cluster.idOf(await cluster.waitForLeader());
  const [behind = ''] = ['n0', 'n1', 'n2'].filter((id) => id !== leader);
  cluster.links.hold({ to: behind, kind: 'appendEntries', phase: 'request' });
  await cluster.write(bytes('a'));
  assert.equal(await cluster.tryEnforceLeader(behind), false);
});

test('without a majority there is no leader and none is elected', async () => {
  await using cluster = await start();
  const killed = await cluster.killLeader();
  const [second = '', last = ''] = ['n0', 'n1', 'n2'].filter((id) => id !== killed);
  await cluster.waitForLeader();
  const split = cluster.partition([second], [last]);
  await cluster.waitForNoLeader(400);
  split.end();
  await cluster.waitForLeader();
  await assert.rejects(cluster.waitForNoLeader(1, cluster.group, 50), {
    code: 'KONTIKI_CONDITION_TIMEOUT',
  });
});

test('only the majority side of a partition makes progress, and both converge later', async () => {
  await using cluster = await start({ servers: 5 });
  const old = cluster.idOf(await cluster.waitForLeader());
  const ids = cluster.peers.map(({ id }) => id).filter((id) => id !== old);
  const minority = [old, ids[0] ?? ''];
  const majority = ids.slice(1);
  await using client = cluster.client({ leaderId: old });
  await client.io().send(bytes('before'));
  const split = cluster.partition(minority, [...majority, 'client']);
  const reply = await client.io().send(bytes('during'));
  assert.ok(majority.includes(reply.serverId));
  assert.ok(cluster.division(minority[1] ?? '').appliedIndex < reply.logIndex);
  split.end();
  await cluster.waitForAgreement();
});

test('blocked requests from and to a server are held', async () => {
  await using cluster = await start({
    options: {
      ...LASTING_LEADER,
      'raft.server.rpc.timeout.min': '20s',
      'raft.server.rpc.timeout.max': '30s',
    },
    servers: 1,
  });
  const { addedPeers, peersInNewConf } = await cluster.members.prepareToAdd(1);
  await cluster.members.set(peersInNewConf);
  await cluster.waitForAgreement();
  const [added] = addedPeers;
  const leader = await cluster.waitForLeader();
  for (const block of [
    () => cluster.blockRequestsFrom('n0'),
    () => cluster.blockRequestsTo(added?.id ?? ''),
  ]) {
    const blocked = block();
    let isAnswered = false;
    const reply = leader.submitClientRequest(cluster.request(bytes('a')));
    void reply.then(() => {
      isAnswered = true;
    });
    await eventually(
      'it is in the log',
      () => leader.logInfo.lastEntry?.index !== leader.commitIndex,
    );
    await new Promise((resolve) => setTimeout(resolve, 50));
    assert.equal(isAnswered, false);
    blocked.end();
    assert.equal((await reply).success, true);
  }
});

test('a request is sent once, to the server that it names', async () => {
  await using cluster = await start();
  const leader = cluster.idOf(await cluster.waitForLeader());
  const [follower = ''] = ['n0', 'n1', 'n2'].filter((id) => id !== leader);
  const refused = await cluster.send(cluster.request(bytes('a'), { serverId: follower }));
  assert.equal(refused.exception?.code, 'RAFT_NOT_LEADER');
  const request = cluster.request(bytes('a'), { serverId: leader });
  const first = await cluster.send(request);
  const again = await cluster.send(request);
  assert.deepEqual([first.success, again.logIndex], [true, first.logIndex]);
  cluster.links.cut({ to: leader });
  await assert.rejects(cluster.send(request), { code: 'RAFT_IO' });
});
