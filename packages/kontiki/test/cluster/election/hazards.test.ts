/** Known Ratis bugs that Kontiki must not have (spec: consensus 11.2), tested on whole servers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  clientRequestFromWire,
  clientRequestToWire,
  exceptionCaseOf,
} from '#src/proto/convert/index.js';
import { decodeClientRequest, encodeClientRequest } from '#src/proto/wire/index.js';
import {
  IllegalArgumentException,
  NotLeaderException,
  RaftIOException,
  StateMachineException,
} from '#src/protocol/exceptions.js';
import { DUMMY_CONTENT, type RequestType } from '#src/protocol/requests.js';
import {
  type InstallSnapshotRequest,
  InstallSnapshotResult,
} from '#src/protocol/server-messages.js';
import type { TermIndex } from '#src/protocol/term-index.js';
import type { InstallSnapshotAnswer } from '#src/rpc/ratis/server/handler.js';
import type { StateMachineEvents, TransactionContext } from '#src/statemachine/types.js';
import { LASTING_LEADER } from '#src/testing/cluster/leader-helpers.test-support.js';
import { eventually, WAIT_MS } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, RecordingStateMachine, text } from '#src/testing/recording-state-machine.js';

/** Rejects some writes, counts queries, and fetches snapshots under the test's control. */
class HazardMachine extends RecordingStateMachine {
  queries = 0;
  fetched: (snapshot: TermIndex | undefined) => void = () => undefined;

  override get events(): StateMachineEvents {
    return {
      notifyInstallSnapshotFromLeader: () =>
        new Promise((resolve) => {
          this.fetched = resolve;
        }),
    };
  }

  override preAppendTransaction(context: TransactionContext): void {
    if (text(context.logData) !== 'refuse') return;
    throw new StateMachineException(undefined, 'Error', 'no', { leaderShouldStepDown: false });
  }

  override query(message: Uint8Array): Promise<Uint8Array> | Uint8Array {
    this.queries++;
    return super.query(message);
  }
}

function start(servers: number, options = {}): Promise<MiniCluster> {
  return MiniCluster.start({ servers, stateMachine: () => new HazardMachine(), options });
}

function machineOf(cluster: MiniCluster, id = 'n0'): HazardMachine {
  return cluster.division(id).stateMachine as HazardMachine;
}

/** A lone follower in notification mode; the test acts as its leaders. */
function startLonely(options = {}): Promise<MiniCluster> {
  return start(3, {
    'raft.server.rpc.timeout.min': '20s',
    'raft.server.rpc.timeout.max': '30s',
    'raft.server.log.appender.install.snapshot.enabled': false,
    ...options,
  });
}

function announce(
  cluster: MiniCluster,
  index: number,
  fields: Partial<InstallSnapshotRequest> = {},
): Promise<InstallSnapshotAnswer> {
  const request: InstallSnapshotRequest = {
    requestorId: 'n1',
    replyId: 'n0',
    groupId: cluster.group.groupId,
    callId: 0,
    leaderTerm: 50,
    body: { kind: 'notification', firstAvailable: { term: 1, index } },
    lastConfiguration: undefined,
    ...fields,
  };
  return new Promise((resolve, reject) => {
    cluster.division('n0').installSnapshot(request, (error, answer) => {
      if (answer === undefined) reject(error);
      else resolve(answer);
    });
  });
}

const READ = { kind: 'read', preferNonLinearizable: false } as const;

test('H-7: an invalid configuration change does not block the next one', async () => {
  await using cluster = await start(2, LASTING_LEADER);
  const added = await cluster.startNewServer();
  const leader = cluster.idOf(await cluster.waitForLeader());
  const change = {
    kind: 'setConfiguration',
    peers: [...cluster.peers, added],
    listeners: [],
    mode: 'SET_UNCONDITIONALLY',
    currentPeers: [],
    currentListeners: [],
  } as const;
  const twice = { ...change, listeners: [added] };
  await assert.rejects(cluster.admin(leader, twice), IllegalArgumentException);
  assert.equal((await cluster.admin(leader, change)).success, true);
});

test('H-9: rejected snapshot chunks and notifications are no longer outstanding', async () => {
  await using cluster = await startLonely({
    'raft.server.log.appender.install.snapshot.enabled': true,
  });
  const piece = (requestIndex: number) =>
    ({
      kind: 'chunk',
      requestId: 'r1',
      requestIndex,
      termIndex: { term: 4, index: 30 },
      fileChunks: [],
      totalSizeBytes: 10,
      done: false,
    }) as const;
  const { SNAPSHOT_EXPIRED } = InstallSnapshotResult;
  const expired = await announce(cluster, 0, { body: piece(5) });
  assert.equal(expired.result, SNAPSHOT_EXPIRED);
  await announce(cluster, 0, { body: piece(0) });
  await assert.rejects(announce(cluster, 0, { body: piece(7) }), RaftIOException);
  const outstanding = () => cluster.division('n0').roleInfo.followerInfo?.outstandingOp;
  await eventually('nothing is outstanding', () => outstanding() === 0);
});

test('H-11: retries get the result of a write truncated here but applied later', async () => {
  await using cluster = await start(3);
  const first = await cluster.waitForLeader();
  const id = cluster.idOf(first);
  const request = cluster.request(bytes('a'));
  cluster.isolate(id);
  const lost = await first.submitClientRequest(request);
  assert.ok(lost.exception instanceof NotLeaderException);
  const next = await cluster.waitForLeader();
  const done = await next.submitClientRequest(request);
  assert.equal(done.success, true);
  cluster.rejoin(id);
  await cluster.waitForAgreement();
  const transfer = { kind: 'transferLeadership', newLeader: id } as const;
  await cluster.admin(cluster.idOf(await cluster.waitForLeader()), transfer, WAIT_MS);
  await eventually('it leads again', () => first.isLeaderReady);
  const again = await first.submitClientRequest(request);
  assert.equal(again.logIndex, done.logIndex);
  assert.deepEqual(machineOf(cluster, id).applied, ['a']);
});

test('H-11: a forwarded write can be retried under either of its ids', async () => {
  await using cluster = await start(1);
  const leader = await cluster.waitForLeader();
  const inner = cluster.request(bytes('a'));
  const message = encodeClientRequest(clientRequestToWire(inner));
  const outer = cluster.request(message, {}, { kind: 'forward' });
  const requests = [outer, outer, outer];
  const replies = await Promise.all(requests.map((one) => leader.submitClientRequest(one)));
  for (const one of [outer, inner]) replies.push(await leader.submitClientRequest(one));
  assert.deepEqual(
    replies.map(({ callId }) => callId),
    [...requests, outer, inner].map(({ callId }) => callId),
  );
  assert.ok(replies.every((reply) => text(reply.message) === '1'));
  assert.deepEqual(machineOf(cluster).applied, ['a']);
});

test('H-13: a write that was not appended does not block later reads', async () => {
  // No automatic entry may follow and take the index of the missing one.
  await using cluster = await start(1, { 'raft.server.log.log-metadata.enabled': false });
  await cluster.write(bytes('a'));
  const refused = await cluster.write(bytes('refuse'));
  assert.ok(refused.exception instanceof StateMachineException);
  const leader = await cluster.waitForLeader();
  const type: RequestType = { ...READ, readAfterWriteConsistent: true, dummy: false };
  const reply = await leader.submitClientRequest(cluster.request(bytes('all'), {}, type));
  assert.equal(text(reply.message), 'a');
});

test('H-14: a new leader with more of the log gets IN_PROGRESS, then the result', async () => {
  await using cluster = await startLonely();
  const { IN_PROGRESS, SNAPSHOT_UNAVAILABLE } = InstallSnapshotResult;
  assert.equal((await announce(cluster, 20)).result, IN_PROGRESS);
  const newer = { requestorId: 'n2', leaderTerm: 51 };
  assert.equal((await announce(cluster, 10, newer)).result, IN_PROGRESS);
  machineOf(cluster).fetched(undefined);
  assert.equal((await announce(cluster, 10, newer)).result, SNAPSHOT_UNAVAILABLE);
  assert.equal((await announce(cluster, 10, newer)).result, IN_PROGRESS);
});

test('H-21: a read with the dummy flag or content is checked without a query', async () => {
  await using cluster = await start(1);
  const leader = await cluster.waitForLeader();
  const dummy: RequestType = { ...READ, readAfterWriteConsistent: false, dummy: true };
  const sent = cluster.request(bytes('all'), {}, dummy);
  const arrived = clientRequestFromWire(
    decodeClientRequest(encodeClientRequest(clientRequestToWire(sent))),
  );
  assert.deepEqual(arrived.type, dummy);
  const plain = cluster.request(DUMMY_CONTENT, {}, { ...dummy, dummy: false });
  for (const request of [arrived, plain]) {
    const reply = await leader.submitClientRequest(request);
    assert.equal(reply.success, true);
    assert.equal(reply.message, undefined);
  }
  assert.equal(machineOf(cluster).queries, 0);
});

test('H-22: a snapshot request during an installation fails the RPC', async () => {
  await using cluster = await startLonely();
  await announce(cluster, 20);
  const create = cluster.admin('n0', { kind: 'snapshotCreate', creationGap: 1 }, 1000);
  await assert.rejects(create, (error) => {
    assert.ok(error instanceof RaftIOException);
    assert.match(error.message, /is being installed/);
    // A reply has no field for this exception.
    assert.equal(exceptionCaseOf(error), 0);
    return true;
  });
});
