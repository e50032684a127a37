import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { TimeDuration } from '../config/time-duration.js';
import { replyExceptionToWire } from '../proto/convert/index.js';
import { encodePeer } from '../proto/wire/index.js';
import {
  AlreadyClosedException,
  GroupMismatchException,
  NotReplicatedException,
  RaftRetryFailureException,
  ReadIndexException,
  StateMachineException,
  TimeoutIOException,
} from '../protocol/exceptions.js';
import { createGroup } from '../protocol/group.js';
import { createPeer } from '../protocol/peer.js';
import { ExceptionDependentRetry } from '../protocol/retry/exception-dependent.js';
import {
  NO_RETRY,
  RETRY_FOREVER_NO_SLEEP,
  RetryLimited,
} from '../protocol/retry/simple-policies.js';
import { CallIds } from './call-ids.js';
import {
  echo,
  type FakeServer,
  failure,
  GROUP_ID,
  leaderNotReady,
  notLeader,
  notReplicated,
  stateMachineFailure,
  success,
  withCluster,
} from './fake-server.test-support.js';

const decoder = new TextDecoder();
const textOf = (bytes: Uint8Array | undefined) => decoder.decode(bytes);

describe('the unordered path (spec: client 8)', () => {
  it('uses one stream for all requests and accepts replies in any order', () =>
    withCluster({}, async ({ client, servers: [n0], runtime }) => {
      const [a, b] = ['a', 'b'].map((message) => client.async().sendReadOnlyUnordered(message));
      await runtime.settle();
      const [first, second] = n0.stream.requests;
      assert.ok(first !== undefined && second !== undefined);
      assert.equal(first.seqNum, undefined);
      n0.stream.reply(second, success('B'));
      assert.equal(textOf((await b)?.message), 'B');
      n0.stream.reply(first, success('A'));
      assert.equal(textOf((await a)?.message), 'A');
      assert.equal(n0.streams.length, 1);
    }));

  it('retries all pending requests elsewhere when the server is not the leader', () =>
    withCluster({}, async ({ client, servers: [n0, n1], runtime }) => {
      echo(n1);
      const replies = ['a', 'b'].map((message) => client.async().sendReadOnlyUnordered(message));
      await runtime.settle();
      const callIds = n0.stream.requests.map((request) => request.callId);
      n0.stream.reply(n0.stream.requests[1] as never, notLeader(n1.peer));
      await Promise.all(replies);
      assert.deepEqual(n1.stream.requests.map((request) => request.callId).sort(), callIds.sort());
    }));

  it('retries a request whose stream another request has broken', () =>
    withCluster({}, async ({ client, servers, runtime }) => {
      const [n0] = servers;
      const reply = client.async().sendReadOnlyUnordered('a');
      await runtime.settle();
      for (const server of servers) echo(server);
      n0.streams[0]?.end(failure('StreamException', 'other'));
      assert.equal(textOf((await runtime.until(reply)).message), 'a');
    }));

  it('waits longer for a watch than for a read', () =>
    withCluster({ retryPolicy: NO_RETRY }, async ({ client, runtime }) => {
      const watch = client.async().watch(5, 1);
      const read = client.async().sendReadOnlyUnordered('a', { serverId: 'n1' });
      const results: string[] = [];
      watch.catch(() => results.push('watch'));
      read.catch(() => results.push('read'));
      await runtime.advance(3_000);
      assert.deepEqual(results, ['read']);
      // The server's own reply comes after ten seconds.
      await runtime.advance(9_000);
      assert.deepEqual(results, ['read']);
      await runtime.advance(1_000);
      assert.deepEqual(results, ['read', 'watch']);
      await assert.rejects(watch, TimeoutIOException);
    }));

  it('delivers NotReplicated with the commit infos of the reply', () =>
    withCluster({}, async ({ client, servers: [n0] }) => {
      n0.onRequest = (stream, request) =>
        stream.reply(request, notReplicated(Number(request.callId), 5));
      await assert.rejects(client.async().watch(5, 1), (error: Error) => {
        assert.ok(error instanceof NotReplicatedException);
        assert.equal(error.logIndex, 5);
        assert.deepEqual(
          error.commitInfos.map((info) => info.commitIndex),
          [7],
        );
        return true;
      });
    }));

  it('tries other servers when one has left the group, and fails when all have', () =>
    withCluster({}, async ({ client, servers }) => {
      const [n0, n1, n2] = servers;
      const leave = (server: FakeServer) => {
        server.onRequest = (stream) => stream.end(failure('GroupMismatchException', 'not found'));
      };
      leave(n0);
      echo(n1);
      echo(n2);
      for (const api of [client.async(), client.io()]) {
        assert.equal((await api.send('a')).success, true);
      }
      for (const server of servers) leave(server);
      await assert.rejects(client.async().sendReadOnlyUnordered('a'), GroupMismatchException);
      await assert.rejects(client.io().send('a'), GroupMismatchException);
    }));
});

describe('the blocking path (spec: client 5)', () => {
  it('uses a stream for each request and half-closes it', () =>
    withCluster({}, async ({ client, servers: [n0], runtime }) => {
      const replies = ['a', 'b'].map((message) => client.io().send(message));
      await runtime.settle();
      assert.deepEqual(
        n0.streams.map((stream) => stream.contents),
        [['a'], ['b']],
      );
      for (const stream of n0.streams) stream.reply(stream.requests[0] as never, success('ok'));
      assert.equal((await Promise.all(replies)).length, 2);
    }));

  it('returns a state machine exception without a retry', () =>
    withCluster({}, async ({ client, servers: [n0] }) => {
      n0.onRequest = (stream, request) => stream.reply(request, stateMachineFailure('no'));
      await assert.rejects(client.io().send('a'), (error: Error) => {
        assert.ok(error instanceof StateMachineException);
        assert.equal(error.causeMessage, 'no');
        return true;
      });
      assert.equal(n0.streams.length, 1);
    }));

  it('retries LeaderNotReady at the same server and follows NotLeader, with one call id', () =>
    withCluster({}, async ({ client, servers: [n0, n1], runtime }) => {
      let asked = 0;
      n0.onRequest = (stream, request) =>
        stream.reply(request, asked++ === 0 ? leaderNotReady('n0') : notLeader(n1.peer));
      echo(n1);
      await runtime.until(client.io().send('a'));
      const callIds = [...n0.streams, ...n1.streams].map((stream) => stream.requests[0]?.callId);
      assert.equal(new Set(callIds).size, 1);
      assert.deepEqual([n0.streams.length, n1.streams.length], [2, 1]);
    }));

  it('finds the group through a rejection when all known servers have left it', () => {
    const group = createGroup(GROUP_ID, [createPeer({ id: 'n0', address: 'host0:6000' })]);
    const retryPolicy = new RetryLimited(5, TimeDuration.of(5, 'ms'));
    return withCluster({ group, retryPolicy }, async ({ client, servers, runtime }) => {
      const [n0, , n2] = servers;
      const refusal = replyExceptionToWire(new ReadIndexException('the leader is unknown'));
      const commitInfos = [{ server: encodePeer(n2.peer), commitIndex: 7 }];
      n0.onRequest = (stream, request) => stream.reply(request, { ...refusal, commitInfos });
      echo(n2);
      assert.equal(textOf((await runtime.until(client.io().sendReadOnly('a'))).message), 'a');
    });
  });

  it('tries other servers when the presumed leader knows no leader', () =>
    withCluster({}, async ({ client, servers: [n0, n1, n2], runtime }) => {
      const refusal = replyExceptionToWire(new ReadIndexException('the leader is unknown'));
      n0.onRequest = (stream, request) => stream.reply(request, refusal);
      for (const other of [n1, n2]) echo(other);
      const { message } = await runtime.until(client.async().sendReadOnlyUnordered('a'));
      assert.equal(textOf(message), 'a');
      // A named server is not replaced by another.
      const named = client.async().sendReadOnlyUnordered('c', { serverId: 'n0' });
      await assert.rejects(runtime.until(named), ReadIndexException);
    }));

  it('hides leader exceptions in replies from the policy', () => {
    const retryPolicy = new ExceptionDependentRetry({
      defaultPolicy: RETRY_FOREVER_NO_SLEEP,
      policies: [[NotReplicatedException, NO_RETRY]],
    });
    return withCluster({ retryPolicy }, async ({ client, servers: [n0], runtime }) => {
      n0.onRequest = (stream, request) => stream.reply(request, notReplicated(1, 5));
      await assert.rejects(runtime.until(client.io().watch(5, 1)), NotReplicatedException);
    });
  });

  it('gives up when the policy says so', () => {
    const retryPolicy = new RetryLimited(2, TimeDuration.of(5, 'ms'));
    return withCluster({ retryPolicy }, async ({ client, runtime }) => {
      await assert.rejects(runtime.until(client.io().send('a')), RaftRetryFailureException);
    });
  });

  it('cancels the attempt of an aborted call', () =>
    withCluster({}, async ({ client, servers: [n0], runtime }) => {
      const controller = new AbortController();
      const reply = client.io().send('a', { signal: controller.signal });
      await runtime.settle();
      controller.abort();
      await assert.rejects(reply, { name: 'AbortError' });
      await runtime.settle();
      assert.ok(n0.stream.ended !== undefined || n0.stream.halfClosed);
      assert.equal(runtime.timerCount, 0);
    }));

  it('is rejected when its signal is already aborted', () =>
    withCluster({}, async ({ client, servers: [n0], runtime }) => {
      const signal = AbortSignal.abort();
      await assert.rejects(client.io().send('a', { signal }), { name: 'AbortError' });
      await runtime.settle();
      assert.equal(n0.streams.length, 0);
    }));

  it('is rejected when the client is closed, during an attempt and between attempts', () =>
    withCluster({ down: ['n1'] }, async ({ client, runtime }) => {
      const waiting = client.io().sendReadOnly('a', { serverId: 'n0' });
      const pausing = client.io().sendReadOnly('b', { serverId: 'n1' });
      pausing.catch(() => undefined);
      await runtime.advance(50);
      void client.close();
      await assert.rejects(waiting, AlreadyClosedException);
      await assert.rejects(pausing, AlreadyClosedException);
    }));

  it('never reuses a call id of an earlier process with the same client id', () => {
    const firstAt = (wallTimeMs: number): number => {
      const callIds = new CallIds();
      callIds.skipEarlierProcesses({ nowMs: () => 0, wallTimeMs: () => wallTimeMs });
      return callIds.next();
    };
    assert.ok(firstAt(1_001) >= firstAt(1_000) + 1_000);
  });

  it('numbers all calls of all clients of a process from one counter', () =>
    withCluster({}, async ({ client, servers: [n0] }) => {
      echo(n0);
      await client.io().send('a');
      await client.async().send('b');
      await client.async().sendReadOnlyUnordered('c');
      assert.deepEqual(
        n0.streams.map((stream) => stream.requests[0]?.callId),
        [1, 2, 3],
      );
    }));
});
