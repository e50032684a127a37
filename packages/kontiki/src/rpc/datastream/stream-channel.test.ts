import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualRuntime } from '../../common/manual-runtime.test-support.js';
import { TimeDuration } from '../../config/time-duration.js';
import { RetryLimited } from '../../protocol/retry/simple-policies.js';
import { ABORT_REQUEST } from './extensions.js';
import { OutgoingStream } from './outgoing-stream.js';
import { createHead, NO_BYTES } from './packet-codec.js';
import { StreamChannel } from './stream-channel.js';
import type { PacketHead, PacketListener } from './types.js';

const IDS = { clientId: new Uint8Array(16), streamId: 1 };

function setUp() {
  const manual = new ManualRuntime();
  const time = {
    runtime: manual.runtime,
    advanceTo(nowMs: number): void {
      manual.advanceTo(nowMs);
      for (const callback of manual.deferred.splice(0)) callback();
    },
  };
  const connections: PacketListener[] = [];
  const sent: { head: PacketHead; onWritten(): void }[] = [];
  const events: string[] = [];
  const channel = new StreamChannel('n1', 'n1:1', {
    runtime: time.runtime,
    settings: {
      requestTimeoutMs: 100,
      packetBytesMax: 1,
      reconnectPolicy: new RetryLimited(3, TimeDuration.ofMs(1000)),
    },
    transport: {
      connect: (_options, listener) => {
        connections.push(listener);
        return {
          send: (head, _data, onWritten) => void sent.push({ head, onWritten }),
          close: () => listener.onClose(undefined),
          destroy: (error) => listener.onClose(error),
        };
      },
    },
  });
  const stream = new OutgoingStream(channel, IDS, {
    onReply: ({ offset }) => events.push(`reply ${offset}`),
    onFailure: ({ message }) => events.push(message.replace(/.* from Server /, '')),
  });
  const send = (isHeader: boolean, offset: number, length: number, close = false) =>
    stream.send({ ...createHead(IDS, isHeader, offset, length), close }, [], () => undefined);
  const reply = (isHeader: boolean, offset: number, bytesWritten: number) => {
    const head = { ...createHead(IDS, isHeader, offset, 0), success: true, bytesWritten };
    connections.at(-1)?.onPacket({ head, data: NO_BYTES, retain() {}, release() {} });
  };
  const writeAll = () => {
    for (const { onWritten } of sent.splice(0)) onWritten();
  };
  send(true, 0, 1);
  return { time, channel, connections, sent, events, send, reply, writeAll };
}

test('data waits for the reply to the header, and replies are reported in order', () => {
  const { sent, events, send, reply } = setUp();
  send(false, 0, 5);
  send(false, 5, 0);
  send(false, 5, 0, true);
  assert.equal(sent.length, 1);
  reply(true, 0, 0);
  assert.equal(sent.length, 4);
  reply(false, 5, 0);
  assert.deepEqual(events, ['reply 0']);
  reply(false, 0, 5);
  reply(false, 5, 0);
  assert.deepEqual(events, ['reply 0', 'reply 0', 'reply 5', 'reply 5']);
});

test('a server that wrote another count of bytes fails the stream', () => {
  const { sent, events, send, reply } = setUp();
  reply(true, 0, 0);
  send(false, 0, 5);
  reply(false, 0, 4);
  assert.equal(events.at(-1), 'n1: unexpected reply: 4 bytes written at offset 0');
  assert.deepEqual(sent.at(-1)?.head, createHead(IDS, true, 0, ABORT_REQUEST.length));
});

test('the time of a packet starts with the reply before it, and is doubled for a close', () => {
  const { time, events, send, reply, writeAll } = setUp();
  reply(true, 0, 0);
  send(false, 0, 1);
  send(false, 1, 0, true);
  writeAll();
  time.advanceTo(99);
  reply(false, 0, 1);
  time.advanceTo(298);
  assert.equal(events.length, 2);
  time.advanceTo(299);
  assert.equal(events.at(-1), 'n1: no reply within 200 ms to the packet at offset 1');
});

test('a connection that takes nothing is closed, and restored as the policy says', async () => {
  const { time, channel, connections, events } = setUp();
  time.advanceTo(199);
  assert.deepEqual(events, []);
  time.advanceTo(200);
  assert.match(`${events}`, /connection to n1:1 failed: no progress for 200 ms/);
  const counts = [1199, 1200, 2200, 9000].map((nowMs) => {
    const before = connections.length;
    time.advanceTo(nowMs);
    if (connections.length > before) connections.at(-1)?.onClose(new Error('refused'));
    return connections.length;
  });
  assert.deepEqual(counts, [1, 2, 3, 3]);
  await channel.close();
  assert.throws(() => channel.attach('a', { onReply() {}, onLost() {} }), /closed/);
});

test('a new stream does not queue behind the data of streams that were given up', () => {
  const { channel, connections, reply, writeAll } = setUp();
  const receiver = { onReply() {}, onLost() {} };
  reply(true, 0, 0);
  reply(false, 9, 9);
  for (const [isWritten, count] of [
    [true, 1],
    [false, 2],
  ]) {
    channel.send(createHead(IDS, false, 0, 1), [Uint8Array.of(1)], () => undefined);
    if (isWritten) writeAll();
    assert.equal(channel.streamCount, 0);
    channel.attach('next', receiver);
    channel.detach('next', receiver);
    assert.equal(connections.length, count);
  }
});
