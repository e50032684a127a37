/** Request errors as a client sees them over gRPC (spec: client 14). */
import assert from 'node:assert/strict';
import { TimeDuration } from '#src/config/time-duration.js';
import {
  AlreadyClosedException,
  IllegalArgumentException,
  IllegalStateException,
  NotReplicatedException,
  RaftIOException,
  RaftRetryFailureException,
  ReadException,
  ReadIndexException,
  ResourceUnavailableException,
  StaleReadException,
  StateMachineException,
  StreamException,
  TimeoutIOException,
  UnsupportedOperationException,
} from '#src/protocol/exceptions.js';
import { ReplicationLevel } from '#src/protocol/requests.js';
import { RetryLimited } from '#src/protocol/retry/index.js';
import { eventually } from '#src/testing/eventually.js';
import {
  clientOf,
  failureOf,
  machineOf,
  raises,
  startCluster,
} from './client-errors.test-support.js';

const SHORT_WATCH = {
  'raft.server.watch.timeout': '200ms',
  'raft.server.watch.timeout.denomination': '100ms',
};

raises(
  NotReplicatedException,
  'RAFT_NOT_REPLICATED',
  'a watch, and a write that waits for all, while a server is away',
  async (check) => {
    await using cluster = await startCluster({ servers: 3, options: SHORT_WATCH });
    await using client = clientOf(cluster);
    await cluster.stopServer('n2');
    const { logIndex } = await client.async().send('a');
    const { ALL, ALL_COMMITTED } = ReplicationLevel;
    check(await failureOf(client.async().watch(logIndex, ALL)), (error) => {
      assert.equal(error.replication, ALL);
      assert.equal(error.logIndex, logIndex);
      const request = `Request with call Id ${error.callId} and log index ${logIndex}`;
      assert.equal(error.message, `${request} is not yet replicated to ALL`);
      const known = error.commitInfos.find(({ server }) => server.id === 'n0');
      assert.ok(known !== undefined && known.commitIndex >= logIndex);
    });
    const late = failureOf(client.async().send('b', { replication: ALL_COMMITTED }));
    check(await late, (error) => {
      assert.equal(error.replication, ALL_COMMITTED);
      assert.ok(error.logIndex > logIndex);
    });
    assert.deepEqual(machineOf(cluster).applied, ['a', 'b']);
  },
);

raises(
  StateMachineException,
  'RAFT_STATE_MACHINE',
  'the state machine refuses or fails, in a reply or by a throw',
  async (check) => {
    await using cluster = await startCluster();
    await using client = clientOf(cluster);
    const member = cluster.division('n0').memberId;
    const cases = [
      [() => client.async().send('refuse'), 'refused', `RangeError from Server ${member}: refused`],
      [() => client.io().send('reject'), 'rejected', `RangeError from Server ${member}: rejected`],
      [() => client.io().send('throw'), 'thrown', undefined],
      [
        () => client.io().sendReadOnly('throw'),
        'broken',
        `RangeError from Server ${member}: broken`,
      ],
      [() => client.io().sendReadOnly('refuse'), 'no answer', undefined],
    ] as const;
    for (const [request, causeMessage, message] of cases) {
      check(await failureOf(request()), (error) => {
        assert.equal(error.causeClass, 'RangeError');
        assert.equal(error.causeMessage, causeMessage);
        assert.equal(error.leaderShouldStepDown, true);
        if (message !== undefined) assert.equal(error.message, message);
      });
    }
    assert.equal((await client.io().send('a')).success, true);
  },
);

raises(
  ResourceUnavailableException,
  'RAFT_RESOURCE_UNAVAILABLE',
  'too many writes or watches are pending',
  async (check) => {
    await using cluster = await startCluster({
      options: { 'raft.server.write.element-limit': 1, 'raft.server.watch.element-limit': 1 },
    });
    await using client = clientOf(cluster);
    const held = client.async().send('held');
    await eventually('one is pending', () => machineOf(cluster).gates.length === 1);
    check(await failureOf(client.io().send('a')), (error) => {
      assert.match(error.message, /too many pending writes: elements/);
    });
    machineOf(cluster).release();
    await held;
    await using other = clientOf(cluster);
    const watch = client.async().watch(1_000_000, ReplicationLevel.MAJORITY);
    watch.catch(() => undefined);
    const full = async () => failureOf(other.io().watch(2_000_000, ReplicationLevel.MAJORITY));
    await client.io().sendReadOnly('all'); // the watch is there: its stream was opened before
    check(await full(), (error) => assert.match(error.message, /too many pending watch requests/));
  },
);

raises(ReadException, 'RAFT_READ', 'what is committed is not applied in time', async (check) => {
  await using cluster = await startCluster({ options: { 'raft.server.read.timeout': '200ms' } });
  await using client = clientOf(cluster);
  const held = client.async().send('held');
  await eventually('it is committed', () => machineOf(cluster).gates.length === 1);
  for (const read of [
    () => client.io().sendReadOnly('all'),
    () => client.async().sendReadOnlyUnordered('all'),
  ]) {
    check(await failureOf(read()), (error) => {
      assert.match(error.message, /index \d+ was not applied in time$/);
    });
  }
  machineOf(cluster).release();
  await held;
});

raises(ReadIndexException, 'RAFT_READ_INDEX', 'a follower whose leader is gone', async (check) => {
  await using cluster = await startCluster({ servers: 3 });
  await using client = clientOf(cluster);
  await Promise.all([cluster.stopServer('n0'), cluster.stopServer('n2')]);
  check(await failureOf(client.io().sendReadOnly('all', { serverId: 'n1' })), (error) => {
    assert.match(error.message, /no read index from|the leader is unknown/);
  });
});

raises(
  StaleReadException,
  'RAFT_STALE_READ',
  'the cause of a StateMachineException when the server is not that far',
  async (check) => {
    await using cluster = await startCluster();
    await using client = clientOf(cluster);
    const error = await failureOf(client.io().sendStaleRead('all', 1_000_000, 'n0'));
    assert.ok(error instanceof StateMachineException, String(error));
    const javaClass = 'org.apache.ratis.protocol.exceptions.StaleReadException';
    assert.equal(error.causeClass, javaClass);
    check(error.cause, (cause) => {
      assert.equal(cause.javaClass, javaClass);
      assert.match(cause.message, /server commit index = \d+ < min = 1000000$/);
    });
  },
);

raises(StreamException, 'RAFT_STREAM', 'the end of a message without a part', async (check) => {
  await using cluster = await startCluster();
  await using client = clientOf(cluster);
  check(await failureOf(client.messageStream().stream().closeAsync()), (error) => {
    assert.match(error.message, /stream 1 of client-\w+ is unknown/);
  });
});

raises(
  AlreadyClosedException,
  'RAFT_ALREADY_CLOSED',
  'the client or the message is closed',
  async (check) => {
    await using cluster = await startCluster();
    const client = clientOf(cluster);
    const stream = client.messageStream().stream();
    await stream.sendAsync('a');
    await stream.closeAsync();
    check(await failureOf(stream.sendAsync('b')), (error) => {
      assert.equal(error.message, 'message stream 1 was closed');
    });
    const held = [client.async(), client.io()].map((api) => failureOf(api.send('held')));
    await eventually('both are pending', () => machineOf(cluster).gates.length === 2);
    await client.close();
    const later = failureOf(client.io().send('a'));
    for (const failure of [...held, later]) {
      check(await failure, (error) => assert.equal(error.message, `${client.id} is closed`));
    }
    machineOf(cluster).release();
  },
);

raises(
  RaftRetryFailureException,
  'RAFT_RETRY_FAILURE',
  'the attempts are used up; the cause is the last failure',
  async (check) => {
    await using cluster = await startCluster();
    const retryPolicy = new RetryLimited(3, TimeDuration.parse('1ms', 'ms'));
    await using client = clientOf(cluster, { retryPolicy });
    await cluster.stopServer('n0');
    for (const api of [client.io(), client.async()]) {
      check(await failureOf(api.send('a')), (error) => {
        assert.equal(error.attemptCount, 3);
        assert.ok(error.cause instanceof RaftIOException, String(error.cause));
        assert.match(
          error.message,
          /for 3 attempts with RetryLimited\(maxAttempts=3, sleepTime=1ms\)$/,
        );
      });
    }
  },
);

raises(
  TimeoutIOException,
  'RAFT_TIMEOUT',
  'no timely reply: detected by the client or reported by the server',
  async (check) => {
    await using cluster = await startCluster();
    await using client = clientOf(cluster, {
      options: { 'raft.client.rpc.request.timeout': '300ms' },
    });
    for (const api of [client.async(), client.io()]) {
      check(await failureOf(api.send('held')), () => undefined);
    }
    machineOf(cluster).release();
    await using patient = clientOf(cluster);
    check(await failureOf(patient.snapshotManagement('n0').create(100, { force: true })), (error) =>
      assert.equal(error.message, 'the snapshot was not taken in time'),
    );
    machineOf(cluster).release();
  },
);

raises(RaftIOException, 'RAFT_IO', 'a server that is not there', async (check) => {
  await using cluster = await startCluster();
  await using client = clientOf(cluster);
  await cluster.stopServer('n0');
  for (const request of [() => client.io().send('a'), () => client.groupManagement('n0').info()]) {
    check(await failureOf(request()), (error) => {
      assert.equal((error.cause as { code?: string }).code, 'KONTIKI_RPC_STATUS');
    });
  }
});

raises(
  IllegalArgumentException,
  'RAFT_ILLEGAL_ARGUMENT',
  'a message beyond the limit, refused here; a group without voters, refused there',
  async (check) => {
    await using cluster = await startCluster();
    await using client = clientOf(cluster, {
      options: { 'raft.grpc.message.size.max': '1MB', 'raft.grpc.flow.control.window': '1MB' },
    });
    for (const request of [client.async(), client.io()]) {
      check(await failureOf(request.send(new Uint8Array(1 << 20))), (error) => {
        assert.match(error.message, /^a message of 1048576 bytes does not fit/);
      });
    }
    check(await failureOf(client.admin().setConfiguration([])), (error) => {
      assert.match(error.message, /voter/);
    });
    assert.equal((await client.async().send('a')).success, true);
  },
);

raises(
  IllegalStateException,
  'RAFT_ILLEGAL_STATE',
  'a forwarded request without ids',
  async (check) => {
    await using cluster = await startCluster();
    await using client = clientOf(cluster);
    check(await failureOf(client.async().sendForward(new Uint8Array(0))), (error) => {
      assert.match(error.message, /id (must have 16 bytes|is empty)/);
    });
  },
);

raises(
  UnsupportedOperationException,
  'RAFT_UNSUPPORTED',
  'thrown by the state machine when it is asked to start a transaction',
  async (check) => {
    await using cluster = await startCluster();
    await using client = clientOf(cluster);
    check(await failureOf(client.io().send('unsupported')), (error) => {
      assert.equal(error.message, 'there is no such thing');
    });
  },
);
