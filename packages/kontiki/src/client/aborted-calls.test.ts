/** Ordered calls that their caller aborts (spec: client 9). */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { StatusCode } from '../rpc/transport.js';
import { echo, success, withCluster } from './fake-server.test-support.js';

function abortable() {
  const controller = new AbortController();
  return { signal: controller.signal, abort: () => controller.abort() };
}

const decoder = new TextDecoder();
const textOf = (bytes: Uint8Array | undefined) => decoder.decode(bytes);

describe('an aborted ordered call', () => {
  it('rejects an aborted request at once and keeps its place in the order', () =>
    withCluster({}, async ({ client, servers: [n0], runtime }) => {
      const controller = new AbortController();
      const first = client.async().send('a', { signal: controller.signal });
      const second = client.async().send('b');
      await runtime.settle();
      controller.abort();
      await assert.rejects(first, { name: 'AbortError' });
      n0.stream.reply(n0.stream.requests[0] as never, success());
      await runtime.settle();
      assert.deepEqual(n0.stream.numbers, ['1*', '2']);
      n0.stream.reply(n0.stream.requests[1] as never, success());
      assert.equal((await second).success, true);
    }));

  it('drops an aborted request that no server replies to, which would block all others', () =>
    withCluster({}, async ({ client, servers, runtime }) => {
      const written: string[] = [];
      let refused = 0;
      for (const server of servers) {
        server.onRequest = (stream, request) => {
          const content = textOf(request.content);
          if (content === 'bad') {
            refused++;
            // As servers do with a query that throws.
            stream.end({ code: StatusCode.INTERNAL, message: 'it threw', metadata: {} });
          } else {
            written.push(content);
            stream.reply(request, success(content));
          }
        };
      }
      await client.async().send('a');
      const { signal, abort } = abortable();
      const bad = client.async().sendReadOnly('bad', { signal });
      const later = ['b', 'c'].map((message) => client.async().send(message));
      await runtime.advance(1_000);
      assert.ok(refused > 1, 'others may be able to serve it');
      abort();
      await assert.rejects(bad, { name: 'AbortError' });
      await runtime.until(Promise.all(later));
      await client.async().send('d');
      assert.deepEqual(written, ['a', 'b', 'c', 'd']);
    }));

  it('drops aborted requests that were not sent yet, too', () =>
    withCluster({}, async ({ client, servers, runtime }) => {
      // On a new stream, only the first request is in flight until its reply arrives.
      for (const server of servers) {
        server.onRequest = (stream, request) => {
          if (textOf(request.content) !== 'hard') stream.reply(request, success());
        };
      }
      const { signal, abort } = abortable();
      const reads = Array.from({ length: 20 }, () =>
        client.async().sendReadOnly('hard', { signal }),
      );
      const results = Promise.allSettled(reads);
      await runtime.settle();
      abort();
      await results;
      const fromMs = runtime.clock.nowMs();
      await runtime.until(client.async().send('write'));
      assert.ok(runtime.clock.nowMs() - fromMs <= 4_000, 'one time-out, not twenty');
    }));

  it('never sends an unsent request whose buffer has been reused', () =>
    withCluster({}, async ({ client, servers: [n0], runtime }) => {
      const { signal, abort } = abortable();
      const buffer = new TextEncoder().encode('pay bob');
      const replies = [client.async().send('a')];
      const aborted = client.async().send(buffer, { signal });
      replies.push(client.async().send('b'), client.async().send('c'));
      await runtime.settle();
      abort();
      await assert.rejects(aborted, { name: 'AbortError' });
      buffer.set(new TextEncoder().encode('pay eve'));
      echo(n0);
      n0.stream.reply(n0.stream.requests[0] as never, success());
      await Promise.all(replies);
      assert.deepEqual(n0.stream.contents, ['a', 'b', 'c']);
      assert.deepEqual(n0.stream.numbers, ['1*', '2', '3']);
    }));

  it('never sends a request that was aborted before it had a permit', () =>
    withCluster(
      { properties: { 'raft.client.async.outstanding-requests.max': '2' } },
      async ({ client, servers: [n0], runtime }) => {
        const controller = new AbortController();
        const replies = ['a', 'b'].map((message) => client.async().send(message));
        const aborted = client.async().send('c', { signal: controller.signal });
        const last = client.async().send('d');
        controller.abort();
        await assert.rejects(aborted, { name: 'AbortError' });
        echo(n0);
        await runtime.settle();
        n0.stream.reply(n0.stream.requests[0] as never, success());
        await Promise.all([...replies, last]);
        assert.deepEqual(n0.stream.contents, ['a', 'b', 'd']);
      },
    ));

  it('adds one listener to a signal that many requests share', async () => {
    const warnings: Error[] = [];
    const note = (warning: Error) => warnings.push(warning);
    process.on('warning', note);
    await withCluster({}, async ({ client, servers: [n0] }) => {
      echo(n0);
      const { signal, abort } = abortable();
      await Promise.all(Array.from({ length: 30 }, () => client.async().send('x', { signal })));
      n0.onRequest = () => undefined;
      const left = Array.from({ length: 3 }, () => client.async().send('y', { signal }));
      abort();
      for (const one of left) await assert.rejects(one, { name: 'AbortError' });
    });
    await new Promise(setImmediate);
    process.off('warning', note);
    assert.deepEqual(warnings, []);
  });
});
