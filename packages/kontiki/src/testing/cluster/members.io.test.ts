import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RaftPeerRole } from '../../protocol/peer.js';
import { MiniCluster } from '../mini-cluster.js';
import { bytes } from '../recording-state-machine.js';
import { TestStateMachine } from '../test-state-machine.js';

function start(servers: number): Promise<MiniCluster> {
  return MiniCluster.start({ servers, stateMachine: () => new TestStateMachine() });
}

function idsOf(peers: readonly { readonly id: string }[]): string[] {
  return peers.map(({ id }) => id).sort();
}

function appliedAt(cluster: MiniCluster, id: string): readonly string[] {
  return (cluster.division(id).stateMachine as TestStateMachine).applied;
}

test('servers are added, others and the leader are removed, and all can restart', async () => {
  await using cluster = await start(3);
  await cluster.write(bytes('a'));
  const { peersInNewConf, addedPeers } = await cluster.members.prepareToAdd(2);
  assert.deepEqual(idsOf(addedPeers), ['n3', 'n4']);
  assert.equal(cluster.peers.length, 3);
  await cluster.members.set(peersInNewConf);
  assert.equal(cluster.peers.length, 5);
  await cluster.members.waitFor(peersInNewConf);
  const leader = cluster.idOf(await cluster.waitForLeader());
  const removal = await cluster.members.prepareToRemove(2, { leader: true, excluded: ['n4'] });
  assert.equal(removal.removedPeers[0]?.id, leader);
  await cluster.members.set(removal.peersInNewConf);
  await cluster.members.waitFor(removal.peersInNewConf);
  for (const { id } of removal.removedPeers) await cluster.stopServer(id);
  await cluster.restartAll();
  await cluster.waitForAgreement();
  for (const { id } of cluster.peers) assert.deepEqual(appliedAt(cluster, id), ['a']);
  await assert.rejects(cluster.members.prepareToRemove(4), { code: 'KONTIKI_INVALID_ARGUMENT' });
});

test('setInSteps replaces all members', async () => {
  await using cluster = await start(2);
  const { addedPeers } = await cluster.members.prepareToAdd(4);
  const before = new Set(cluster.serverIds);
  await cluster.members.setInSteps(addedPeers);
  assert.deepEqual(idsOf(cluster.peers), idsOf(addedPeers));
  await cluster.members.waitFor(addedPeers);
  assert.equal(before.size, 6);
});

test('a peer with the listener role becomes a listener', async () => {
  await using cluster = await start(1);
  const { peersInNewConf } = await cluster.members.prepareToAdd(1);
  await cluster.members.set(
    peersInNewConf.map((peer) =>
      peer.id === 'n1' ? { ...peer, startupRole: RaftPeerRole.LISTENER } : peer,
    ),
  );
  await cluster.waitForAgreement();
  await cluster.members.waitFor(['n0'], { listeners: ['n1'] });
  assert.deepEqual(idsOf(cluster.listeners().map((one) => ({ id: cluster.idOf(one) }))), ['n1']);
});

test('waitFor rejects when the members differ', async () => {
  await using cluster = await start(3);
  await cluster.waitForAgreement();
  await cluster.members.waitFor(cluster.peers);
  await assert.rejects(cluster.members.waitFor(cluster.peers.slice(1), { timeoutMs: 100 }), {
    code: 'KONTIKI_CONDITION_TIMEOUT',
    message: /the members are n1,n2\nn0 \w+ of term \d+, applied/,
  });
});

test('member priorities determine the leader', async () => {
  await using cluster = await start(3);
  const leader = cluster.idOf(await cluster.waitForLeader());
  const wanted = cluster.peers.find(({ id }) => id !== leader)?.id ?? '';
  await cluster.members.set(cluster.members.withPriority(wanted));
  await cluster.enforceLeader(wanted);
  const peer = cluster.division(leader).group.peers.find(({ id }) => id === wanted);
  assert.equal(peer?.priority, 2);
});
