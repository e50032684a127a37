import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { NO_RETRY } from '../protocol/retry/simple-policies.js';
import type { StreamListener } from '../rpc/transport.js';
import { type Cluster, success, withCluster } from './fake-server.test-support.js';

/** Runs `action` with a client that allows no retry, and a way to ask its streams to move. */
function withMoves(action: (cluster: Cluster, requestMove: () => void) => Promise<void>) {
  return withCluster({ retryPolicy: NO_RETRY }, (cluster) => {
    const listeners: StreamListener[] = [];
    const { transport } = cluster;
    const createChannel = transport.createChannel.bind(transport);
    transport.createChannel = (...args) => {
      const channel = createChannel(...args);
      const openStream = channel.openStream.bind(channel);
      channel.openStream = (path, listener, options) => {
        listeners.push(listener);
        return openStream(path, listener, options);
      };
      return channel;
    };
    return action(cluster, () => {
      for (const listener of listeners.splice(0)) listener.onMoveRequested?.();
    });
  });
}

/** Replies to the latest request of the first server. */
async function replyToLast({ servers: [n0], runtime }: Cluster): Promise<void> {
  await runtime.settle();
  n0.stream.reply(n0.stream.requests.at(-1)!, success());
  await runtime.settle();
}

const contentsOf = ({ servers: [n0] }: Cluster) => n0.streams.map(({ contents }) => contents);

describe('a client whose stream is asked to move', () => {
  it('sends the next ordered request on a new stream, after the replies on the old one', () =>
    withMoves(async (cluster, requestMove) => {
      const replies = ['a', 'b'].map((message) => cluster.client.async().send(message));
      await replyToLast(cluster);
      requestMove();
      replies.push(cluster.client.async().send('c'));
      await cluster.runtime.settle();
      assert.deepEqual(contentsOf(cluster), [['a', 'b']]);
      await replyToLast(cluster);
      await replyToLast(cluster);
      await Promise.all(replies);
      assert.deepEqual(contentsOf(cluster), [['a', 'b'], ['c']]);
      assert.equal(cluster.servers[0].streams[0]?.halfClosed, true);
    }));

  it('finishes a multi-part message on the old stream', () =>
    withMoves(async (cluster, requestMove) => {
      const message = cluster.client.messageStream().stream();
      const replies = [message.sendAsync('a')];
      await replyToLast(cluster);
      requestMove();
      for (const send of [
        () => message.sendAsync('b'),
        () => message.sendAsync('c', { endOfRequest: true }),
        () => cluster.client.async().send('d'),
      ]) {
        replies.push(send());
        await replyToLast(cluster);
      }
      await Promise.all(replies);
      assert.deepEqual(contentsOf(cluster), [['a', 'b', 'c'], ['d']]);
    }));

  it('sends unordered requests on a new stream at once, and still takes the old replies', () =>
    withMoves(async (cluster, requestMove) => {
      const replies = [cluster.client.async().sendReadOnlyUnordered('a')];
      await cluster.runtime.settle();
      const old = cluster.servers[0].stream;
      requestMove();
      replies.push(cluster.client.async().sendReadOnlyUnordered('b'));
      await replyToLast(cluster);
      assert.equal(old.halfClosed, false);
      old.reply(old.requests[0]!, success());
      await cluster.runtime.settle();
      await Promise.all(replies);
      assert.deepEqual([contentsOf(cluster), old.halfClosed], [[['a'], ['b']], true]);
    }));
});
