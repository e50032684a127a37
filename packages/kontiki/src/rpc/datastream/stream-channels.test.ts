import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualRuntime } from '../../common/manual-runtime.test-support.js';
import { TimeDuration } from '../../config/time-duration.js';
import { RetryLimited } from '../../protocol/retry/simple-policies.js';
import { createHead } from './packet-codec.js';
import type { StreamChannel } from './stream-channel.js';
import { StreamChannels } from './stream-channels.js';
import type { PacketListener } from './types.js';

const IDS = { clientId: new Uint8Array(16), streamId: 1 };
const RECEIVER = { onReply() {}, onLost() {} };

function setUp(afterBytes: number) {
  const manual = new ManualRuntime();
  const open = new Set<PacketListener>();
  const connect = (_options: unknown, listener: PacketListener) => {
    open.add(listener);
    const close = () => {
      open.delete(listener);
      manual.deferred.push(() => listener.onClose(undefined));
    };
    const send = (_head: unknown, _data: unknown, onWritten: () => void) => onWritten();
    return { send, close, destroy: close };
  };
  const reconnectPolicy = new RetryLimited(3, TimeDuration.ofMs(1000));
  const settings = { requestTimeoutMs: 1e6, packetBytesMax: 1, reconnectPolicy };
  const channels = new StreamChannels(
    { runtime: manual.runtime, settings, transport: { connect } },
    { countMax: 3, afterBytes },
  );
  const known: StreamChannel[] = [];
  let streams: [StreamChannel, string][] = [];
  /** Begins streams of 10 bytes, and returns the number of each one's channel. */
  const begin = (count: number, lane = 0) =>
    Array.from({ length: count }, () => {
      const channel = channels.channelTo('n1', 'n1:1', lane);
      const key = `${streams.length}`;
      streams.push([channel, key]);
      channel.attach(key, RECEIVER);
      channel.send(createHead(IDS, false, 0, 10), [new Uint8Array(10)], () => undefined);
      if (!known.includes(channel)) known.push(channel);
      return known.indexOf(channel);
    });
  const endAll = () => {
    for (const [channel, key] of streams) channel.detach(key, RECEIVER);
    streams = [];
  };
  return { manual, open, begin, endAll };
}

test('concurrent streams are spread once the first connection has carried enough data', () => {
  assert.deepEqual(setUp(30).begin(10), [0, 0, 0, 1, 2, 1, 2, 1, 2, 0]);
});

test('streams that follow each other keep to one connection', () => {
  const { begin, endAll, open } = setUp(0);
  for (let round = 0; round < 5; round++) {
    begin(1);
    endAll();
  }
  assert.equal(open.size, 1);
});

test('streams of different lanes share no connection', () => {
  const { begin } = setUp(0);
  assert.deepEqual([begin(4, 1), begin(1, 2)], [[0, 1, 2, 0], [3]]);
});

test('streams stay spread when their connections must move', () => {
  const { begin, open } = setUp(30);
  begin(5);
  for (const listener of open) listener.onMoveRequested?.();
  assert.deepEqual(begin(3), [3, 4, 5]);
});

test('the connections of a burst are closed, and a light load then needs only one', () => {
  const { manual, begin, endAll, open } = setUp(30);
  begin(5);
  endAll();
  for (let nowMs = 5_000; nowMs <= 70_000; nowMs += 5_000) {
    manual.advanceTo(nowMs);
    manual.endTurn();
  }
  assert.equal(open.size, 0);
  assert.deepEqual(begin(3), [3, 3, 3]);
});
