import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { RaftClient } from '#src/client/index.js';
import { toError } from '#src/common/errors.js';
import type { RaftOptions } from '#src/config/registry.js';
import {
  ReconfigurationTimeoutException,
  StateMachineException,
} from '#src/protocol/exceptions.js';
import { type RaftPeer, RaftPeerRole } from '#src/protocol/peer.js';
import type { RaftClientReply, RoleInfo } from '#src/protocol/requests.js';
import type { StateMachineServer, TransactionContext } from '#src/statemachine/types.js';
import type { RaftStorage } from '#src/storage/types.js';
import { adminAtLeader, LASTING_LEADER } from '#src/testing/cluster/leader-helpers.test-support.js';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, RecordingStateMachine, text } from '#src/testing/recording-state-machine.js';

/** Blocks in its initialization until the gate opens. */
class GatedStateMachine extends RecordingStateMachine {
  static gate: Promise<void> = Promise.resolve();
  readonly #gate = GatedStateMachine.gate;
  roleWhenLeaderless: RoleInfo | undefined;

  override async initialize(server: StateMachineServer, storage: RaftStorage): Promise<void> {
    await this.#gate;
    await super.initialize(server, storage);
  }

  notifyExtendedNoLeader(roleInfo: RoleInfo): void {
    this.roleWhenLeaderless ??= roleInfo;
  }

  override preAppendTransaction(context: TransactionContext): void {
    const asked = text(context.logData);
    if (!asked.startsWith('refuse')) return;
    const leaderShouldStepDown = asked === 'refuse and step down';
    throw new StateMachineException(undefined, 'Error', 'refused', { leaderShouldStepDown });
  }
}

/** Blocks the initialization of new state machines until the returned function is called. */
function closeGate(): () => void {
  let open = () => {};
  GatedStateMachine.gate = new Promise((resolve) => {
    open = () => {
      GatedStateMachine.gate = Promise.resolve();
      resolve();
    };
  });
  return open;
}

function start(servers = 3, options: RaftOptions = {}): Promise<MiniCluster> {
  return MiniCluster.start({ servers, stateMachine: () => new GatedStateMachine(), options });
}

function machineOf(cluster: MiniCluster, id: string): GatedStateMachine {
  return cluster.division(id).stateMachine as GatedStateMachine;
}

function others(cluster: MiniCluster, id: string): RaftPeer[] {
  return cluster.peers.filter((peer) => peer.id !== id);
}

interface Change {
  readonly listeners?: readonly RaftPeer[];
  readonly mode?: 'ADD';
}

async function change(
  cluster: MiniCluster,
  peers: readonly RaftPeer[],
  { listeners = [], mode }: Change = {},
): Promise<RaftClientReply> {
  return adminAtLeader(cluster, {
    kind: 'setConfiguration',
    peers,
    listeners,
    mode: mode ?? 'SET_UNCONDITIONALLY',
    currentPeers: [],
    currentListeners: [],
  });
}

test('a server campaigns and becomes leader only after its start is complete', async () => {
  await using cluster = await start(1);
  await cluster.stopServer('n0');
  const open = closeGate();
  const starting = cluster.startServer('n0');
  const division = await eventually('it starts', () =>
    cluster.divisions().find((one) => one.lifeCycleState === 'STARTING'),
  );
  // Longer than any election timeout.
  await new Promise((resolve) => setTimeout(resolve, 400));
  assert.equal(division.role, RaftPeerRole.FOLLOWER);
  assert.equal(division.currentTerm, 0);
  open();
  await starting;
  assert.equal(await cluster.waitForLeader(), division);
});

test('new members that are still starting are added once they are up', async () => {
  await using cluster = await start();
  for (let i = 0; i < 10; i++) await cluster.write(bytes(`w${i}`));
  const open = closeGate();
  const added = [await cluster.createPeer(), await cluster.createPeer()];
  const starting = added.map(({ id }) => cluster.startServer(id));
  const add = () => change(cluster, added, { mode: 'ADD' }).catch(toError);
  const first = add();
  setTimeout(open, 50);
  await Promise.all(starting);
  // On a busy machine the first attempts may time out before the new members reply.
  let reply = await first;
  for (let attempt = 0; attempt < 5 && reply instanceof Error; attempt++) {
    assert.ok(reply instanceof ReconfigurationTimeoutException, String(reply));
    reply = await add();
  }
  assert.ok(!(reply instanceof Error) && reply.success, String(reply));
  await cluster.members.waitFor(['n0', 'n1', 'n2', 'n3', 'n4']);
  await eventually('all run', () =>
    cluster.divisions().every((division) => division.lifeCycleState === 'RUNNING'),
  );
  await cluster.waitForAgreement();
  assert.equal(machineOf(cluster, 'n4').applied.length, 10);
});

test('each time the leader is isolated, another is elected and writes continue', async () => {
  await using cluster = await start();
  const written: string[] = [];
  let leader = cluster.idOf(await cluster.waitForLeader());
  for (let round = 0; round < 6; round++) {
    cluster.isolate(leader);
    const next = cluster.idOf(await cluster.waitForOtherLeader(leader));
    cluster.rejoin(leader);
    leader = next;
    const reply = await cluster.write(bytes(`w${round}`));
    if (reply.success) written.push(`w${round}`);
  }
  await cluster.waitForAgreement();
  for (const { id } of cluster.peers) {
    const { applied } = machineOf(cluster, id);
    assert.deepEqual(
      applied.filter((one) => written.includes(one)),
      written,
    );
  }
});

test('a listener without a leader stays a listener', async () => {
  await using cluster = await start();
  const listener = await cluster.startNewServer();
  assert.equal((await change(cluster, cluster.peers, { listeners: [listener] })).success, true);
  const division = cluster.division(listener.id);
  await eventually('it listens', () => division.role === RaftPeerRole.LISTENER);
  cluster.isolate(listener.id);
  const term = division.currentTerm;
  // Allow time for the others to elect a different leader.
  const leader = cluster.idOf(await cluster.waitForLeader());
  await cluster.stopServer(leader);
  await cluster.waitForOtherLeader(leader);
  assert.equal(division.role, RaftPeerRole.LISTENER);
  assert.equal(division.currentTerm, term);
  cluster.rejoin(listener.id);
  await cluster.write(bytes('a'));
  await cluster.waitForAgreement();
});

test('a member that starts late with an empty disk learns the leader', async () => {
  await using cluster = await start(3, LASTING_LEADER);
  const leader = cluster.idOf(await cluster.waitForLeader());
  const [late] = others(cluster, leader) as [RaftPeer];
  await cluster.stopServer(late.id);
  await rm(join(cluster.directory, late.id), { recursive: true });
  assert.equal((await cluster.write(bytes('a'))).success, true);
  await cluster.startServer(late.id);
  await eventually('it knows the leader', () => cluster.division(late.id).leaderId === leader);
  assert.equal(cluster.idOf(await cluster.waitForLeader()), leader);
});

test('the client of an isolated leader gets its reply from another server', async () => {
  await using cluster = await start();
  await using client = RaftClient.create({ group: cluster.group, transport: cluster.transport() });
  const { serverId: leader } = await client.async().send(bytes('a'));
  cluster.isolate(leader);
  const second = await client.async().send(bytes('b'));
  assert.equal(second.success, true);
  assert.notEqual(second.serverId, leader);
});

test('a listener left out of the configuration is removed, and the voters stay', async () => {
  await using cluster = await start();
  const listener = await cluster.startNewServer();
  await change(cluster, cluster.peers, { listeners: [listener] });
  await cluster.members.waitFor(cluster.peers, { listeners: ['n3'] });
  const reply = await change(cluster, cluster.peers);
  assert.equal(reply.success, true);
  await cluster.members.waitFor(cluster.peers);
  assert.equal((await cluster.write(bytes('a'))).success, true);
  await cluster.stopServer(listener.id);
  await cluster.waitForAgreement();
});

test('a leader leaves, and a follower becomes a listener, in one change', async () => {
  await using cluster = await start();
  const leader = cluster.idOf(await cluster.waitForLeader());
  const [voter, listener] = others(cluster, leader) as [RaftPeer, RaftPeer];
  const reply = await change(cluster, [voter], { listeners: [listener] });
  assert.equal(reply.success, true);
  await cluster.members.waitFor([voter], { listeners: [listener] });
  await eventually('the voter leads', () => cluster.division(voter.id).isLeaderReady);
  assert.equal(cluster.division(listener.id).role, RaftPeerRole.LISTENER);
  await eventually('the old leader closes', () => {
    return cluster.division(leader).lifeCycleState === 'CLOSED';
  });
});

test('a server notifies its state machine of an extended period without a leader', async () => {
  const noLeaderMs = 300;
  await using cluster = await start(3, {
    'raft.server.notification.no-leader.timeout': noLeaderMs,
  });
  await cluster.write(bytes('a'));
  const leader = cluster.idOf(await cluster.waitForLeader());
  const [gone, left] = others(cluster, leader) as [RaftPeer, RaftPeer];
  await cluster.stopServer(gone.id);
  await cluster.stopServer(leader);
  const machine = machineOf(cluster, left.id);
  // The notification may also have been sent before the first election.
  machine.roleWhenLeaderless = undefined;
  const notified = await eventually('the notification arrives', () => machine.roleWhenLeaderless);
  assert.equal(notified.role, RaftPeerRole.CANDIDATE);
  const elapsedMs = notified.candidateInfo?.lastLeaderElapsedMs ?? -1;
  assert.ok(elapsedMs >= noLeaderMs, `the leader is gone for ${elapsedMs} ms`);
});

test('a rejection in preAppendTransaction can make the leader step down', async () => {
  await using cluster = await start();
  const leader = await cluster.waitForLeader();
  const term = leader.currentTerm;
  const kept = await leader.submitClientRequest(cluster.request(bytes('refuse')));
  assert.ok(kept.exception instanceof StateMachineException);
  assert.equal((await leader.submitClientRequest(cluster.request(bytes('a')))).success, true);
  assert.equal(leader.currentTerm, term);
  const request = cluster.request(bytes('refuse and step down'));
  const refused = await leader.submitClientRequest(request);
  assert.ok(refused.exception instanceof StateMachineException);
  assert.equal(leader.isLeader, false);
  await eventually('a leader of a later term', () =>
    cluster.divisions().some((one) => one.isLeaderReady && one.currentTerm > term),
  );
});

test('a leader asked to step down without a successor becomes a follower', async () => {
  await using cluster = await start(3, LASTING_LEADER);
  const leader = await cluster.waitForLeader();
  const operation = { kind: 'transferLeadership', newLeader: undefined } as const;
  const reply = await cluster.admin(cluster.idOf(leader), operation, 3000);
  assert.equal(leader.role, RaftPeerRole.FOLLOWER);
  assert.equal(reply.success, true);
});
