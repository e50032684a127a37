/** The server's side, against a client that behaves as Ratis does, or worse. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromHex } from '../../proto/vectors.test-support.js';
import { decodeAppendEntriesReply, decodeClientRequest } from '../../proto/wire/index.js';
import { ClientRequestCase } from '../../proto/wire/types.js';
import {
  IllegalArgumentException,
  ResourceUnavailableException,
} from '../../protocol/exceptions.js';
import { eventually } from '../../testing/eventually.js';
import { Paths } from '../ratis/server/method-paths.js';
import { statusOfError } from '../ratis/server/status.js';
import { OK_STATUS, type ServerStream, StatusCode, type StreamHandler } from '../transport.js';
import { statusOfExceptionReply } from './exception-reply.js';
import { encodeHead, headOf } from './message-head.js';
import { APPEND, ReplyField, UNORDERED } from './methods.js';
import { clientRequest, openChannel, openStream, startServer } from './sockets.test-support.js';
import { envelopeOf } from './vectors.test-support.js';

const CLIENT = UNORDERED.requestField;

/** A service that keeps its requests, for the test to reply to. */
function holding() {
  const held: { stream: ServerStream; message: Uint8Array }[] = [];
  const handler: StreamHandler = (stream) => ({
    onMessage: (message) => void held.push({ stream, message }),
    onEnd: () => undefined,
  });
  const paths = [Paths.unordered, Paths.ordered, Paths.appendEntries];
  return {
    held,
    service: { streams: Object.fromEntries(paths.map((path) => [path, handler])) },
    count: (count: number) => eventually(`${count} requests`, () => held.length >= count),
    reply: (n: number) => held[n]!.stream.send(encodeHead(headOf(held[n]!.message))),
  };
}

const callIdsOf = (messages: readonly Uint8Array[]) => messages.map((one) => headOf(one).callId);

test('Ratis gets its replies in request order, Kontiki when they are ready', async (t) => {
  const { service, count, reply } = holding();
  const server = await startServer(t, service);
  const ratis = server.connect();
  for (const callId of [1, 2]) ratis.send(CLIENT, clientRequest({ callId }));
  await count(2);
  const { stream, replies, ended } = openStream(openChannel(t, server.port), Paths.unordered);
  for (const callId of [3, 4]) stream.send(clientRequest({ callId }));
  stream.halfClose();
  await count(4);
  for (const n of [3, 2, 1, 0]) reply(n);
  assert.deepEqual(callIdsOf((await ratis.frames(2)).map(({ message }) => message)), [1, 2]);
  assert.deepEqual([await ended, callIdsOf(replies)], [OK_STATUS, [4, 3]]);
});

test('ordered requests run in arrival order, and none overtakes a refused one', async (t) => {
  const { service, held, count } = holding();
  const ratis = (await startServer(t, service)).connect();
  for (const seqNum of [7, 9]) ratis.send(CLIENT, clientRequest({ seqNum, callId: seqNum }));
  await count(2);
  held[0]!.stream.end(statusOfError(new ResourceUnavailableException('full')));
  ratis.send(CLIENT, clientRequest({ seqNum: 10, callId: 10 }));
  ratis.send(CLIENT, clientRequest({ seqNum: 7, callId: 7, isFirst: true }));
  await count(3);
  const seen = held.map(({ message }) => decodeClientRequest(message));
  const positions = seen.map(({ callId, seqNum, isFirst }) => `${callId} at ${seqNum} ${isFirst}`);
  assert.deepEqual(positions, ['7 at 1 true', '9 at 2 true', '7 at 7 true']);
  const classes = (await ratis.frames(3)).map((reply) =>
    String(statusOfExceptionReply(reply).metadata['exception-type']).replace(/.*\./, ''),
  );
  const full = 'ResourceUnavailableException';
  assert.deepEqual(classes, [full, full, 'AlreadyClosedException']);
});

test('Kontiki gets the exact status; Ratis gets an IOException that names it', async (t) => {
  const { service, held, count } = holding();
  const server = await startServer(t, service);
  const ratis = server.connect();
  ratis.send(CLIENT, clientRequest());
  const { stream, ended } = openStream(openChannel(t, server.port), Paths.unordered);
  stream.send(clientRequest());
  await count(2);
  const status = statusOfError(new IllegalArgumentException('bad'));
  for (const one of held) one.stream.end({ ...status, code: StatusCode.PERMISSION_DENIED });
  assert.deepEqual(await ended, { ...status, code: StatusCode.PERMISSION_DENIED });
  assert.deepEqual(statusOfExceptionReply((await ratis.frames(1))[0]!), {
    code: StatusCode.INTERNAL,
    message: 'java.lang.IllegalArgumentException: bad',
    metadata: { 'exception-type': 'java.io.IOException' },
  });
});

test("a heartbeat's reply to Ratis vouches for no entry after the previous one", async (t) => {
  const { service, held, count } = holding();
  const ratis = (await startServer(t, service)).connect();
  // The previous index is 9, and the follower's next index is 11.
  for (const name of ['append-heartbeat', 'append-entry']) {
    ratis.send(APPEND.requestField, envelopeOf(name).message);
  }
  await count(2);
  for (const { stream } of held) stream.send(envelopeOf('append-reply').message);
  const replies = (await ratis.frames(2)).map(({ message }) => decodeAppendEntriesReply(message));
  assert.deepEqual([replies[0]?.nextIndex, replies[1]?.nextIndex], [10, 11]);
});

test('a malformed or oversized frame closes that connection only', async (t) => {
  const { service, count, reply } = holding();
  const server = await startServer(t, service);
  const good = server.connect();
  good.send(CLIENT, clientRequest());
  await count(1);
  const cases = [
    ['00', /a frame without a message/],
    ['ffffffffff01', /more than 5 bytes/],
    ['ffffffff0f', /larger than raft.grpc.message.size.max/],
    ['03220500', /length runs past the end/],
    ['022200', /a message without a head/],
    [Buffer.from('PRI * HTTP/2.0\r\n').toString('hex'), /it speaks gRPC/],
  ] as const;
  for (const [hex, reason] of cases) {
    const bad = server.connect();
    bad.socket.write(fromHex(hex));
    await bad.closed;
    assert.match(server.warnings.at(-1) ?? '', reason);
  }
  reply(0);
  good.send(99, clientRequest({ callId: 5 }));
  const [first, second] = await good.frames(2);
  assert.equal(first?.field, ReplyField.CLIENT);
  assert.match(statusOfExceptionReply(second!).message, /unknown kind of request: field 99/);
});

test('a Kontiki client learns that its request is too large for the server', async (t) => {
  const server = await startServer(t, holding().service);
  const { stream, ended } = openStream(openChannel(t, server.port), Paths.unordered);
  stream.send(clientRequest({ content: new Uint8Array(1_500_000) }));
  assert.equal((await ended).code, StatusCode.RESOURCE_EXHAUSTED);
});

test('connections and the memory of incomplete frames are limited', async (t) => {
  const { service, count } = holding();
  const server = await startServer(t, service, { connectionsMax: 2, inboundMemoryBytes: 100_000 });
  const [small, large] = [server.connect(), server.connect()];
  for (const peer of [small, large]) peer.send(CLIENT, clientRequest());
  await count(2);
  await server.connect().closed;
  small.socket.write(fromHex('100a'));
  large.socket.write(Buffer.concat([fromHex('a0c21e'), Buffer.alloc(200_000)]));
  await large.closed;
  assert.match(server.warnings.join(), /there are 2 connections.*incomplete requests exceed/);
  assert.equal(small.socket.destroyed, false);
});

test('reading stops at 128 open queries, and goes on with a reply', async (t) => {
  const { service, held, count, reply } = holding();
  const ratis = (await startServer(t, service)).connect();
  ratis.socket.cork();
  for (let callId = 0; callId < 130; callId++) {
    ratis.send(CLIENT, clientRequest({ callId, type: ClientRequestCase.READ }));
  }
  ratis.socket.uncork();
  await count(128);
  assert.equal(held.length, 128);
  reply(0);
  await count(129);
  assert.equal(held.length, 129);
});
