/** Administration through the client, as applications call it (spec: client 3, 15). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RaftClient } from '#src/client/index.js';
import { SetConfigurationException } from '#src/protocol/exceptions.js';
import { RaftPeerRole } from '#src/protocol/peer.js';
import type { GroupInfoReply, RoleInfo } from '#src/protocol/requests.js';
import { LASTING_LEADER } from '#src/testing/cluster/leader-helpers.test-support.js';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, RecordingStateMachine, text } from '#src/testing/recording-state-machine.js';

class SavingStateMachine extends RecordingStateMachine {
  override takeSnapshot(): Promise<number> {
    return this.saveSnapshot(new TextEncoder().encode(this.applied.join(',')));
  }

  protected override restore(content: Uint8Array): void {
    this.applied.splice(0, this.applied.length, ...text(content).split(','));
  }
}

function start(options = {}, servers = 3): Promise<MiniCluster> {
  return MiniCluster.start({ servers, stateMachine: () => new SavingStateMachine(), options });
}

function clientOf(cluster: MiniCluster): RaftClient {
  return RaftClient.create({ group: cluster.group, transport: cluster.transport() });
}

function ids(peers: readonly { readonly id: string }[] | undefined): string {
  return (peers ?? []).map(({ id }) => id).join();
}

/** Whether an elapsed time in a reply is short. */
function isShort(elapsedMs: number | undefined): boolean {
  return elapsedMs !== undefined && elapsedMs >= 0 && elapsedMs < 60_000;
}

/** Checks the group info that servers of every role have in common. */
function checkCommon(cluster: MiniCluster, info: GroupInfoReply, serverId: string): void {
  assert.equal(info.success, true);
  assert.equal(info.serverId, serverId);
  assert.equal(String(info.group.groupId), String(cluster.group.groupId));
  assert.equal(ids(info.group.peers), 'n0,n1,n2,n3');
  assert.equal(ids(info.conf?.cur.voters), 'n0,n1,n2');
  assert.equal(ids(info.conf?.cur.listeners), 'n3');
  assert.equal(info.conf?.old, undefined);
  assert.equal(info.isRaftStorageHealthy, true);
  assert.equal(info.role.self.id, serverId);
  assert.equal(info.role.self.address, cluster.peer(serverId).address);
  assert.ok(isShort(info.role.roleElapsedMs));
  assert.equal(info.commitInfos[0]?.server.id, serverId);
  assert.equal(ids([...info.commitInfos.map(({ server }) => server)].sort(byId)), 'n0,n1,n2,n3');
  const { applied, committed, lastEntry, lastSnapshot } = info.logInfo;
  assert.ok(applied !== undefined && committed !== undefined && lastEntry !== undefined);
  assert.ok(applied.index <= committed.index && committed.index <= lastEntry.index);
  assert.ok(committed.term >= 1);
  assert.equal(lastSnapshot, undefined);
}

function byId(a: { readonly id: string }, b: { readonly id: string }): number {
  return a.id < b.id ? -1 : 1;
}

test('group info is complete for a leader, a follower and a listener', async () => {
  await using cluster = await start(LASTING_LEADER);
  const listener = await cluster.startNewServer();
  await using client = clientOf(cluster);
  await client.admin().setConfiguration(cluster.peers, [listener]);
  await client.async().send('a');
  await cluster.waitForAgreement();
  const leader = await cluster.waitForLeader();
  const leaderId = cluster.idOf(leader);
  for (const { id } of [...cluster.peers, listener]) {
    const info = await client.groupManagement(id).info();
    checkCommon(cluster, info, id);
    const { role } = info;
    if (id === leaderId) {
      assert.equal(role.role, RaftPeerRole.LEADER);
      assert.equal(role.leaderInfo?.term, leader.currentTerm);
      const followers = role.leaderInfo.followers;
      assert.equal(followers.length, 3);
      assert.ok(followers.every(({ lastRpcElapsedMs }) => isShort(lastRpcElapsedMs)));
      assert.ok(followers.every(({ peer }) => peer !== undefined && peer.id !== id));
    } else {
      const expected = id === 'n3' ? RaftPeerRole.LISTENER : RaftPeerRole.FOLLOWER;
      assert.equal(role.role, expected);
      assert.equal(role.followerInfo?.leader.peer?.id, leaderId);
      assert.ok(isShort(role.followerInfo.leader.lastRpcElapsedMs));
      assert.ok(role.followerInfo.outstandingOp >= 0);
    }
  }
});

test('a candidate reports the time without a leader, not its time as candidate', async () => {
  const times = ['min', 'max'].map((end) => `raft.server.rpc.first-election.timeout.${end}`);
  const options = Object.fromEntries(times.map((key) => [key, '500ms']));
  await using cluster = await start(options, 2);
  await cluster.stopServer('n1');
  await cluster.restartServer('n0');
  await using client = clientOf(cluster);
  let role: RoleInfo;
  do ({ role } = await client.groupManagement('n0').info());
  while (role.candidateInfo === undefined);
  const { candidateInfo, roleElapsedMs } = role;
  assert.ok(candidateInfo.lastLeaderElapsedMs >= roleElapsedMs + 300, JSON.stringify(role));
});

test('a snapshot that outlasts the client timeout is taken only once', async () => {
  let taken = 0;
  await using cluster = await MiniCluster.start({
    servers: 1,
    stateMachine: () =>
      new (class extends RecordingStateMachine {
        override async takeSnapshot(captured?: () => void): Promise<number> {
          taken++;
          const saved = this.saveSnapshot(bytes('state'));
          captured?.();
          await new Promise((resolve) => setTimeout(resolve, 400));
          return saved;
        }
      })(),
  });
  await cluster.write(bytes('a'));
  await using client = clientOf(cluster);
  const answer = client.snapshotManagement('n0').create(50, { force: true });
  let isAnswered = false;
  void answer.then(() => {
    isAnswered = true;
  });
  while (!isAnswered) await cluster.write(bytes('b'));
  assert.ok((await answer).logIndex > 0);
  assert.equal(taken, 1);
});

test('snapshots by gap, by force or on a named server appear in group info', async () => {
  await using cluster = await start();
  await using client = clientOf(cluster);
  const { logIndex } = await client.async().send('a');
  await cluster.waitForAgreement();
  // The configured gap is 1024 entries.
  assert.equal((await client.snapshotManagement().create(5000)).logIndex, 0);
  const few = await client.snapshotManagement().create(5000, { creationGap: 1000 });
  assert.equal(few.logIndex, 0);
  for (const { id } of cluster.peers) {
    const forced = await client.snapshotManagement(id).create(5000, { force: true });
    assert.equal(forced.serverId, id);
    assert.ok(forced.logIndex >= logIndex);
    assert.ok(forced.commitInfos.length > 0);
    const info = await client.groupManagement(id).info();
    assert.equal(info.logInfo.lastSnapshot?.index, forced.logIndex);
    const again = await client.snapshotManagement(id).create(5000, { creationGap: 1000 });
    assert.equal(again.logIndex, forced.logIndex);
  }
});

test('setConfiguration takes voters, voters and listeners, or arguments with a mode', async () => {
  await using cluster = await start();
  const added = await cluster.startNewServer();
  await using client = clientOf(cluster);
  const admin = client.admin();
  const members = async () => {
    const leader = cluster.idOf(await cluster.waitForLeader());
    const { conf } = await client.groupManagement(leader).info();
    return `${ids(conf?.cur.voters)} ${ids(conf?.cur.listeners)}`;
  };
  await admin.setConfiguration(cluster.peers, [added]);
  assert.equal(await members(), 'n0,n1,n2 n3');
  await admin.setConfiguration({ servers: [added], mode: 'ADD' });
  assert.equal((await members()).split(' ')[0]?.split(',').sort().join(), 'n0,n1,n2,n3');
  await admin.setConfiguration({ servers: cluster.peers, listeners: [added] });
  const current = { currentServers: cluster.peers, currentListeners: [added] };
  const servers = cluster.peers.map((peer) => ({ ...peer, priority: 3 }));
  const mode = 'COMPARE_AND_SET';
  const wrong = { servers, mode, currentServers: cluster.peers } as const;
  await assert.rejects(admin.setConfiguration(wrong), SetConfigurationException);
  await admin.setConfiguration({ servers, mode, ...current });
  assert.equal(await members(), 'n0,n1,n2 ');
  const leader = cluster.idOf(await cluster.waitForLeader());
  const { conf } = await client.groupManagement(leader).info();
  assert.deepEqual(
    conf?.cur.voters.map(({ priority }) => priority),
    [3, 3, 3],
  );
});

test('a server whose elections are paused does not campaign until they are resumed', async () => {
  await using cluster = await start({ 'raft.server.log.log-metadata.enabled': false });
  await using client = clientOf(cluster);
  await client.async().send('a');
  const leader = cluster.idOf(await cluster.waitForLeader());
  const [first = '', second = ''] = cluster.peers.map(({ id }) => id).filter((id) => id !== leader);
  for (const id of [first, second]) {
    assert.equal((await client.leaderElectionManagement(id).pause()).success, true);
  }
  await client.admin().transferLeadership(undefined, 5000);
  // The leader that stepped down is the only one that may campaign.
  assert.equal(cluster.idOf(await cluster.waitForLeader()), leader);
  await client.leaderElectionManagement(first).resume();
  // A server cannot win an election against one with a longer log.
  await eventually('all logs are the same', () => {
    const logs = cluster.divisions().map(({ logInfo }) => logInfo.lastEntry?.index);
    return new Set(logs).size === 1;
  });
  await cluster.stopServer(leader);
  assert.equal(cluster.idOf(await cluster.waitForLeader()), first);
  assert.equal((await client.async().send('b')).success, true);
});
