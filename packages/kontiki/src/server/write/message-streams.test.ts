import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ResourceUnavailableException, StreamException } from '../../protocol/exceptions.js';
import { ClientId, RaftGroupId } from '../../protocol/ids.js';
import type { RaftClientRequest } from '../../protocol/requests.js';
import { MessageStreams } from './message-streams.js';

const CLIENT = ClientId.of(new Uint8Array(16).fill(1));

let calls = 0;

function part(streamId: number, messageId: number, size: number, endOfRequest = false) {
  return {
    clientId: CLIENT,
    callId: ++calls,
    groupId: RaftGroupId.parse('0123456789abcdef'),
    message: new Uint8Array(size).fill(messageId),
    type: { kind: 'messageStream', streamId, messageId, endOfRequest },
  } as unknown as RaftClientRequest;
}

test('the parts become one write when the last arrives', () => {
  const streams = new MessageStreams({ byteLimit: 1000, idleMs: 100 }, () => 0);
  assert.equal(streams.add(part(1, 0, 2)), undefined);
  assert.equal(streams.add(part(1, 1, 1)), undefined);
  assert.throws(() => streams.add(part(1, 3, 1)), StreamException);
  const whole = streams.add(part(1, 2, 1, true));
  assert.deepEqual(whole?.message, Uint8Array.of(0, 0, 1, 2));
  assert.equal(whole?.type.kind, 'write');
});

test('idle streams are dropped to free capacity for others', () => {
  let nowMs = 0;
  const streams = new MessageStreams({ byteLimit: 1000, idleMs: 100 }, () => nowMs);
  streams.add(part(1, 0, 700));
  nowMs = 50;
  assert.throws(() => streams.add(part(2, 0, 700)), ResourceUnavailableException);
  nowMs = 100;
  assert.equal(streams.add(part(2, 0, 700)), undefined);
  // The remaining parts do not become a message either.
  assert.throws(() => streams.add(part(1, 1, 1)), StreamException);
  assert.throws(() => streams.add(part(1, 2, 1, true)), StreamException);
});

test('empty parts are bounded, too', () => {
  const streams = new MessageStreams({ byteLimit: 1000, idleMs: 100 }, () => 0);
  assert.throws(() => {
    for (let i = 0; i < 10; i++) streams.add(part(i, 0, 0));
  }, ResourceUnavailableException);
});

test('parts that follow a leadership loss do not become a message without their beginning', () => {
  const limits = { byteLimit: 1000, idleMs: 100 };
  const streams = new MessageStreams(limits, () => 0);
  streams.add(part(1, 0, 1));
  streams.clear();
  assert.throws(() => streams.add(part(1, 1, 1)), StreamException);
  assert.equal(streams.add(part(2, 0, 1)), undefined);
  // The same after a restart, where the stream is unknown.
  const later = new MessageStreams(limits, () => 0);
  assert.throws(() => later.add(part(1, 1, 1)), StreamException);
  assert.throws(() => later.add(part(1, 2, 1, true)), StreamException);
});

test('the next message of a Ratis stream continues its ids', () => {
  const streams = new MessageStreams({ byteLimit: 1000, idleMs: 100 }, () => 0);
  streams.add(part(1, 0, 1));
  assert.equal(streams.add(part(1, 1, 1, true))?.message.length, 2);
  assert.throws(() => streams.add(part(1, 3, 1)), StreamException, 'its first part is missing');
  streams.add(part(1, 2, 1));
  assert.deepEqual(streams.add(part(1, 3, 1, true))?.message, Uint8Array.of(2, 3));
  streams.clear();
  assert.throws(() => streams.add(part(1, 4, 1)), StreamException);
});

test('parts that are retried after lost replies change nothing', () => {
  const streams = new MessageStreams({ byteLimit: 1000, idleMs: 100 }, () => 0);
  const [first, second, last] = [part(1, 0, 1), part(1, 1, 1), part(1, 2, 1, true)];
  streams.add(first);
  streams.add(second);
  assert.equal(streams.add(second), undefined);
  assert.deepEqual(streams.add(last)?.message, Uint8Array.of(0, 1, 2));
  // Everything is retried; the last part gets its reply from the retry cache.
  for (const one of [first, second]) assert.equal(streams.add(one), undefined);
  streams.written(last);
  streams.add(part(1, 3, 1));
  assert.deepEqual(streams.add(part(1, 4, 1, true))?.message, Uint8Array.of(3, 4));
});

test('a message written under another leader is discarded, and the next one is accepted', () => {
  const streams = new MessageStreams({ byteLimit: 600, idleMs: 100 }, () => 0);
  for (let i = 0; i < 10; i++) {
    streams.add(part(1, 2 * i, 200));
    streams.written(part(1, 2 * i + 1, 1, true));
  }
});

test('the retried last part of a temporarily refused message finds the earlier parts', () => {
  const streams = new MessageStreams({ byteLimit: 1000, idleMs: 100 }, () => 0);
  const [first, second, last] = [part(1, 0, 2), part(1, 1, 1), part(1, 2, 1, true)];
  streams.add(first);
  streams.add(second);
  for (let i = 0; i < 10; i++) {
    const whole = streams.add(last);
    assert.deepEqual(whole?.message, Uint8Array.of(0, 0, 1, 2));
    // The last part may be retried while the write waits for its index.
    streams.written(last);
    streams.refused(last, whole.message);
    assert.equal(streams.add(second), undefined);
  }
  const { message } = streams.add(last) ?? assert.fail();
  streams.add(part(1, 3, 1));
  streams.refused(last, message);
  assert.deepEqual(streams.add(part(1, 4, 1, true))?.message, Uint8Array.of(3, 4));
  streams.clear();
  streams.refused(last, message);
  assert.throws(() => streams.add(last), StreamException, 'leadership was lost meanwhile');
});

test('a refused message holds the same capacity as before until it is written', () => {
  const streams = new MessageStreams({ byteLimit: 1000, idleMs: 100 }, () => 0);
  const last = part(1, 1, 1, true);
  streams.add({ ...part(1, 0, 600), callId: 0 } as RaftClientRequest);
  for (let i = 0; i < 3; i++) {
    streams.refused(last, streams.add(last)?.message ?? assert.fail());
    assert.throws(() => streams.add(part(2, 0, 600)), ResourceUnavailableException);
  }
  streams.add(last);
  assert.equal(streams.add(part(2, 0, 600)), undefined);
});

test('limits may change', () => {
  const limits = { byteLimit: 1000, idleMs: 100 };
  const streams = new MessageStreams(limits, () => 0);
  assert.throws(() => streams.add(part(1, 0, 2000)), StreamException);
  limits.byteLimit = 5000;
  assert.equal(streams.add(part(1, 0, 2000)), undefined);
});

test('a message above the limit is refused permanently and holds no capacity', () => {
  const streams = new MessageStreams({ byteLimit: 1000, idleMs: 100 }, () => 0);
  streams.add(part(1, 0, 600));
  assert.throws(() => streams.add(part(1, 1, 600)), StreamException);
  assert.throws(() => streams.add(part(1, 2, 1)), StreamException);
  assert.equal(streams.add(part(2, 0, 700)), undefined);
});

test('a late retry of the last part does not affect the next message', () => {
  const streams = new MessageStreams({ byteLimit: 1000, idleMs: 100 }, () => 0);
  const last = part(1, 1, 1, true);
  streams.add({ ...part(1, 0, 1), callId: 0 } as RaftClientRequest);
  streams.add(last);
  streams.add(part(1, 2, 1));
  streams.written(last);
  assert.deepEqual(streams.add(part(1, 3, 1, true))?.message, Uint8Array.of(2, 3));
});
