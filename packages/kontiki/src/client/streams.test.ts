import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { InvalidArgumentError } from '../common/errors.js';
import { replyExceptionToWire } from '../proto/convert/index.js';
import type { ClientRequestMessage } from '../proto/wire/index.js';
import {
  AlreadyClosedException,
  RaftIOException,
  StateMachineException,
  StreamException,
} from '../protocol/exceptions.js';
import { NO_RETRY } from '../protocol/retry/simple-policies.js';
import {
  echo,
  failure,
  notLeader,
  stateMachineFailure,
  success,
  withCluster,
} from './fake-server.test-support.js';
import { RaftOutputStream } from './output-stream.js';

describe('message streams (spec: client 11)', () => {
  it('send a message in numbered parts and end it with an empty one', () =>
    withCluster({}, async ({ client, servers: [n0] }) => {
      n0.onRequest = (stream, request) =>
        stream.reply(request, success(request.endOfRequest ? 'written' : ''));
      const options = { submessageBytes: 2 };
      const reply = await client.messageStream().streamAsync('abcde', options);
      assert.equal(new TextDecoder().decode(reply.message), 'written');
      assert.deepEqual(
        n0.stream.requests.map((r) => [r.streamId, r.messageId, r.endOfRequest]),
        [
          [1, 0, false],
          [1, 1, false],
          [1, 2, false],
          [1, 3, true],
        ],
      );
      assert.deepEqual(n0.stream.contents, ['ab', 'cd', 'e', '']);
      assert.equal(n0.stream.requests[3]?.content, undefined);
    }));

  it('number their ids per client, one per message, and accept nothing after closing', () =>
    withCluster({}, async ({ client, servers: [n0] }) => {
      echo(n0);
      await client.messageStream().stream().closeAsync();
      const stream = client.messageStream().stream();
      await stream.sendAsync('a');
      await stream.sendAsync('b', { endOfRequest: true });
      await stream.sendAsync('c');
      await stream.closeAsync();
      assert.deepEqual(
        n0.stream.requests.map((r) => [r.streamId, r.messageId, r.endOfRequest]),
        [
          [1, 0, true],
          [2, 0, false],
          [2, 1, true],
          [3, 0, false],
          [3, 1, true],
        ],
      );
      await assert.rejects(stream.sendAsync('c'), AlreadyClosedException);
    }));

  it('send a message of one part, or an empty one, as an ordinary write', () =>
    withCluster({}, async ({ client, servers: [n0] }) => {
      echo(n0);
      await client.async().send('x');
      const stream = client.messageStream().stream();
      const only = stream.sendAsync('a', { endOfRequest: true });
      assert.equal(await stream.closeAsync(), await only);
      await client.messageStream().streamAsync('');
      assert.deepEqual(n0.stream.contents, ['x', 'a', '']);
      assert.equal(new Set(n0.stream.requests.map(({ type }) => type)).size, 1);
    }));

  it('keep the parts of a message from overtaking the end of the previous one', () =>
    withCluster({}, async ({ client, servers: [n0] }) => {
      echo(n0);
      const stream = client.messageStream().stream();
      const replies = [
        stream.sendAsync('a'),
        stream.sendAsync('b', { endOfRequest: true }),
        stream.sendAsync('c'),
        stream.closeAsync(),
      ];
      await Promise.all(replies);
      assert.deepEqual(n0.stream.contents, ['a', 'b', 'c', '']);
      assert.deepEqual(
        n0.stream.requests.map((r) => [r.messageId, r.endOfRequest]),
        [
          [0, false],
          [1, true],
          [0, false],
          [1, true],
        ],
      );
    }));

  it('keep that order while the end of an earlier message awaits its reply', () =>
    withCluster({}, async ({ client, servers: [n0], runtime }) => {
      echo(n0);
      await client.async().send('first');
      n0.onRequest = () => undefined;
      const { stream: server } = n0;
      const respond = async (content: string) => {
        const at = server.contents.lastIndexOf(content);
        server.reply(server.requests[at] as ClientRequestMessage, success());
        await runtime.settle();
      };
      const stream = client.messageStream().stream();
      const replies = [stream.sendAsync('a'), stream.sendAsync('b', { endOfRequest: true })];
      await runtime.settle();
      await respond('a');
      replies.push(stream.sendAsync('c'), stream.sendAsync('d', { endOfRequest: true }));
      await runtime.settle();
      await respond('b');
      replies.push(stream.sendAsync('e'));
      await runtime.settle();
      assert.deepEqual(server.contents, ['first', 'a', 'b', 'c']);
      for (const content of ['c', 'd', 'e']) await respond(content);
      assert.deepEqual(server.contents, ['first', 'a', 'b', 'c', 'd', 'e']);
      await Promise.all(replies);
    }));

  it('keep that order whenever the next part is submitted', async () => {
    for (let turns = 0; turns < 16; turns++) {
      await withCluster({}, async ({ client, servers: [n0] }) => {
        echo(n0);
        await client.async().send('first');
        const stream = client.messageStream().stream();
        const first = stream.sendAsync('a1');
        const others = [stream.sendAsync('a2', { endOfRequest: true }), stream.sendAsync('b1')];
        await first;
        for (let i = 0; i < turns; i++) await null;
        await stream.sendAsync('b2', { endOfRequest: true });
        await Promise.all(others);
        const text = `after ${turns} microtasks`;
        assert.deepEqual(n0.stream.contents, ['first', 'a1', 'a2', 'b1', 'b2'], text);
      });
    }
  });

  it('fail when the leader stepped down between the parts, even if it is leader again', () =>
    withCluster({}, async ({ client, servers, runtime }) => {
      for (const server of servers) {
        server.onRequest = (stream, request) =>
          stream.reply(request, server === servers[0] ? success() : notLeader(servers[0].peer));
      }
      const [n0] = servers;
      const stream = client.messageStream().stream();
      await stream.sendAsync('a');
      n0.stream.end(); // as servers do then; Java's takes what follows for the beginning
      const rest = [stream.sendAsync('b'), stream.sendAsync('c'), stream.closeAsync()];
      const results = await runtime.until(Promise.allSettled(rest));
      const last = results.at(-1);
      assert.ok(last?.status === 'rejected' && last.reason instanceof StreamException);
      const requests = n0.streams.flatMap((one) => one.requests);
      assert.ok(!requests.some(({ endOfRequest }) => endOfRequest));
    }));

  it('are not blamed for an aborted part of another stream', () =>
    withCluster({}, async ({ client, servers: [n0], runtime }) => {
      echo(n0);
      await runtime.until(client.async().send('first'));
      n0.onRequest = () => undefined;
      const controller = new AbortController();
      const { signal } = controller;
      const bad = client.messageStream().stream().sendAsync('bad', { signal });
      const good = client.messageStream().stream().sendAsync('good');
      await runtime.settle();
      controller.abort();
      await assert.rejects(bad, { name: 'AbortError' });
      const { stream } = n0;
      echo(n0);
      stream.end(failure('StreamException', 'stream 1 is unknown'));
      await runtime.until(good);
    }));

  it('report a rejection that a server sends in a reply', () =>
    withCluster({}, async ({ client, servers: [n0], runtime }) => {
      const refusal = new StateMachineException(
        'n0',
        new StreamException('').javaClass,
        'no part 0',
      );
      n0.onRequest = (stream, request) => stream.reply(request, replyExceptionToWire(refusal));
      const sent = client.messageStream().stream().sendAsync('a');
      await assert.rejects(runtime.until(sent), (error: Error) => {
        assert.ok(error instanceof StreamException);
        assert.equal(error.message, 'no part 0');
        return true;
      });
    }));

  it('can be aborted while the last part waits for the others', () =>
    withCluster({}, async ({ client, runtime }) => {
      const stream = client.messageStream().stream();
      stream.sendAsync('a').catch(() => undefined);
      const controller = new AbortController();
      const closing = stream.closeAsync({ signal: controller.signal });
      await runtime.settle();
      controller.abort(new Error('enough'));
      await assert.rejects(closing, /enough/);
    }));

  it('send nothing for the end of a stream whose last message is complete', () =>
    withCluster({}, async ({ client, servers: [n0] }) => {
      echo(n0);
      const stream = client.messageStream().stream();
      await stream.sendAsync('a');
      const last = await stream.sendAsync('b', { endOfRequest: true });
      assert.equal(await stream.closeAsync(), last);
      assert.equal(await stream.closeAsync(), last);
      assert.equal(n0.stream.requests.length, 2);
    }));
});

describe('RaftOutputStream (spec: client 10)', () => {
  it('sends full buffers, the rest on flush, and closes the client', () =>
    withCluster({}, async ({ client, servers: [n0], runtime }) => {
      echo(n0);
      const stream = new RaftOutputStream(client, 4);
      stream.write(new TextEncoder().encode('abcdefghij'));
      await runtime.settle();
      assert.deepEqual(n0.stream.contents, ['abcd', 'efgh']);
      await stream.flush();
      assert.deepEqual(n0.stream.contents, ['abcd', 'efgh', 'ij']);
      await runtime.until(stream.close());
      await assert.rejects(client.async().send('x'), AlreadyClosedException);
      assert.throws(() => stream.write(new Uint8Array(1)), AlreadyClosedException);
      await assert.rejects(stream.flush(), /was closed/);
    }));

  it('accepts only bytes', () =>
    withCluster({}, async ({ client }) => {
      const stream = new RaftOutputStream(client, 4);
      const bad = new ArrayBuffer(3) as unknown as Uint8Array;
      assert.throws(() => stream.write(bad), InvalidArgumentError);
    }));

  it('makes concurrent flushes wait for the same parts', () =>
    withCluster({}, async ({ client, servers: [n0], runtime }) => {
      const stream = new RaftOutputStream(client, 4);
      stream.write(new TextEncoder().encode('ab'));
      const flushes = [stream.flush(), stream.flush(), stream.close()];
      for (const flush of flushes) flush.catch(() => undefined);
      await runtime.settle();
      for (const request of n0.stream.requests) {
        n0.stream.reply(request, stateMachineFailure('full'));
      }
      const results = Promise.allSettled(flushes);
      await runtime.advance(5_000);
      assert.deepEqual(
        (await results).map(({ status }) => status),
        ['rejected', 'rejected', 'rejected'],
      );
    }));

  it('reports the position at which a flush failed', () =>
    withCluster({}, async ({ client, servers: [n0] }) => {
      n0.onRequest = (stream, request) => stream.reply(request, stateMachineFailure('full'));
      const stream = new RaftOutputStream(client, 4);
      stream.write(new TextEncoder().encode('abcdef'));
      await assert.rejects(stream.flush(), (error: Error) => {
        assert.ok(error instanceof RaftIOException);
        assert.equal(error.message, 'Failed to flush at position 6');
        assert.ok(error.cause instanceof StateMachineException);
        return true;
      });
    }));

  it('writes nothing after a lost part, and never reports success', () =>
    withCluster({ retryPolicy: NO_RETRY }, async ({ client, servers: [n0], runtime }) => {
      const write = async (text: string) => {
        stream.write(new TextEncoder().encode(text));
        await runtime.settle();
      };
      const stream = new RaftOutputStream(client, 4);
      echo(n0);
      await write('aaaa');
      n0.onRequest = (server) => server.end(failure('ServerNotReadyException', 'n0 starts'));
      await write('bbbb');
      echo(n0);
      await write('cccc');
      await assert.rejects(stream.flush(), RaftIOException);
      await write('dd');
      await assert.rejects(stream.flush(), { message: 'Failed to flush at position 14' });
      await assert.rejects(runtime.until(stream.close()), RaftIOException);
      const contents = n0.streams.flatMap((server) => server.contents);
      assert.deepEqual(contents, ['aaaa', 'bbbb']);
    }));
});
