import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { InvalidArgumentError } from '../common/errors.js';
import { replyExceptionToWire } from '../proto/convert/index.js';
import type { ClientRequestMessage } from '../proto/wire/index.js';
import {
  AlreadyClosedException,
  LeaderSteppingDownException,
  NotReplicatedException,
  StateMachineException,
  StreamException,
} from '../protocol/exceptions.js';
import { ReplicationLevel } from '../protocol/requests.js';
import { RequestTypeDependentRetryPolicy } from '../protocol/retry/request-type-dependent.js';
import { NO_RETRY } from '../protocol/retry/simple-policies.js';
import {
  echo,
  failure,
  leaderNotReady,
  notLeader,
  notReplicated,
  stateMachineFailure,
  success,
  withCluster,
} from './fake-server.test-support.js';

function abortable() {
  const controller = new AbortController();
  return { signal: controller.signal, abort: () => controller.abort() };
}

const decoder = new TextDecoder();
const textOf = (bytes: Uint8Array | undefined) => decoder.decode(bytes);

describe('the sliding window of the ordered path (spec: wire-grpc 5.4)', () => {
  it('sends only the flagged first request until its reply arrives, then all others in order', () =>
    withCluster({}, async ({ client, servers: [n0], runtime }) => {
      const replies = ['a', 'b', 'c'].map((message) => client.async().send(message));
      await runtime.settle();
      assert.deepEqual(n0.stream.numbers, ['1*']);
      const [first] = n0.stream.requests;
      assert.ok(first !== undefined);
      n0.stream.reply(first, success('x', 4));
      await runtime.settle();
      assert.deepEqual(n0.stream.numbers, ['1*', '2', '3']);
      assert.deepEqual(n0.stream.contents, ['a', 'b', 'c']);
      for (const request of n0.stream.requests.slice(1)) n0.stream.reply(request, success('y'));
      await runtime.settle();
      assert.equal((await replies[0])?.logIndex, 4);
      assert.equal(textOf((await replies[2])?.message), 'y');
    }));

  it('opens with a dummy watch of index 0 that takes the first number', () =>
    withCluster(
      { properties: { 'raft.client.async.experimental.send-dummy-request': 'true' } },
      async ({ client, servers: [n0], runtime }) => {
        const reply = client.async().send('a');
        await runtime.settle();
        assert.deepEqual(n0.stream.numbers, ['1*']);
        assert.deepEqual(n0.stream.contents, ['DUMMY']);
        assert.equal(n0.stream.requests[0]?.type, 6);
        n0.stream.reply(n0.stream.requests[0] as never, {});
        await runtime.settle();
        n0.stream.reply(n0.stream.requests[1] as never, success());
        await reply;
        assert.deepEqual(n0.stream.numbers, ['1*', '2']);
      },
    ));

  it('applies the write timeout to the dummy watch', () =>
    withCluster(
      { properties: { 'raft.client.async.experimental.send-dummy-request': 'true' } },
      async ({ client, servers: [, n1, n2], runtime }) => {
        for (const server of [n1, n2]) echo(server);
        const reply = client.async().send('a');
        await runtime.advance(3_000);
        assert.notEqual(client.leaderId, 'n0');
        assert.equal((await reply).success, true);
      },
    ));

  it('accepts success and NotLeader as replies to the dummy watch', () =>
    withCluster(
      { properties: { 'raft.client.async.experimental.send-dummy-request': 'true' } },
      async ({ client, servers: [n0, n1], runtime }) => {
        n0.onRequest = (stream, request) => stream.reply(request, notLeader(n1.peer));
        echo(n1);
        const reply = await client.async().send('a');
        await runtime.settle();
        assert.equal(textOf(reply.message), 'a');
        assert.deepEqual(n1.stream.numbers, ['1*', '2']);
      },
    ));

  it('accepts NotLeader as the reply to the dummy watch at a named server', () =>
    withCluster(
      { properties: { 'raft.client.async.experimental.send-dummy-request': 'true' } },
      async ({ client, servers: [n0, n1] }) => {
        n1.onRequest = (stream, request) =>
          stream.reply(request, request.type === 6 ? notLeader(n0.peer) : success('read'));
        const reply = await client.async().sendStaleRead('q', 0, 'n1');
        assert.equal(textOf(reply.message), 'read');
        assert.deepEqual(n1.stream.numbers, ['1*', '2']);
      },
    ));

  it('resends in-flight requests to the suggested leader, with the same numbers and ids', () =>
    withCluster({}, async ({ client, servers: [n0, n1], runtime }) => {
      n0.onRequest = (stream, request) => {
        if (request.seqNum === 1) stream.reply(request, success());
      };
      await client.async().send('a');
      const later = ['b', 'c', 'd'].map((message) => client.async().send(message));
      await runtime.settle();
      const callIds = n0.stream.requests.slice(1).map((request) => request.callId);
      echo(n1);
      n0.stream.reply(n0.stream.requests[1] as never, notLeader(n1.peer));
      await Promise.all(later);
      assert.deepEqual(n1.stream.numbers, ['2*', '3', '4']);
      assert.deepEqual(
        n1.stream.requests.map((request) => request.callId),
        callIds,
      );
      assert.equal(client.leaderId, 'n1');
    }));

  it('keeps the first flag of a request on later attempts', () =>
    withCluster({}, async ({ client, servers: [n0, n1], runtime }) => {
      const replies = ['a', 'b'].map((message) => client.async().send(message));
      await runtime.settle();
      echo(n1);
      n0.stream.reply(n0.stream.requests[0] as never, notLeader(n1.peer));
      await Promise.all(replies);
      assert.deepEqual(n1.stream.numbers, ['1*', '2']);
    }));

  it('reopens a stream at the same server after LeaderNotReady', () =>
    withCluster({}, async ({ client, servers: [n0], runtime }) => {
      let asked = 0;
      n0.onRequest = (stream, request) =>
        stream.reply(request, asked++ === 0 ? leaderNotReady('n0') : success());
      const reply = client.async().send('a');
      await runtime.settle();
      assert.equal((await reply).success, true);
      assert.equal(n0.streams.length, 2);
      assert.equal(client.leaderId, 'n0');
    }));

  it('starts again when the server completes the stream', () =>
    withCluster({}, async ({ client, servers: [n0, n1, n2], runtime }) => {
      const reply = client.async().send('a');
      await runtime.settle();
      for (const server of [n0, n1, n2]) echo(server);
      n0.streams[0]?.end();
      assert.equal(textOf((await reply).message), 'a');
    }));

  it('fails over from a frozen server after the request timeout', () =>
    withCluster({}, async ({ client, servers: [n0, n1, n2], runtime }) => {
      echo(n1);
      echo(n2);
      const replies = ['a', 'b'].map((message) => client.async().send(message));
      await runtime.advance(2_999);
      assert.equal(n0.stream.ended, undefined);
      await runtime.advance(1);
      assert.deepEqual(
        (await Promise.all(replies)).map((reply) => textOf(reply.message)),
        ['a', 'b'],
      );
      assert.notEqual(client.leaderId, 'n0');
      assert.ok(n0.stream.ended !== undefined);
    }));

  it('ignores replies to unknown calls', () =>
    withCluster({}, async ({ client, servers: [n0], runtime }) => {
      const reply = client.async().send('a');
      await runtime.settle();
      const request = n0.stream.requests[0];
      assert.ok(request !== undefined);
      n0.stream.reply({ ...request, callId: 999_999 }, success('wrong'));
      n0.stream.reply(request, success('right'));
      assert.equal(textOf((await reply).message), 'right');
    }));

  it('rejects a request with the exception of its reply and continues', () =>
    withCluster({}, async ({ client, servers: [n0] }) => {
      n0.onRequest = (stream, request) =>
        stream.reply(request, request.seqNum === 1 ? stateMachineFailure('/ by zero') : success());
      await assert.rejects(client.async().send('a'), StateMachineException);
      assert.equal((await client.async().send('b')).success, true);
      assert.equal(n0.streams.length, 1);
    }));

  it('gives each named server a window and a stream of its own', () =>
    withCluster({}, async ({ client, servers: [n0, n1] }) => {
      echo(n0);
      echo(n1);
      await client.async().send('w');
      await client.async().sendStaleRead('r', 0, 'n0');
      await client.async().sendReadOnly('q', { serverId: 'n1' });
      assert.deepEqual(
        n0.streams.map((stream) => stream.numbers),
        [['1*'], ['1*']],
      );
      assert.deepEqual(
        n1.streams.map((stream) => stream.numbers),
        [['1*']],
      );
      assert.equal(n1.stream.requests[0]?.toLeader, false);
    }));

  it('moves to a leader that another path has found once nothing is in flight', () =>
    withCluster({}, async ({ client, servers: [n0, n1], runtime }) => {
      echo(n0);
      await client.async().send('a');
      n0.onRequest = (stream, request) => stream.reply(request, notLeader(n1.peer));
      echo(n1);
      await client.io().send('b');
      await client.async().send('c');
      await runtime.settle();
      assert.deepEqual(n1.streams.find((stream) => stream.kind === 'ordered')?.numbers, ['2*']);
    }));
});

describe('the effect of one request on others in its window', () => {
  it('keeps the order of writes during a leadership transfer', () =>
    withCluster({}, async ({ client, servers: [n0, n1], runtime }) => {
      echo(n0);
      await client.async().send('a');
      const refusal = replyExceptionToWire(new LeaderSteppingDownException('n0 steps down'));
      n0.onRequest = (stream, request) => stream.reply(request, refusal);
      const replies = ['b', 'c'].map((message) => client.async().send(message));
      await runtime.advance(100);
      replies.push(client.async().send('d'));
      const callId = n0.stream.requests[0]?.callId;
      n0.onRequest = (stream, request) => stream.reply(request, notLeader(n1.peer));
      echo(n1);
      await runtime.until(Promise.all(replies));
      assert.deepEqual(n1.stream.contents, ['b', 'c', 'd']);
      assert.equal(n1.stream.requests[0]?.callId, callId);
    }));

  it('keeps the order when the transfer fails, or more rejections follow the first', () =>
    withCluster({}, async ({ client, servers: [n0, n1], runtime }) => {
      for (const server of [n0, n1]) echo(server);
      await client.async().send('a');
      const refusal = replyExceptionToWire(new LeaderSteppingDownException('n0 steps down'));
      let count = 0;
      n0.onRequest = (stream, request) =>
        stream.reply(request, count++ === 0 ? refusal : notLeader(n1.peer));
      await runtime.until(Promise.all(['b', 'c'].map((text) => client.async().send(text))));
      assert.deepEqual(n1.stream.contents, ['b', 'c']);
    }));

  it('moves to the leader that another path has found although requests overlap', () =>
    withCluster({}, async ({ client, servers: [n0, n1], runtime }) => {
      echo(n0);
      await client.async().send('a');
      n0.onRequest = () => undefined;
      const [b, c] = ['b', 'c'].map((message) => client.async().send(message));
      await runtime.settle();
      const old = n0.stream;
      n0.onRequest = (stream, request) => stream.reply(request, notLeader(n1.peer));
      echo(n1);
      await client.io().send('x');
      const late = client.async().send('d');
      for (const request of old.requests.slice(1)) old.reply(request, success());
      await Promise.all([b, c, late]);
      assert.deepEqual(n1.streams.find((stream) => stream.kind === 'ordered')?.contents, ['d']);
    }));

  it('gives a write that waits for all servers, and later requests, their full timeouts', () =>
    withCluster({ retryPolicy: NO_RETRY }, async ({ client, servers: [n0], runtime }) => {
      echo(n0);
      await client.async().send('a');
      n0.onRequest = () => undefined;
      const { stream } = n0;
      const all = client.async().send('b', { replication: ReplicationLevel.ALL });
      const next = client.async().send('c');
      await runtime.advance(11_000);
      stream.reply(stream.requests[1] as ClientRequestMessage, notReplicated(2, 5));
      await assert.rejects(all, NotReplicatedException);
      await runtime.advance(2_000);
      stream.reply(stream.requests[2] as ClientRequestMessage, success());
      assert.equal((await next).success, true);
    }));

  it('does not fail a window because of the dummy request', () => {
    const retryPolicy = new RequestTypeDependentRetryPolicy({ policies: [['WATCH', NO_RETRY]] });
    const properties = { 'raft.client.async.experimental.send-dummy-request': 'true' };
    return withCluster({ retryPolicy, properties }, async ({ client, servers: [n0, n1] }) => {
      n0.onRequest = (stream, request) => stream.reply(request, notLeader(n1.peer));
      echo(n1);
      assert.equal((await client.async().send('a')).success, true);
    });
  });

  it('does not blame a write for the failure of another message stream', () =>
    withCluster({}, async ({ client, servers: [n0, n1, n2], runtime }) => {
      echo(n0);
      for (const one of [n1, n2]) {
        one.onRequest = (stream, request) => stream.reply(request, notLeader(n0.peer));
      }
      const stream = client.messageStream().stream();
      await stream.sendAsync('a');
      let isFirst = true;
      n0.onRequest = (stream, request) => {
        if (Number(request.streamId) === 1 && isFirst) return;
        isFirst = false;
        if (Number(request.streamId) === 1) stream.reply(request, success('written'));
        else stream.end(failure('StreamException', 'stream 2 is unknown'));
      };
      const written = stream.sendAsync('b', { endOfRequest: true });
      const broken = client.messageStream().stream().closeAsync();
      broken.catch(() => undefined);
      await runtime.advance(1_000);
      assert.equal(textOf((await written).message), 'written');
      await assert.rejects(broken, StreamException);
    }));
});

describe('permits, replied call ids, abort and close', () => {
  it('has no more requests in flight than permits', () =>
    withCluster(
      { properties: { 'raft.client.async.outstanding-requests.max': '2' } },
      async ({ client, servers: [n0], runtime }) => {
        const replies = ['a', 'b', 'c', 'd'].map((message) => client.async().send(message));
        await runtime.settle();
        n0.stream.reply(n0.stream.requests[0] as never, success());
        await runtime.settle();
        assert.deepEqual(n0.stream.contents, ['a', 'b', 'c']);
        echo(n0);
        for (const i of [1, 2]) n0.stream.reply(n0.stream.requests[i] as never, success());
        await Promise.all(replies);
        assert.deepEqual(n0.stream.contents, ['a', 'b', 'c', 'd']);
      },
    ));

  it('reports replied writes to the leader once', () =>
    withCluster({}, async ({ client, servers: [n0], runtime }) => {
      echo(n0);
      await client.async().send('a');
      await client.async().sendReadOnly('r');
      n0.onRequest = () => undefined;
      const replies = [client.async().send('b'), client.async().send('c')];
      await runtime.settle();
      const [a, , b, c] = n0.stream.requests;
      assert.deepEqual(b?.repliedCallIds, []);
      assert.deepEqual(n0.stream.requests[1]?.repliedCallIds, [a?.callId]);
      assert.deepEqual(c?.repliedCallIds, []);
      for (const request of [b, c]) n0.stream.reply(request as never, success());
      await Promise.all(replies);
      echo(n0);
      await client.async().send('d');
      assert.deepEqual(n0.stream.requests[4]?.repliedCallIds, [b?.callId, c?.callId]);
    }));

  it('repeats the replied call ids in a retry', () =>
    withCluster({}, async ({ client, servers: [n0, n1] }) => {
      echo(n0);
      await client.async().send('a');
      n0.onRequest = (stream, request) => stream.reply(request, notLeader(n1.peer));
      echo(n1);
      await client.async().send('b');
      assert.deepEqual(n1.stream.requests[0]?.repliedCallIds, [n0.stream.requests[0]?.callId]);
    }));

  it('does not report a resent call, since an earlier attempt may still arrive', async () => {
    for (const path of ['async', 'io'] as const) {
      await withCluster({}, async ({ client, servers, runtime }) => {
        const reply = client[path]().send('a');
        await runtime.advance(2_999);
        for (const server of servers) echo(server);
        await runtime.until(reply);
        await client[path]().send('b');
        await client[path]().send('c');
        const streams = servers.flatMap((server) => server.streams);
        const requests = streams.flatMap((stream) => stream.requests);
        const b = requests.find(({ content }) => textOf(content) === 'b');
        const reported = requests.flatMap(({ repliedCallIds }) => repliedCallIds);
        assert.deepEqual(reported, [b?.callId], path);
      });
    }
  });

  it('has permits for each named server, so that one that is down stops no others', () =>
    withCluster({ down: ['n2'] }, async ({ client, servers: [n0], runtime }) => {
      echo(n0);
      const { signal, abort } = abortable();
      const reads = Array.from({ length: 300 }, () =>
        client.async().sendStaleRead('q', 0, 'n2', { signal }),
      );
      await runtime.advance(1_000);
      assert.equal((await client.async().send('a')).success, true);
      abort();
      for (const read of reads) await assert.rejects(read, { name: 'AbortError' });
    }));

  it('immediately rejects a request that no server could execute', () =>
    withCluster({}, async ({ client }) => {
      const api = client.async();
      await assert.rejects(api.watch(Number.NaN, ReplicationLevel.ALL), InvalidArgumentError);
      await assert.rejects(api.watch(2 ** 60, ReplicationLevel.ALL), InvalidArgumentError);
      await assert.rejects(api.sendStaleRead('', 0.5, 'n0'), InvalidArgumentError);
      const replication = 7 as ReplicationLevel;
      await assert.rejects(api.send('', { replication }), InvalidArgumentError);
    }));

  it('rejects messages that are neither bytes nor text, and continues', () =>
    withCluster({}, async ({ client, servers: [n0], runtime }) => {
      echo(n0);
      const replies = [client.async().send('a')];
      for (const bad of [{ json: 1 }, new ArrayBuffer(3), new Uint16Array(3), [1], 7, null]) {
        const message = bad as unknown as Uint8Array;
        await assert.rejects(client.async().send(message), InvalidArgumentError);
        await assert.rejects(client.async().sendReadOnlyUnordered(message), InvalidArgumentError);
        await assert.rejects(client.io().send(message), InvalidArgumentError);
      }
      replies.push(client.async().send('b'));
      await runtime.until(Promise.all(replies));
      assert.deepEqual(n0.stream.contents, ['a', 'b']);
    }));

  it('supports any number of in-flight requests', () =>
    withCluster(
      { properties: { 'raft.client.async.outstanding-requests.max': '2147483647' } },
      async ({ client, servers: [n0] }) => {
        echo(n0);
        assert.equal((await client.async().send('a')).success, true);
      },
    ));

  it('rejects everything outstanding when it is closed, and leaves no timer', () =>
    withCluster(
      { properties: { 'raft.client.async.outstanding-requests.max': '2' } },
      async ({ client, runtime }) => {
        const replies = ['a', 'b', 'c', 'd'].map((message) => client.async().send(message));
        await runtime.settle();
        const closing = client.close();
        for (const reply of replies) await assert.rejects(reply, AlreadyClosedException);
        await runtime.settle();
        await closing;
        await assert.rejects(client.async().send('e'), AlreadyClosedException);
        await runtime.advance(1_000);
        assert.equal(runtime.timerCount, 0);
      },
    ));
});

describe('unreachable servers', () => {
  it('are retried forever, but not in a busy loop', () =>
    withCluster({ down: ['n0', 'n1', 'n2'] }, async ({ client, runtime, transport }) => {
      let attempts = 0;
      const createChannel = transport.createChannel.bind(transport);
      transport.createChannel = (target, options) => {
        attempts++;
        return createChannel(target, options);
      };
      const reply = client.async().send('a');
      reply.catch(() => undefined);
      await runtime.advance(10_000);
      assert.ok(attempts > 5, `${attempts} attempts`);
      assert.ok(attempts < 60, `${attempts} attempts`);
    }));

  it('are skipped while others are reachable', () =>
    withCluster({ down: ['n0'] }, async ({ client, servers: [, n1, n2], runtime }) => {
      echo(n1);
      echo(n2);
      const reply = client.async().send('a');
      await runtime.settle();
      assert.equal((await reply).success, true);
    }));

  it('are paced when all of them reply NotLeader', () =>
    withCluster({}, async ({ client, servers, runtime }) => {
      for (const server of servers) {
        server.onRequest = (stream, request) => stream.reply(request, notLeader());
      }
      client
        .async()
        .send('a')
        .catch(() => undefined);
      await runtime.advance(1_000);
      const asked = servers.reduce((sum, server) => sum + server.streams.length, 0);
      assert.ok(asked > 10 && asked < 40, `${asked} attempts`);
    }));

  it('are tried without delay when suggested as the leader', () =>
    withCluster({}, async ({ client, servers, runtime }) => {
      const [n0, n1, n2] = servers;
      for (const server of servers) {
        server.onRequest = (stream, request) => stream.reply(request, notLeader());
      }
      const reply = client.async().send('a');
      await runtime.advance(500);
      let namedMs: number | undefined;
      for (const server of [n0, n2]) {
        server.onRequest = (stream, request) => {
          namedMs = runtime.clock.nowMs();
          stream.reply(request, notLeader(n1.peer));
        };
      }
      let askedMs: number | undefined;
      n1.onRequest = (stream, request) => {
        if (namedMs !== undefined) askedMs = runtime.clock.nowMs();
        stream.reply(request, namedMs === undefined ? notLeader() : success());
      };
      await runtime.until(reply);
      assert.ok(askedMs !== undefined);
      assert.equal(askedMs, namedMs);
    }));
});
