import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TEST_LIMITS, withServer } from '../conformance/harness.test-support.js';
import type { ClientStream, RpcChannel, ServerStream } from '../transport.js';
import { GrpcTransport } from './transport.js';

const LARGE_BYTES = 1 << 20;
const LARGE_MESSAGES = 24;
const LIMITS = {
  ...TEST_LIMITS,
  maxInboundMessageBytes: 4 * LARGE_BYTES,
  maxOutboundMessageBytes: 4 * LARGE_BYTES,
  flowControlWindowBytes: LARGE_BYTES,
  sendBufferBytes: LARGE_BYTES,
};

/** A server that records the messages of two streams, and can stop reading the bulk stream. */
class Receiver {
  readonly order: string[] = [];
  bulk: ServerStream | undefined;
  #waiters: (() => void)[] = [];

  readonly service = {
    streams: {
      '/test.Fair/bulk': (stream: ServerStream) => {
        this.bulk = stream;
        return this.#listener('large');
      },
      '/test.Fair/small': () => this.#listener('small'),
    },
  };

  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await new Promise<void>((resolve) => this.#waiters.push(resolve));
  }

  countOf(name: string): number {
    return this.order.filter((one) => one === name).length;
  }

  #listener(name: string) {
    return {
      onMessage: () => {
        this.order.push(name);
        for (const resolve of this.#waiters.splice(0)) resolve();
      },
      onEnd: () => undefined,
    };
  }
}

/** Keeps large messages queued on a stream until all are sent. */
function sendLarge(channel: RpcChannel): void {
  const content = new Uint8Array(LARGE_BYTES);
  let sent = 0;
  let stream: ClientStream | undefined;
  const fill = () => {
    while (stream !== undefined && sent < LARGE_MESSAGES) {
      sent++;
      if (!stream.send(content)) return;
    }
  };
  stream = channel.openStream('/test.Fair/bulk', {
    onMessage: () => undefined,
    onEnd: () => undefined,
    onDrain: fill,
  });
  fill();
}

const HARNESS = { name: 'gRPC', transport: new GrpcTransport(), host: '127.0.0.1' };
const QUIET = { onMessage: () => undefined, onEnd: () => undefined };

test('small messages overtake large ones of another stream on the same connection', async () => {
  const receiver = new Receiver();
  await withServer(
    HARNESS,
    receiver.service,
    async ({ channel }) => {
      const small = channel.openStream('/test.Fair/small', QUIET);
      small.send(new Uint8Array(10));
      await receiver.until(() => receiver.countOf('small') === 1);
      sendLarge(channel);
      for (let i = 1; i <= 5; i++) {
        await receiver.until(() => receiver.countOf('large') >= 2 * i);
        const before = receiver.countOf('large');
        small.send(new Uint8Array(10));
        await receiver.until(() => receiver.countOf('small') === i + 1);
        // Data already in flight: a window, and the rest of a message.
        const ahead = receiver.countOf('large') - before;
        assert.ok(ahead <= 3, `${ahead} MiB went ahead of a small message`);
      }
      await receiver.until(() => receiver.countOf('large') === LARGE_MESSAGES);
    },
    LIMITS,
  );
});

test('an unread stream blocks no other stream on the same connection', async () => {
  const receiver = new Receiver();
  await withServer(
    HARNESS,
    receiver.service,
    async ({ channel }) => {
      sendLarge(channel);
      await receiver.until(() => receiver.countOf('large') >= 1);
      receiver.bulk?.pause();
      const small = channel.openStream('/test.Fair/small', QUIET);
      for (let i = 1; i <= 100; i++) {
        small.send(new Uint8Array(50_000));
        await receiver.until(() => receiver.countOf('small') === i);
      }
      const taken = receiver.countOf('large');
      assert.ok(taken < LARGE_MESSAGES, `${taken} were taken from a stream that is paused`);
      receiver.bulk?.resume();
      await receiver.until(() => receiver.countOf('large') === LARGE_MESSAGES);
    },
    LIMITS,
  );
});

for (const direction of ['requests', 'replies']) {
  for (const size of [LARGE_BYTES, LARGE_BYTES / 32]) {
    test(`all busy streams make progress: ${direction} of ${size} bytes`, async () => {
      const streams = 32;
      const mean = (4 * LARGE_BYTES) / size;
      const counts = new Array<number>(streams).fill(0);
      let left = streams * mean;
      let onAll: () => void;
      const all = new Promise<void>((resolve) => {
        onAll = resolve;
      });
      const counter = {
        ...QUIET,
        onMessage: (message: Uint8Array) => {
          if (left === 0) return;
          const sender = message[0] ?? 0;
          counts[sender] = (counts[sender] ?? 0) + 1;
          if (--left === 0) onAll();
        },
      };
      let senders = 0;
      const flood = (stream: ClientStream | ServerStream) => {
        const content = new Uint8Array(size).fill(senders++);
        const fill = () => {
          while (left > 0) if (!stream.send(content)) return;
        };
        fill();
        return fill;
      };
      const accept = (stream: ServerStream) =>
        direction === 'replies' ? { ...QUIET, onDrain: flood(stream) } : counter;
      await withServer(
        HARNESS,
        { streams: { '/test.Fair/busy': accept } },
        async ({ channel }) => {
          for (let i = 0; i < streams; i++) {
            const listener = { ...counter, onDrain: (): void => fill?.() };
            const stream = channel.openStream('/test.Fair/busy', listener);
            const fill = direction === 'requests' ? flood(stream) : undefined;
          }
          await all;
        },
        LIMITS,
      );
      assert.ok(Math.min(...counts) >= mean / 4, `messages by stream: ${counts}`);
    });
  }
}
