/** Leader errors as a client sees them over gRPC (spec: client 14). */
import assert from 'node:assert/strict';
import {
  LeaderNotReadyException,
  LeaderSteppingDownException,
  NotLeaderException,
  RaftRetryFailureException,
  ServerNotReadyException,
  TransferLeadershipException,
} from '#src/protocol/exceptions.js';
import { peerText } from '#src/protocol/peer.js';
import { RETRY_FOREVER_NO_SLEEP } from '#src/protocol/retry/index.js';
import { eventually } from '#src/testing/eventually.js';
import {
  clientOf,
  failureOf,
  MisbehavingStateMachine,
  machineOf,
  raises,
  startCluster,
} from './client-errors.test-support.js';

raises(
  NotLeaderException,
  'RAFT_NOT_LEADER',
  'a follower names leader and voters',
  async (check) => {
    await using cluster = await startCluster({ servers: 3 });
    await using client = clientOf(cluster, { leaderId: 'n1' });
    await eventually('n1 follows', () => cluster.division('n1').leaderId === 'n0');
    check(await failureOf(client.async().send('a')), (error) => {
      const [leader] = cluster.group.peers;
      assert.ok(leader !== undefined);
      assert.equal(error.suggestedLeader?.id, 'n0');
      assert.equal(error.suggestedLeader.address, leader.address);
      assert.deepEqual(error.peers.map(({ id }) => id).sort(), ['n0', 'n1', 'n2']);
      const suggestion = `suggested leader is: ${peerText(leader)}`;
      const member = cluster.division('n1').memberId;
      assert.equal(error.message, `Server ${member} is not the leader, ${suggestion}`);
    });
  },
);

raises(
  RaftRetryFailureException,
  'RAFT_RETRY_FAILURE',
  'the blocking path does not show a leader exception to its policy (spec: client 5)',
  async (check) => {
    await using cluster = await startCluster({ servers: 3 });
    await using client = clientOf(cluster, { leaderId: 'n1' });
    await eventually('n1 follows', () => cluster.division('n1').leaderId === 'n0');
    check(await failureOf(client.io().send('a')), (error) => {
      assert.equal(error.attemptCount, 1);
      assert.equal(error.cause, undefined);
      assert.match(error.message, /^Failed .* for 1 attempts with NoRetry$/);
    });
  },
);

raises(
  LeaderNotReadyException,
  'RAFT_LEADER_NOT_READY',
  'a leader that has not yet applied the entries of earlier terms',
  async (check) => {
    let held = 'nothing';
    const stateMachine = () => new MisbehavingStateMachine([held]);
    await using cluster = await startCluster({ stateMachine });
    {
      await using client = clientOf(cluster);
      await client.async().send('held later');
    }
    held = 'held later';
    await cluster.restartServer('n0');
    await eventually('n0 leads', () => cluster.division('n0').leaderId === 'n0');
    await using client = clientOf(cluster);
    check(await failureOf(client.async().send('a')), (error) => {
      const member = cluster.division('n0').memberId;
      assert.equal(error.message, `${member} is in LEADER state but not ready yet.`);
      assert.equal(error.peerId, 'n0');
      assert.deepEqual(error.groupIdBytes, cluster.group.groupId.bytes);
    });
    const machine = machineOf(cluster);
    await eventually('the held one is being applied', () => machine.gates.length > 0);
    machine.release();
    await eventually('the leader is ready', () => cluster.division('n0').isLeaderReady);
  },
);

raises(
  LeaderSteppingDownException,
  'RAFT_LEADER_STEPPING_DOWN',
  'a write while leadership is handed to a server that does not answer',
  async (check) => {
    await using cluster = await startCluster({
      servers: 3,
      options: { 'raft.server.rpc.request.timeout': '5s' },
    });
    await using client = clientOf(cluster);
    await cluster.stopServer('n1');
    // Equal priorities, so that the transfer is accepted.
    const equal = cluster.group.peers.map((peer) => ({ ...peer, priority: 1 }));
    await client.admin().setConfiguration(equal);
    const transfer = failureOf(client.admin().transferLeadership('n1', 4000));
    let refusal: unknown;
    while (refusal === undefined) {
      refusal = await client
        .io()
        .send('a')
        .then(
          () => undefined,
          (error: unknown) => error,
        );
    }
    check(refusal, (error) => {
      assert.equal(error.message, `${cluster.division('n0').memberId} is stepping down`);
    });
    const late = await transfer;
    assert.ok(late instanceof TransferLeadershipException, String(late));
    assert.match(late.message, /transfer leadership to n1: it took too long \(TIMED_OUT\)/);
    await client.io().send('a');
  },
);

raises(
  TransferLeadershipException,
  'RAFT_TRANSFER_LEADERSHIP',
  'to a peer of lower priority, and to an unknown peer',
  async (check) => {
    await using cluster = await startCluster({ servers: 3 });
    await using client = clientOf(cluster, { retryPolicy: RETRY_FOREVER_NO_SLEEP });
    check(await failureOf(client.admin().transferLeadership('n1', 1000)), (error) => {
      assert.match(error.message, /it does not has highest priority/);
    });
    check(await failureOf(client.admin().transferLeadership('n9', 1000)), (error) => {
      assert.match(error.message, /it is not a voter of the configuration/);
    });
    assert.equal((await client.admin().transferLeadership('n0', 1000)).success, true);
  },
);

raises(
  ServerNotReadyException,
  'RAFT_SERVER_NOT_READY',
  'a division that failed, for every kind of request',
  async (check) => {
    await using cluster = await startCluster();
    await using client = clientOf(cluster);
    await failureOf(client.io().send('fatal'));
    const division = cluster.division('n0');
    await eventually('the division closes', () => division.lifeCycleState === 'CLOSED');
    const attempts = [
      () => client.io().send('a'),
      () => client.io().sendReadOnly('all'),
      () => client.async().watch(1, 0),
      () => client.snapshotManagement('n0').create(1000),
      () => client.admin().setConfiguration(cluster.group.peers),
      () => client.admin().transferLeadership(undefined, 1000),
      () => client.leaderElectionManagement('n0').pause(),
    ];
    for (const attempt of attempts) {
      check(await failureOf(attempt()), (error) => {
        assert.match(error.message, /^n0@group-\w+ is (not in RUNNING|in CLOSED) state$/);
      });
    }
    const info = await client.groupManagement('n0').info();
    assert.equal(info.group.peers.length, 1);
  },
);
