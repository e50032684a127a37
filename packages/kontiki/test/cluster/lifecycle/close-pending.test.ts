import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clientRequestToWire } from '#src/proto/convert/index.js';
import { encodeClientRequest } from '#src/proto/wire/index.js';
import {
  AlreadyClosedException,
  GroupMismatchException,
  NotLeaderException,
  ServerNotReadyException,
} from '#src/protocol/exceptions.js';
import { RaftPeerRole } from '#src/protocol/peer.js';
import {
  type AdminOperation,
  DUMMY_CONTENT,
  type RaftClientReply,
  ReplicationLevel,
  type RequestType,
} from '#src/protocol/requests.js';
import type { Division } from '#src/server/division/division.js';
import { LASTING_LEADER } from '#src/testing/cluster/leader-helpers.test-support.js';
import {
  followerOf,
  leaveBehind,
  PURGING,
} from '#src/testing/cluster/snapshot-helpers.test-support.js';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes } from '#src/testing/recording-state-machine.js';
import { TestStateMachine } from '#src/testing/test-state-machine.js';

const READ: RequestType = {
  kind: 'read',
  preferNonLinearizable: false,
  readAfterWriteConsistent: false,
  dummy: false,
};
const write = (replication: ReplicationLevel): RequestType => ({ kind: 'write', replication });

/** Isolated leaders keep their leadership for a while. */
const SLOW = { ...LASTING_LEADER, 'raft.server.rpc.request.timeout': '60s' };

function start(options = {}): Promise<MiniCluster> {
  return MiniCluster.start({ stateMachine: () => new TestStateMachine(), options });
}

function machineOf(division: Division): TestStateMachine {
  return division.stateMachine as TestStateMachine;
}

/** How a request ended: the exception of its reply, or the error that ended the call. */
async function endOf(answer: Promise<RaftClientReply>): Promise<string> {
  try {
    const { success, exception } = await answer;
    if (exception instanceof NotLeaderException) {
      // A server that is shutting down suggests no leader.
      assert.equal(exception.suggestedLeader, undefined);
      assert.deepEqual(exception.peers, []);
    }
    return `reply ${exception?.name ?? success}`;
  } catch (error) {
    return `error ${(error as Error).name}`;
  }
}

/** Pending requests, with their expected results. */
class Pending {
  readonly #ends: Promise<[what: string, end: string]>[] = [];
  readonly #expected: [what: string, end: string][] = [];

  add(what: string, answer: Promise<RaftClientReply>, end: string): void {
    this.#ends.push(endOf(answer).then((found) => [what, found]));
    this.#expected.push([what, end]);
  }

  async check(): Promise<void> {
    assert.deepEqual(await Promise.all(this.#ends), this.#expected);
  }
}

for (const admin of ['setConfiguration', 'transferLeadership'] as const) {
  test(`requests of all types end when a leader's group is removed (${admin})`, async () => {
    await using cluster = await start(SLOW);
    const leader = await cluster.waitForLeader();
    const id = cluster.idOf(leader);
    await cluster.write(bytes('before'));
    cluster.isolate(id);
    const submit = (type: RequestType, message = bytes('a')) =>
      leader.submitClientRequest(cluster.request(message, {}, type));
    const inner = encodeClientRequest(clientRequestToWire(cluster.request(bytes('f'))));
    const part = { kind: 'messageStream', streamId: 1, messageId: 0, endOfRequest: false } as const;
    assert.equal((await submit(part)).success, true);
    const operation: AdminOperation =
      admin === 'setConfiguration'
        ? {
            kind: 'setConfiguration',
            mode: 'SET_UNCONDITIONALLY',
            peers: cluster.peers.map((peer, i) => ({ ...peer, priority: i })),
            listeners: [],
            currentPeers: [],
            currentListeners: [],
          }
        : { kind: 'transferLeadership', newLeader: cluster.peers.find((p) => p.id !== id)?.id };
    const notLeader = 'reply NotLeaderException';
    const pending = new Pending();
    pending.add('write', submit(write(ReplicationLevel.MAJORITY)), notLeader);
    pending.add('write ALL', submit(write(ReplicationLevel.ALL)), notLeader);
    pending.add('forward', submit({ kind: 'forward' }, inner), notLeader);
    const last = submit({ ...part, messageId: 1, endOfRequest: true });
    pending.add('message stream', last, notLeader);
    pending.add('read', submit(READ), notLeader);
    const after = submit({ ...READ, readAfterWriteConsistent: true });
    pending.add('read after write', after, notLeader);
    for (const level of [0, 1, 2, 3] as const) {
      const watch = submit({ kind: 'watch', index: 1000, replication: level }, DUMMY_CONTENT);
      // A DUMMY watch completes at once; others wait.
      pending.add(`dummy watch ${level}`, watch, 'reply false');
      const real = submit({ kind: 'watch', index: 1000, replication: level });
      pending.add(`watch ${level}`, real, notLeader);
    }
    const starts = machineOf(leader).hold('startTransaction');
    pending.add('starting', submit(write(ReplicationLevel.MAJORITY)), notLeader);
    const failed = admin === 'setConfiguration' ? notLeader : 'reply TransferLeadershipException';
    pending.add(admin, cluster.admin(id, operation), failed);
    machineOf(leader).hold('query');
    const local = submit({ ...READ, preferNonLinearizable: true });
    pending.add('query', local, 'error ServerNotReadyException');
    machineOf(leader).hold('queryStale');
    const stale = submit({ kind: 'staleRead', minIndex: 0 });
    pending.add('stale read', stale, 'error ServerNotReadyException');
    const { groupId } = cluster.group;
    const removed = cluster
      .server(id)
      .removeGroup(groupId, { deleteDirectory: true, renameDirectory: false });
    starts.open();
    await removed;
    await pending.check();
    assert.equal(machineOf(leader).calls.at(-1), 'close');
    await assert.rejects(
      cluster.server(id).submit(cluster.request(bytes('late'))),
      GroupMismatchException,
    );
    await assert.rejects(leader.submitClientRequest(cluster.request(bytes('late'))), {
      code: new ServerNotReadyException('').code,
    });
  });
}

test("requests end when a follower's group is removed", async () => {
  await using cluster = await start(SLOW);
  const [, id] = await followerOf(cluster);
  const follower = cluster.division(id);
  await eventually('it knows its leader', () => follower.leaderId !== undefined);
  cluster.isolate(id);
  const notReady = 'error ServerNotReadyException';
  const read = follower.submitClientRequest(cluster.request(bytes('all'), {}, READ));
  machineOf(follower).hold('queryStale');
  const stale = follower.submitClientRequest(
    cluster.request(bytes('all'), {}, { kind: 'staleRead', minIndex: -1 }),
  );
  const ending = [endOf(read), endOf(stale)];
  await follower.close(true);
  const ends = await Promise.all(ending);
  // The transport may already have reported the cut.
  assert.ok([notReady, 'reply ReadIndexException'].includes(ends[0] ?? ''), ends[0]);
  assert.equal(ends[1], notReady);
});

test('a server without a majority closes in the middle of an election', async () => {
  await using cluster = await start();
  const [leader, other] = await followerOf(cluster);
  const last = cluster.divisions().find((one) => ![leader, other].includes(cluster.idOf(one)));
  await Promise.all([cluster.stopServer(leader), cluster.stopServer(other)]);
  await eventually('it campaigns', () => last?.role === RaftPeerRole.CANDIDATE);
  await cluster.server(cluster.idOf(last as Division)).close();
  assert.equal(last?.lifeCycleState, 'CLOSED');
  assert.equal(last?.failure, undefined);
});

test('a server closes while a snapshot is being installed, and restarts', async () => {
  let isHeld = false;
  await using cluster = await MiniCluster.start({
    stateMachine: () => {
      const machine = new TestStateMachine();
      if (isHeld) machine.hold('reinitialize');
      return machine;
    },
    options: PURGING,
  });
  const id = await leaveBehind(cluster, { wipe: true });
  isHeld = true;
  await cluster.startServer(id);
  isHeld = false;
  const division = cluster.division(id);
  const gate = machineOf(division).gate('reinitialize');
  await eventually('it loads the snapshot', () => gate.passes > 0);
  const closed = cluster.server(id).close();
  gate.open();
  await closed;
  assert.equal(division.failure, undefined);
  assert.equal(machineOf(division).calls.at(-1), 'close');
  cluster.servers.delete(id);
  await cluster.startServer(id);
  await cluster.waitForAgreement();
  assert.equal(machineOf(cluster.division(id)).applied.length, 100);
});

test('start and close are idempotent, and a closed server does not start', async () => {
  await using cluster = await start();
  const server = cluster.server('n0');
  assert.equal(server.start(), server.start());
  await server.start();
  assert.equal(server.close(), server.close());
  await server.close();
  const division = server.getDivision(cluster.group.groupId);
  assert.equal(division.lifeCycleState, 'CLOSED');
  await division.close();
  assert.equal(machineOf(division).calls.filter((call) => call === 'close').length, 1);
  // This server has already started; one that is closed first never starts.
  await server.start();
  cluster.servers.delete('n0');
  const starting = cluster.startServer('n0');
  await cluster.server('n0').close();
  await assert.rejects(starting, AlreadyClosedException);
  assert.equal(cluster.server('n0').isClosed, true);
});
