import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { RaftClient } from '#src/client/index.js';
import type { RaftOptions } from '#src/config/registry.js';
import type { RaftConfiguration } from '#src/protocol/configuration.js';
import { LeaderNotReadyException, SetConfigurationException } from '#src/protocol/exceptions.js';
import type { RaftPeer } from '#src/protocol/peer.js';
import { eventually } from '#src/testing/eventually.js';
import { assertSameLog } from '#src/testing/log-assertions.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, RecordingStateMachine } from '#src/testing/recording-state-machine.js';
import { TestStateMachine } from '#src/testing/test-state-machine.js';

/** Records the configurations that it is notified of. */
class WatchingStateMachine extends RecordingStateMachine {
  readonly configurations: RaftConfiguration[] = [];

  notifyConfigurationChanged(_term: number, _index: number, conf: RaftConfiguration): void {
    this.configurations.push(conf);
  }
}

function start(servers: number, options: RaftOptions = {}): Promise<MiniCluster> {
  return MiniCluster.start({ servers, stateMachine: () => new WatchingStateMachine(), options });
}

function clientOf(cluster: MiniCluster): RaftClient {
  return RaftClient.create({ group: cluster.group, transport: cluster.transport() });
}

function machineOf(cluster: MiniCluster, id: string): WatchingStateMachine {
  return cluster.division(id).stateMachine as WatchingStateMachine;
}

function idsOf(peers: readonly RaftPeer[]): string[] {
  return peers.map((peer) => peer.id).sort();
}

async function startNewServers(cluster: MiniCluster, count: number): Promise<RaftPeer[]> {
  const peers: RaftPeer[] = [];
  for (let i = 0; i < count; i++) peers.push(await cluster.startNewServer());
  return peers;
}

/** The current leader and its followers. */
async function rolesOf(cluster: MiniCluster): Promise<[RaftPeer, RaftPeer[]]> {
  const id = cluster.idOf(await cluster.waitForLeader());
  const leader = cluster.peers.find((peer) => peer.id === id) as RaftPeer;
  return [leader, cluster.peers.filter((peer) => peer.id !== id)];
}

async function write(client: RaftClient, count: number): Promise<string[]> {
  const texts = Array.from({ length: count }, (_, i) => `w${i}`);
  const replies = await Promise.all(texts.map((one) => client.async().send(bytes(one))));
  assert.ok(replies.every((reply) => reply.success));
  return texts;
}

test('two of five followers are removed, and the leader stays', async () => {
  await using cluster = await start(5);
  await using client = clientOf(cluster);
  const [leader, followers] = await rolesOf(cluster);
  const left = [leader, ...followers.slice(2)];
  const reply = await client.admin().setConfiguration(left);
  assert.equal(reply.success, true);
  await cluster.members.waitFor(left);
  const now = await cluster.waitForLeader();
  assert.ok(idsOf(left).includes(cluster.idOf(now)));
});

for (const leaderGoes of [false, true]) {
  const who = leaderGoes ? 'the leader and a follower' : 'two followers';
  test(`of five servers ${who} are replaced at once`, async () => {
    await using cluster = await start(5);
    await using client = clientOf(cluster);
    await write(client, 3);
    const [leader, followers] = await rolesOf(cluster);
    const added = await startNewServers(cluster, 2);
    const stay = leaderGoes ? followers.slice(1) : [leader, ...followers.slice(2)];
    const reply = await client.admin().setConfiguration([...stay, ...added]);
    assert.equal(reply.success, true);
    await cluster.members.waitFor([...stay, ...added]);
    if (leaderGoes) {
      const closed = cluster.division(leader.id);
      await eventually('the old leader leaves', () => closed.lifeCycleState === 'CLOSED');
      await cluster.stopServer(leader.id);
    }
    const texts = ['w0', 'w1', 'w2', ...(await write(client, 2))];
    await eventually('all have all', () =>
      idsOf([...stay, ...added]).every(
        (id) => machineOf(cluster, id).applied.length === texts.length,
      ),
    );
    for (const peer of added) assert.deepEqual(machineOf(cluster, peer.id).applied, texts);
  });
}

test('each server is notified of the same configurations, in log order', async () => {
  await using cluster = await start(3);
  await using client = clientOf(cluster);
  await write(client, 20);
  const [leader, followers] = await rolesOf(cluster);
  const added = await startNewServers(cluster, 2);
  await client.admin().setConfiguration([...cluster.peers, ...added]);
  await cluster.members.waitFor([...cluster.peers, ...added]);
  const [follower] = followers as [RaftPeer];
  const left = [follower, ...added];
  await client.admin().setConfiguration(left);
  await cluster.members.waitFor(left);
  await eventually('the old leader leaves', () => {
    return cluster.division(leader.id).lifeCycleState === 'CLOSED';
  });
  await cluster.stopServer(leader.id);
  await write(client, 1);
  const heard = () =>
    left.map((peer) =>
      machineOf(cluster, peer.id).configurations.map(
        ({ index, old, cur }) => `${index}: ${idsOf(old?.voters ?? [])} > ${idsOf(cur.voters)}`,
      ),
    );
  const [all = []] = await eventually(
    () => `all have heard of all, in order:\n${heard().join('\n')}`,
    () => {
      const [first = [], ...others] = heard();
      const areSame = others.every((one) => isDeepStrictEqual(one, first));
      return first.length >= 5 && areSame && [first];
    },
  );
  // Each leader's no-op entry, plus a joint and a new configuration for each of two changes.
  const leaderTerms = Math.max(...left.map((peer) => cluster.division(peer.id).currentTerm));
  assert.ok(all.length <= 4 + leaderTerms, String(all));
});

for (const [servers, count] of [
  [1, 1],
  [3, 2],
] as const) {
  test(`${count} of ${servers + count} servers restart while they are staged`, async () => {
    await using cluster = await start(servers);
    await using client = clientOf(cluster);
    const texts = await write(client, 20);
    const added = await startNewServers(cluster, count);
    const changed = client.admin().setConfiguration([...cluster.peers, ...added]);
    await Promise.all(added.map((peer) => cluster.restartServer(peer.id)));
    assert.equal((await changed).success, true);
    await cluster.members.waitFor([...cluster.peers, ...added]);
    await cluster.waitForAgreement();
    for (const peer of added) {
      assert.deepEqual(machineOf(cluster, peer.id).applied, texts);
      await assertSameLog(cluster.division(peer.id), await cluster.waitForLeader());
    }
  });
}

test('a majority of new members is refused in every mode', async () => {
  await using cluster = await start(1);
  await using client = clientOf(cluster);
  const added = await startNewServers(cluster, 2);
  const servers = [...cluster.peers, ...added];
  const currentServers = cluster.peers;
  for (const one of [
    { servers },
    { servers: added, mode: 'ADD' },
    { servers, currentServers, mode: 'COMPARE_AND_SET' },
  ] as const) {
    await assert.rejects(client.admin().setConfiguration(one), SetConfigurationException);
  }
  await cluster.members.waitFor(cluster.peers);
});

test('a change of priorities survives a restart of all servers', async () => {
  await using cluster = await start(3);
  await using client = clientOf(cluster);
  const peers = cluster.peers.map((peer, i) => ({ ...peer, priority: i }));
  await client.admin().setConfiguration(peers);
  const prioritiesAt = (id: string) =>
    new Map(cluster.division(id).group.peers.map((peer) => [peer.id, peer.priority]));
  const wanted = new Map(peers.map((peer) => [peer.id, peer.priority]));
  const areKnown = () =>
    peers.every(({ id }) =>
      peers.every((peer) => prioritiesAt(id).get(peer.id) === wanted.get(peer.id)),
    );
  await eventually('all know them', areKnown);
  await Promise.all(peers.map((peer) => cluster.stopServer(peer.id)));
  await Promise.all(peers.map((peer) => cluster.startServer(peer.id)));
  assert.ok(areKnown());
  await eventually('the highest one leads', () => cluster.division('n2').isLeaderReady);
});

test('a leader that is not ready reports it, and the client retries (L-2, L-3)', async () => {
  const machines: TestStateMachine[] = [];
  await using cluster = await MiniCluster.start({
    servers: 1,
    stateMachine: () => {
      const machine = new TestStateMachine({ data: true });
      // Make the replay of the log after the restart slow.
      if (machines.length > 0) machine.gate('applyTransaction').close();
      machines.push(machine);
      return machine;
    },
  });
  await cluster.write(bytes('a'));
  await cluster.restartServer('n0');
  const division = cluster.division('n0');
  await eventually('it leads', () => division.isLeader);
  const request = cluster.request(bytes('b'));
  const refused = await division.submitClientRequest(request);
  assert.ok(refused.exception instanceof LeaderNotReadyException);
  await using client = clientOf(cluster);
  const sent = client.io().send(bytes('c'));
  assert.equal(division.isLeaderReady, false);
  machines[1]?.gate('applyTransaction').open();
  assert.equal((await sent).success, true);
  assert.equal((await division.submitClientRequest(request)).success, true);
});
