import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { test } from 'node:test';
import { Counter } from '../../../metrics/counter.js';
import { decodeAppendEntriesRequest, encodeAppendEntriesReply } from '../../../proto/wire/index.js';
import type {
  AppendEntriesReplyMessage,
  AppendEntriesRequestHeader,
} from '../../../proto/wire/types.js';
import { RaftGroupId } from '../../../protocol/ids.js';
import { TEST_LIMITS } from '../../conformance/harness.test-support.js';
import { startRelay } from '../../grpc/relay.test-support.js';
import { GrpcTransport } from '../../grpc/transport.js';
import { mortalTransport } from '../../threads/threads.test-support.js';
import type { RpcTransport, ServiceDefinition, TransportLimits } from '../../transport.js';
import type { AppendConnection } from './append-connection.js';
import { Paths } from './method-paths.js';
import { PeerStubs } from './peer-stubs.js';

/** Their hashes are 0, 1 and 2. */
const GROUPS = [0, 1, 2].map((last) => {
  const bytes = new Uint8Array(16);
  bytes[15] = last;
  return RaftGroupId.of(bytes);
});

const HEADER: Omit<AppendEntriesRequestHeader, 'raftGroupId' | 'callId'> = {
  requestorId: 'n0',
  replyId: 'n1',
  leaderTerm: 1,
  previousTerm: undefined,
  previousIndex: undefined,
  leaderCommit: 0,
  initializing: false,
  commitInfos: [],
  spanContext: undefined,
};

/** Replies to each append request. */
const REPLIES: ServiceDefinition = {
  streams: {
    [Paths.appendEntries]: (stream) => ({
      onMessage: (message) => {
        const { raftGroupId, callId } = decodeAppendEntriesRequest(message);
        const reply = { requestorId: 'n0', replyId: 'n1', raftGroupId, callId, success: true };
        const state = { term: 1, nextIndex: 1, result: 0, followerCommit: 0, matchIndex: 0 };
        stream.send(encodeAppendEntriesReply({ ...reply, ...state, isHeartbeat: false }));
      },
      onEnd: () => undefined,
    }),
  },
};

/** Stubs with three connections for entries, to a server behind a relay. */
async function start(
  own: Partial<TransportLimits> = {},
  transport: RpcTransport = new GrpcTransport(),
) {
  const options = {
    host: '127.0.0.1',
    port: 0,
    tls: undefined,
    limits: { ...TEST_LIMITS, ...own },
  };
  const server = transport.createServer(options);
  server.addService(REPLIES);
  await server.listen();
  const relay = await startRelay(server.address.port);
  const connections: AppendConnection[] = [];
  const stubs = new PeerStubs(transport, `127.0.0.1:${relay.port}`, options, {
    nowMs: () => 0,
    heartbeatChannel: true,
    requestTimeoutMs: 1000,
    appendConnections: {
      count: 3,
      policy: 'hash',
      metrics: (connection) => {
        connections.push(connection);
        return { messages: new Counter(), bytes: new Counter(), stalls: new Counter() };
      },
    },
  });
  const stop = async () => {
    stubs.close(0);
    await server.close(0);
    relay.close();
  };
  return { stubs, relay, connections, stop };
}

/** A group's stream for entries, whose replies and end can be awaited. */
function openGroup(stubs: PeerStubs, groupId: RaftGroupId) {
  let onReply: (reply: AppendEntriesReplyMessage) => void = () => undefined;
  let hasEnded = false;
  let onEnd: () => void = () => undefined;
  const ended = new Promise<void>((resolve) => {
    onEnd = resolve;
  });
  const stream = stubs.openAppendStream(groupId, {
    onReply: (reply) => onReply(reply),
    onDrain: () => undefined,
    onEnd: () => {
      hasEnded = true;
      onEnd();
    },
  });
  const ask = (callId: number) =>
    new Promise<unknown>((resolve) => {
      onReply = (reply) => resolve(reply.callId);
      stream.send({ ...HEADER, raftGroupId: groupId.bytes, callId }, []);
    });
  return { ask, ended, hasEnded: () => hasEnded };
}

test('a broken connection affects only its own groups, which get a new connection', async () => {
  const { stubs, relay, connections, stop } = await start();
  try {
    const groups = GROUPS.map((groupId) => openGroup(stubs, groupId));
    // One after the other, so that the sockets are in the order of the groups.
    for (const [i, group] of groups.entries()) assert.equal(await group.ask(i + 1), i + 1);
    assert.equal(relay.sockets.length, 3);

    relay.sockets[1]?.destroy();
    await groups[1]?.ended;
    assert.equal(await groups[0]?.ask(11), 11);
    assert.equal(await groups[2]?.ask(12), 12);
    assert.deepEqual(
      groups.map((group) => group.hasEnded()),
      [false, true, false],
    );

    const again = openGroup(stubs, GROUPS[1] as RaftGroupId);
    assert.equal(await again.ask(13), 13);
    assert.deepEqual(
      connections.map(({ channel }) => channel.connects),
      [1, 2, 1],
    );
  } finally {
    await stop();
  }
});

test('connections for entries are spread over the threads regardless of others', async () => {
  const { transport, kill } = mortalTransport({ clientThreads: 2, serverThreads: 0 });
  const { stubs, stop } = await start({}, transport);
  try {
    const first = openGroup(stubs, GROUPS[0] as RaftGroupId);
    await first.ask(1);
    // Each thread then has one connection, so counts alone would choose the first thread again.
    const quiet = { onReply: () => undefined, onDrain: () => undefined, onEnd: () => undefined };
    stubs.joinHeartbeats(GROUPS[0] as RaftGroupId, quiet);
    const second = openGroup(stubs, GROUPS[1] as RaftGroupId);
    await second.ask(2);

    await kill('rpc-client-0');
    await first.ended;
    assert.equal(second.hasEnded(), false);
    assert.equal(await second.ask(3), 3);
  } finally {
    await stop();
    await transport.close();
  }
});

test('closing a peer closes all its connections', async () => {
  const { stubs, relay, stop } = await start();
  try {
    const groups = GROUPS.map((groupId) => openGroup(stubs, groupId));
    await Promise.all(groups.map((group, i) => group.ask(i + 1)));
    const gone = relay.sockets.map(
      (socket) => new Promise<void>((resolve) => socket.on('close', () => resolve())),
    );
    assert.equal(gone.length, 3);
    stubs.close(0);
    await Promise.all(gone);
  } finally {
    await stop();
  }
});

test('after a reset of the back-off every connection tries at once', async () => {
  const { stubs, relay, connections, stop } = await start({ reconnectBackoffMinMs: 60_000 });
  try {
    relay.close();
    await Promise.all(GROUPS.map((groupId) => openGroup(stubs, groupId).ended));
    const states = () => connections.map(({ channel }) => channel.state);
    assert.deepEqual(states(), ['backoff', 'backoff', 'backoff']);
    stubs.resetBackoff();
    assert.deepEqual(states(), ['idle', 'idle', 'idle']);
  } finally {
    await stop();
  }
});

test('connections that a firewall has forgotten are replaced when heartbeats fail', async () => {
  const { stubs, relay, stop } = await start();
  try {
    const groupId = GROUPS[0]!;
    assert.equal(await openGroup(stubs, groupId).ask(1), 1);
    const events = new EventEmitter();
    const heartbeats = stubs.joinHeartbeats(groupId, {
      onReply: () => events.emit('reply'),
      onDrain: () => undefined,
      onEnd: () => events.emit('end'),
    });
    heartbeats.send({ ...HEADER, raftGroupId: groupId.bytes, callId: 2 }, []);
    await once(events, 'reply');
    relay.lose();
    for (let nowMs = 0; nowMs <= 1250; nowMs += 250) stubs.sentHeartbeat(nowMs);
    await once(events, 'end');
    assert.equal(await openGroup(stubs, groupId).ask(3), 3);
    assert.equal(relay.sockets.length, 3);
  } finally {
    await stop();
  }
});

test('a call that has timed out is not repeated on its connection', async () => {
  const { stubs, relay, stop } = await start();
  const route = { from: 'n0', to: 'n1', groupId: GROUPS[0]!, identity: undefined };
  const call = () =>
    new Promise<string>((resolve) => {
      stubs.startLeaderElection(route, { term: 1, index: 1 }, (_, error) => resolve(`${error}`));
    });
  try {
    assert.match(await call(), /method not found/);
    relay.lose();
    assert.match(await call(), /deadline/i);
    assert.match(await call(), /method not found/);
  } finally {
    await stop();
  }
});

test('after a late call, entries are asked to move, and heartbeats are not', async () => {
  const { stubs, relay, stop } = await start();
  const groupId = GROUPS[0]!;
  const route = { from: 'n0', to: 'n1', groupId, identity: undefined };
  const asked: string[] = [];
  const use = (name: string, open: PeerStubs['joinHeartbeats']) =>
    new Promise((onReply) => {
      const onMoveRequested = () => void asked.push(name);
      const listener = { onReply, onMoveRequested, onDrain() {}, onEnd() {} };
      open
        .call(stubs, groupId, listener)
        .send({ ...HEADER, raftGroupId: groupId.bytes, callId: 1 }, []);
    });
  const call = () =>
    new Promise((resolve) => stubs.startLeaderElection(route, { term: 1, index: 1 }, resolve));
  try {
    await Promise.all([use('entries', stubs.openAppendStream), use('beats', stubs.joinHeartbeats)]);
    await call();
    relay.lose();
    await call();
    await call();
    assert.deepEqual(asked, ['entries']);
  } finally {
    await stop();
  }
});
