import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { toError } from '#src/common/errors.js';
import type { RaftOptions } from '#src/config/registry.js';
import {
  GroupMismatchException,
  ReconfigurationInProgressException,
  ReconfigurationTimeoutException,
  SetConfigurationException,
  TransferLeadershipException,
} from '#src/protocol/exceptions.js';
import { createPeer, type RaftPeer, RaftPeerRole } from '#src/protocol/peer.js';
import type { AdminOperation, RaftClientRequest } from '#src/protocol/requests.js';
import { createConsoleLogger, nodeRuntime } from '#src/runtime/index.js';
import type { Division } from '#src/server/division/division.js';
import { adminAtLeader, LASTING_LEADER } from '#src/testing/cluster/leader-helpers.test-support.js';
import { eventually, WAIT_MS } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, RecordingStateMachine } from '#src/testing/recording-state-machine.js';

const logger = process.env['KONTIKI_TEST_LOG'] === undefined ? undefined : createConsoleLogger();

function start(servers: number, options: RaftOptions = {}): Promise<MiniCluster> {
  return MiniCluster.start({
    servers,
    stateMachine: () => new RecordingStateMachine(),
    options,
    ...(logger === undefined ? {} : { logger }),
  });
}

interface Change {
  readonly listeners?: readonly RaftPeer[];
  readonly mode?: 'SET_UNCONDITIONALLY' | 'ADD' | 'COMPARE_AND_SET';
  readonly current?: readonly RaftPeer[];
}

function changeOf(peers: readonly RaftPeer[], change: Change = {}): AdminOperation {
  return {
    kind: 'setConfiguration',
    peers,
    listeners: change.listeners ?? [],
    mode: change.mode ?? 'SET_UNCONDITIONALLY',
    currentPeers: change.current ?? [],
    currentListeners: [],
  };
}

async function change(cluster: MiniCluster, peers: readonly RaftPeer[], fields: Change = {}) {
  const reply = await adminAtLeader(cluster, changeOf(peers, fields));
  assert.equal(reply.exception, undefined);
  assert.equal(reply.success, true);
}

function applied(cluster: MiniCluster, id: string): readonly string[] {
  return (cluster.division(id).stateMachine as RecordingStateMachine).applied;
}

/** Retries a request until it succeeds. */
async function retried(cluster: MiniCluster, request: RaftClientRequest): Promise<void> {
  const untilMs = performance.now() + WAIT_MS;
  for (;;) {
    const leader = await cluster.waitForLeader();
    const reply = await leader.submitClientRequest(request).catch(toError);
    if (!(reply instanceof Error) && reply.success) return;
    const error = reply instanceof Error ? reply : reply.exception;
    if (performance.now() > untilMs) throw new Error('not acknowledged', { cause: error });
    await sleep(5);
  }
}

/** Writes sequentially until stopped. Every write must be acknowledged. */
function load(cluster: MiniCluster): { stop(): Promise<string[]> } {
  const acknowledged: string[] = [];
  let stopped = false;
  const writing = (async () => {
    for (let i = 0; !stopped; i++) {
      const request = cluster.request(bytes(`w${i}`));
      await retried(cluster, request);
      acknowledged.push(`w${i}`);
    }
  })();
  return {
    stop: async () => {
      stopped = true;
      await writing;
      return acknowledged;
    },
  };
}

test('grows from 3 to 5 under load', async () => {
  await using cluster = await start(3);
  await cluster.write(bytes('first'));
  const writes = load(cluster);
  const added = [await cluster.startNewServer(), await cluster.startNewServer()];
  await change(cluster, [...cluster.peers, ...added]);
  await cluster.members.waitFor(['n0', 'n1', 'n2', 'n3', 'n4']);
  const acknowledged = await writes.stop();
  await cluster.waitForAgreement();
  for (const id of cluster.servers.keys()) {
    assert.deepEqual(applied(cluster, id), ['first', ...acknowledged]);
    assert.equal(cluster.division(id).lifeCycleState, 'RUNNING');
  }
});

test('every member is replaced, one by one, under load', async () => {
  await using cluster = await start(3);
  const writes = load(cluster);
  let members = [...cluster.peers];
  for (const old of cluster.peers) {
    const added = await cluster.startNewServer();
    members = [...members.filter((peer) => peer.id !== old.id), added];
    await change(cluster, members);
    await eventually(
      `${old.id} closes`,
      () => cluster.division(old.id).lifeCycleState === 'CLOSED',
    );
    await cluster.stopServer(old.id);
  }
  const acknowledged = await writes.stop();
  await cluster.members.waitFor(['n3', 'n4', 'n5']);
  await cluster.waitForAgreement();
  for (const id of ['n3', 'n4', 'n5']) assert.deepEqual(applied(cluster, id), acknowledged);
});

test('a server keeps no connection metrics for a series of former members', async () => {
  await using cluster = await start(1);
  await cluster.waitForLeader();
  const addresses = (): Set<unknown> => {
    const all = cluster.server('n0').metrics.list();
    const registry = all.find(({ info }) => info.component === 'append_connections');
    return new Set(registry?.snapshot().map(({ labels }) => labels['peer']));
  };
  const [n0] = cluster.peers as [RaftPeer];
  const lasting = await cluster.startNewServer();
  for (let round = 0; round < 5; round++) {
    const added = await cluster.startNewServer();
    await change(cluster, [n0], { listeners: [lasting, added] });
    assert.deepEqual(addresses(), new Set([n0.address, lasting.address, added.address]));
    await change(cluster, [n0], { listeners: [lasting] });
    await eventually('its removal', () => cluster.division('n0').followerIndices.length === 1);
    await cluster.stopServer(added.id);
  }
});

test('H-6: a new listener runs, is promoted, and a voter is demoted', async () => {
  await using cluster = await start(3);
  const [n0, n1, n2] = cluster.peers as [RaftPeer, RaftPeer, RaftPeer];
  const n3 = await cluster.startNewServer();
  await change(cluster, cluster.peers, { listeners: [n3] });
  await cluster.members.waitFor(['n0', 'n1', 'n2'], { listeners: ['n3'] });
  await eventually('it listens', () => cluster.division('n3').role === RaftPeerRole.LISTENER);
  assert.equal(cluster.division('n3').lifeCycleState, 'RUNNING');
  await change(cluster, [n0, n1, n2, n3]);
  await cluster.members.waitFor(['n0', 'n1', 'n2', 'n3']);
  assert.equal(cluster.division('n3').role, RaftPeerRole.FOLLOWER);
  await change(cluster, [n1, n2, n3], { listeners: [n0] });
  await cluster.members.waitFor(['n1', 'n2', 'n3'], { listeners: ['n0'] });
  await eventually('n0 listens', () => cluster.division('n0').role === RaftPeerRole.LISTENER);
  assert.equal((await cluster.write(bytes('a'))).success, true);
  await cluster.waitForAgreement();
});

test('H-6: a leader that becomes a listener transfers leadership', async () => {
  await using cluster = await start(3);
  const leader = await cluster.waitForLeader();
  const id = cluster.idOf(leader);
  const others = cluster.peers.filter((peer) => peer.id !== id);
  await change(cluster, others, { listeners: cluster.peers.filter((peer) => peer.id === id) });
  await eventually('it listens', () => leader.role === RaftPeerRole.LISTENER);
  assert.equal((await cluster.write(bytes('a'))).success, true);
  await cluster.waitForAgreement();
});

test('a removed leader closes its division, and the server keeps running', async () => {
  await using cluster = await start(3);
  const leader = await cluster.waitForLeader();
  const id = cluster.idOf(leader);
  await change(
    cluster,
    cluster.peers.filter((peer) => peer.id !== id),
  );
  await eventually('it closes', () => leader.lifeCycleState === 'CLOSED');
  assert.deepEqual(cluster.server(id).groupIds.map(String), [String(cluster.group.groupId)]);
  await cluster.stopServer(id);
  assert.equal((await cluster.write(bytes('a'))).success, true);
});

test('ADD keeps the other members (H-7)', async () => {
  await using cluster = await start(2);
  const n2 = await cluster.startNewServer();
  await change(cluster, [], { mode: 'ADD', listeners: [n2] });
  await cluster.members.waitFor(['n0', 'n1'], { listeners: ['n2'] });
  const n3 = await cluster.startNewServer();
  await change(cluster, [n3], { mode: 'ADD' });
  await cluster.members.waitFor(['n0', 'n1', 'n3'], { listeners: ['n2'] });
});

test('new voters must not be the majority, unless that is allowed', async () => {
  await using cluster = await start(1);
  const added = [await cluster.startNewServer(), await cluster.startNewServer()];
  const all = [...cluster.peers, ...added];
  const operation = changeOf(all, { mode: 'COMPARE_AND_SET', current: cluster.peers });
  await assert.rejects(adminAtLeader(cluster, operation), SetConfigurationException);
  await change(cluster, all.slice(0, 2));
  await change(cluster, all);
  await cluster.members.waitFor(['n0', 'n1', 'n2']);
});

test('COMPARE_AND_SET changes only what the caller has seen', async () => {
  await using cluster = await start(3);
  const two = cluster.peers.slice(0, 2);
  const operation = changeOf(two, { mode: 'COMPARE_AND_SET', current: two });
  await assert.rejects(adminAtLeader(cluster, operation), SetConfigurationException);
  await change(cluster, two, { mode: 'COMPARE_AND_SET', current: cluster.peers });
  await cluster.members.waitFor(['n0', 'n1']);
});

test('a dead new peer fails the change, and a concurrent change is refused', async () => {
  await using cluster = await start(3);
  const dead = await cluster.createPeer();
  const leader = cluster.idOf(await cluster.waitForLeader());
  const first = cluster.admin(leader, changeOf([...cluster.peers, dead]));
  const second = cluster.admin(leader, changeOf(cluster.peers.slice(0, 2)));
  const refused = assert.rejects(second, ReconfigurationInProgressException);
  await assert.rejects(first, ReconfigurationTimeoutException);
  await refused;
  await change(cluster, cluster.peers.slice(0, 2));
});

test('a moved member is reached at its new address without restarting the others', async () => {
  await using cluster = await start(3);
  await cluster.write(bytes('a'));
  const [{ id }] = await followerOf(cluster);
  const moved = await cluster.moveServer(id);
  await cluster.write(bytes('b'));
  assert.deepEqual(applied(cluster, id).slice(1), []);
  const members = cluster.peers.map((peer) => (peer.id === id ? moved : peer));
  await change(cluster, members);
  await cluster.waitForAgreement();
  assert.deepEqual(applied(cluster, id), ['a', 'b']);
  // The server can become leader, which shows that the others reach it too.
  await cluster.enforceLeader(id);
  assert.equal((await cluster.write(bytes('c'))).success, true);
  await cluster.waitForAgreement();
});

test('a client finds the members when all have moved, one after the other', async () => {
  await using cluster = await start(3);
  const { clock, ...rest } = nodeRuntime();
  let aheadMs = 0;
  const runtime = { ...rest, clock: { ...clock, nowMs: () => clock.nowMs() + aheadMs } };
  await using client = cluster.client({ runtime });
  let members: readonly RaftPeer[] = cluster.peers;
  for (const { id } of cluster.peers) {
    assert.equal((await client.io().send(bytes(id))).success, true);
    const moved = await cluster.moveServer(id);
    members = members.map((peer) => (peer.id === id ? moved : peer));
    await change(cluster, members);
    // The client refreshes the members' addresses periodically.
    aheadMs += 1_000;
  }
  for (const api of [client.io(), client.async()]) {
    assert.equal((await api.send(bytes('all have moved'))).success, true);
  }
});

test('setting the same members again changes nothing', async () => {
  await using cluster = await start(3, LASTING_LEADER);
  const leader = await cluster.waitForLeader();
  const before = leader.configuration;
  await change(cluster, cluster.peers);
  assert.equal(leader.configuration, before);
});

test('leadership is transferred to the target, and refusals are reported', async () => {
  await using cluster = await start(3, LASTING_LEADER);
  await cluster.write(bytes('a'));
  const [target] = await followerOf(cluster);
  const operation = { kind: 'transferLeadership', newLeader: target.id } as const;
  assert.equal((await adminAtLeader(cluster, operation, WAIT_MS)).exception, undefined);
  assert.equal(cluster.idOf(await cluster.waitForLeader()), target.id);
  const refused = await adminAtLeader(cluster, { kind: 'transferLeadership', newLeader: 'nobody' });
  assert.ok(refused.exception instanceof TransferLeadershipException);
  assert.equal((await cluster.write(bytes('b'))).success, true);
});

test('without a target the leader steps down', async () => {
  await using cluster = await start(3);
  const leader = await cluster.waitForLeader();
  const term = leader.currentTerm;
  const reply = await adminAtLeader(
    cluster,
    { kind: 'transferLeadership', newLeader: undefined },
    3000,
  );
  assert.equal(reply.success, true);
  await eventually('a leader of a later term', () =>
    cluster.divisions().some((one) => one.isLeaderReady && one.currentTerm > term),
  );
});

async function followerOf(cluster: MiniCluster): Promise<[RaftPeer, Division]> {
  const leader = cluster.idOf(await cluster.waitForLeader());
  const peer = cluster.peers.find((one) => one.id !== leader) as RaftPeer;
  return [peer, cluster.division(peer.id)];
}

test('a voter of higher priority takes over, under load (P-2, H-5)', async () => {
  await using cluster = await start(3);
  const writes = load(cluster);
  const [peer, division] = await followerOf(cluster);
  const peers = cluster.peers.map((one) => ({ ...one, priority: one.id === peer.id ? 2 : 1 }));
  await change(cluster, peers);
  await eventually('it leads', () => division.isLeaderReady);
  const acknowledged = await writes.stop();
  await cluster.waitForAgreement();
  assert.deepEqual(applied(cluster, peer.id), acknowledged);
});

test('H-12: a higher-priority voter with paused elections does not take over', async () => {
  // After a refusal the leader waits for several of the longest timeouts before it tries again.
  const options = { ...LASTING_LEADER, 'raft.server.rpc.timeout.max': 2_200 };
  await using cluster = await start(3, options);
  const [peer, division] = await followerOf(cluster);
  await cluster.admin(peer.id, { kind: 'electionPause' });
  const leader = await cluster.waitForLeader();
  const peers = cluster.peers.map((one) => ({ ...one, priority: one.id === peer.id ? 2 : 1 }));
  let refusals = 0;
  cluster.links.intercept({ from: peer.id, kind: 'startLeaderElection', phase: 'reply' }, () => {
    refusals++;
  });
  await change(cluster, peers);
  // The leader attempts a transfer, is refused, and accepts writes again.
  await eventually('it is refused', () => refusals > 0);
  await retried(cluster, cluster.request(bytes('a')));
  assert.equal(leader.isLeader, true);
  assert.equal(division.role, RaftPeerRole.FOLLOWER);
  await cluster.admin(peer.id, { kind: 'electionResume' });
  await eventually('it leads', () => division.isLeaderReady);
});

test('an admin request for an unknown group is refused', async () => {
  await using cluster = await start(1);
  const stranger = await cluster.startNewServer();
  const server = cluster.server(stranger.id);
  await server.removeGroup(cluster.group.groupId, {
    deleteDirectory: true,
    renameDirectory: false,
  });
  await assert.rejects(cluster.admin(stranger.id, changeOf(cluster.peers)), GroupMismatchException);
});

test('a peer with an invalid address cannot become a member', async () => {
  await using cluster = await MiniCluster.start({
    rpc: 'grpc',
    stateMachine: () => new RecordingStateMachine(),
  });
  const wrong = [createPeer({ id: 'n9', address: 'newhost' })];
  const refused = adminAtLeader(cluster, changeOf(wrong, { mode: 'ADD' }));
  await assert.rejects(refused, /n9 cannot be a member: nothing can have the address newhost/);
  assert.equal((await cluster.write(bytes('a'))).success, true);
});
