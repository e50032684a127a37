import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { InvalidArgumentError } from '../common/errors.js';
import { TimeDuration } from '../config/time-duration.js';
import {
  AlreadyClosedException,
  GroupMismatchException,
  IllegalArgumentException,
  NotLeaderException,
  RaftRetryFailureException,
  TimeoutIOException,
} from '../protocol/exceptions.js';
import type { RetryAction, RetryPolicy } from '../protocol/retry/policy.js';
import { NO_RETRY, RetryLimited } from '../protocol/retry/simple-policies.js';
import { StatusCode } from '../rpc/transport.js';
import {
  echo,
  type FakeServer,
  failure,
  notLeader,
  success,
  withCluster,
} from './fake-server.test-support.js';

function turnAway(server: FakeServer): void {
  server.onRequest = (stream) => stream.end(failure('GroupMismatchException', 'not found'));
}

const decoder = new TextDecoder();
const textOf = (bytes: Uint8Array | undefined) => decoder.decode(bytes);

describe('final failures of a window (spec: client 9)', () => {
  it('fails a request to a named server that is not the leader', () =>
    withCluster({}, async ({ client, servers: [n0, n1] }) => {
      n1.onRequest = (stream, request) => stream.reply(request, notLeader(n0.peer));
      await assert.rejects(client.async().sendStaleRead('q', 0, 'n1'), NotLeaderException);
    }));

  it('fails a request with its error, and the requests behind it with AlreadyClosed', () =>
    withCluster({}, async ({ client, servers }) => {
      for (const server of servers) turnAway(server);
      const [a, b] = ['a', 'b'].map((message) => client.async().send(message));
      b?.catch(() => undefined);
      await assert.rejects(a as Promise<unknown>, GroupMismatchException);
      // The group is added, and the caller resends as soon as it gets the error.
      for (const server of servers) echo(server);
      const later = ['c', 'd'].map((message) => client.async().send(message));
      await assert.rejects(b as Promise<unknown>, AlreadyClosedException);
      for (const reply of later) assert.equal((await reply).success, true);
      const server = servers.find(({ peer }) => peer.id === client.leaderId);
      assert.deepEqual(server?.stream.numbers, ['1*', '2']);
    }));

  it('reports to the first request why the window could not be opened', () =>
    withCluster(
      { properties: { 'raft.client.async.experimental.send-dummy-request': 'true' } },
      async ({ client }) => {
        const replies = ['a', 'b'].map((message) => client.async().sendStaleRead(message, 0, 'n9'));
        await assert.rejects(replies[0] as Promise<unknown>, InvalidArgumentError);
        await assert.rejects(replies[1] as Promise<unknown>, AlreadyClosedException);
      },
    ));

  it('fails only the request that is too large, or whose reply is too large', () =>
    withCluster({}, async ({ client, servers: [n0], runtime }) => {
      const message = 'message of 9 bytes is larger than the limit of 8';
      n0.onRequest = (stream, request) => {
        if (textOf(request.content) !== 'too large') stream.reply(request, success());
        else stream.end({ code: StatusCode.RESOURCE_EXHAUSTED, message, metadata: {} });
      };
      const ordered = ['a', 'b', 'too large', 'c'].map((text) => client.async().send(text));
      const unordered = ['d', 'too large', 'e'].map((text) =>
        client.async().sendReadOnlyUnordered(text),
      );
      const all = [...ordered, ...unordered, client.io().send('too large')];
      const results = await runtime.until(Promise.allSettled(all));
      const failed = results.map((result) => result.status === 'rejected');
      assert.deepEqual(failed, [false, false, true, false, false, true, false, true]);
      for (const result of results) {
        if (result.status === 'fulfilled') continue;
        assert.ok(result.reason instanceof IllegalArgumentException);
        assert.match(result.reason.message, /message of 9 bytes is larger than the limit of 8/);
      }
    }));

  it('fails only the query that the state machine of a Ratis server rejects', () =>
    withCluster({}, async ({ client, servers, runtime }) => {
      const metadata = { 'exception-type': 'java.lang.IllegalArgumentException' };
      for (const server of servers) {
        server.onRequest = (stream, request) => {
          if (textOf(request.content) !== 'bad') stream.reply(request, success());
          else stream.end({ code: StatusCode.INTERNAL, message: 'Invalid Command', metadata });
        };
      }
      const all = [
        client.async().send('a'),
        client.async().sendReadOnly('bad'),
        client.async().send('b'),
        client.async().sendReadOnlyUnordered('bad'),
        client.async().sendReadOnlyUnordered('c'),
      ];
      const results = await runtime.until(Promise.allSettled(all));
      assert.deepEqual(
        results.map((result) => result.status === 'rejected' && result.reason.message),
        [false, 'Invalid Command', false, 'Invalid Command', false],
      );
    }));

  it('fails a request whose retry policy throws', () => {
    const retryPolicy = {
      handle: () => {
        throw new RangeError('no such case');
      },
    };
    return withCluster({ retryPolicy, down: ['n0', 'n1', 'n2'] }, async ({ client, runtime }) => {
      for (const api of [client.async(), client.io()]) {
        const reply = api.send('a');
        reply.catch(() => undefined);
        await runtime.advance(5_000);
        await assert.rejects(reply, RangeError);
      }
    });
  });

  it('fails only the request whose retry policy returns an invalid delay', () => {
    const bad = { shouldRetry: true } as RetryAction;
    const retryPolicy: RetryPolicy = {
      handle: ({ requestKind }) =>
        requestKind === 'READ' ? { shouldRetry: true, sleepMs: 10 } : bad,
    };
    return withCluster({ retryPolicy }, async ({ client, servers, runtime }) => {
      for (const server of servers) {
        server.onRequest = (stream, request) => stream.reply(request, notLeader());
      }
      const read = client.async().sendReadOnlyUnordered('r');
      for (const api of [client.async(), client.io()]) {
        await assert.rejects(runtime.until(api.send('a')), InvalidArgumentError);
      }
      for (const server of servers) echo(server);
      assert.equal((await runtime.until(read)).success, true);
    });
  });

  it('continues without a trace when the tracing throws', async () => {
    const fail = () => {
      throw new Error('no exporter');
    };
    for (const start of [fail, () => ({ context: undefined, end: fail })]) {
      await withCluster({ tracing: { start } }, async ({ client, servers: [n0] }) => {
        echo(n0);
        assert.equal((await client.async().send('a')).success, true);
      });
    }
  });

  it('leaves windows of other targets alone', () =>
    withCluster({}, async ({ client, servers }) => {
      for (const server of servers) turnAway(server);
      await assert.rejects(client.async().send('a'), GroupMismatchException);
      echo(servers[1]);
      assert.equal((await client.async().sendStaleRead('r', 0, 'n1')).success, true);
    }));

  it('rejects with the cause itself when the only attempt failed', () =>
    withCluster({ retryPolicy: NO_RETRY }, async ({ client, runtime }) => {
      const reply = client.async().send('a');
      reply.catch(() => undefined);
      await runtime.advance(3_000);
      await assert.rejects(reply, TimeoutIOException);
    }));

  it('rejects with RaftRetryFailureException after the last of several attempts', () => {
    const retryPolicy = new RetryLimited(2, TimeDuration.of(10, 'ms'));
    return withCluster({ retryPolicy }, async ({ client, runtime }) => {
      const reply = client.async().send('a');
      reply.catch(() => undefined);
      await runtime.advance(7_000);
      await assert.rejects(reply, (error: Error) => {
        assert.ok(error instanceof RaftRetryFailureException);
        assert.match(error.message, /for 2 attempts with RetryLimited/);
        assert.ok(error.cause instanceof TimeoutIOException);
        return true;
      });
    });
  });

  it('rejects an oversized message without failing the window', () =>
    withCluster(
      { properties: { 'raft.grpc.message.size.max': '4KB' } },
      async ({ client, servers: [n0] }) => {
        echo(n0);
        await assert.rejects(client.async().send('x'.repeat(5_000)), IllegalArgumentException);
        assert.equal((await client.async().send('a')).success, true);
      },
    ));

  it('lists the known servers in the error for an unknown one', () =>
    withCluster({}, async ({ client }) => {
      await assert.rejects(client.async().sendStaleRead('r', 0, 'n9'), (error: Error) => {
        assert.ok(error instanceof InvalidArgumentError);
        assert.match(error.message, /Server n9 not found: peers=\[n0, n1, n2\]/);
        return true;
      });
    }));
});
